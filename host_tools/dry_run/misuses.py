"""Finds the calls that raise nothing, and yet put a load at risk."""

import ast
import sys
from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import Any

from host_tools.dry_run.app_code import AppCode, Place, callers, is_library, path_of
from host_tools.dry_run.findings import Findings
from host_tools.folders import FIRMWARE, PACKAGE
from host_tools.simulation.boot import Boot
from host_tools.toolchain.analysis.conflicts import OUTPUTS_TIMER
from host_tools.toolchain.analysis.expressions import last_name

FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda
UNGUARDED = (
    "this can switch pin {pin} on behind its guard, so it may stay on beside another board's: use "
    "only what node.output() returns"
)
TIMER = "timer {timer} switches the guarded outputs off: use timer 0"
SLEEP = (
    "nothing can switch pin {pin} off during `lightsleep`, while another board takes over: wait "
    "with `await asyncio.sleep()`"
)
STAND_IN = (
    "only you know whether pin {pin} may run when the load at pin {other} has failed: give both "
    "`stands_in=True` if they are zones or a lead and a lag pump, or `stands_in=False` if one "
    "needs the other, as a heater needs its fan"
)
ADC = "pin {pin} is in ADC block 2, which reads 0 or fails beside Wi-Fi: {advice}"
NO_PULL = (
    "pin {pin} of the {chip} has no pull-{way} resistor, so this input may float: use another pin, "
    "or fit a resistor and write `Pin({pin}, Pin.IN)`"
)


class Misuses:
    def __init__(self, boot: Boot, code: AppCode, findings: Findings) -> None:
        self._code = code
        self._chip, self._pins, self._findings = boot.chip, boot.board.pins, findings
        self._outputs: dict[int, tuple[Any, int | None]] = {}  # by pin, with its safe level
        self._limits: dict[int, object] = {}  # by pin: its lock and its limits
        self._timer = min(OUTPUTS_TIMER, max(boot.chip.spec.timers))
        self._timer_user: Place | None = None
        self._plain: dict[int, Place] = {}  # by pin: where the app keeps a plain output of it
        self._told: set[str] = set()
        machine = boot.importer.module("machine")
        machine.Pin.init = _observed(machine.Pin.init, self._note_pin)
        machine.PWM.init = _observed(machine.PWM.init, self._note_pwm)
        machine.Timer.init = _observed(machine.Timer.init, self._note_timer)
        machine.ADC.read_uv = _observed(machine.ADC.read_uv, self._note_conversion)
        machine.lightsleep = _observed(machine.lightsleep, self._note_sleep)
        self._pins.on_drive = _observed(self._pins.on_drive, self._note_level)

    def watch_output(self, output: Any) -> None:
        self._outputs[output.number] = output, self._pins[output.number]
        self._limits[output.number] = output.job, output.max_on_ms, output.rest_ms
        self._check_timer()
        self._check_plain(output.number)
        self._check_twins(output)

    def _check_twins(self, output: Any) -> None:
        """Outputs that are alike, but have different proofs, may well be meant to stand in."""
        twins = [
            proof
            for proof in output.job.node.proofs
            if self._limits.get(proof.output.number) == self._limits[output.number]
            if proof.stands_in is None
        ]
        if twins and twins[-1].output is output and twins[0].sensor != twins[-1].sensor:
            text = STAND_IN.format(pin=output.number, other=twins[0].output.number)
            self._refuse(_caller(), text)

    def _note_pin(self, pin: Any, mode: int = -1, pull: int = -1, **named: object) -> None:
        if mode in (pin.OUT, pin.OPEN_DRAIN):
            self._note_plain(pin.id)
        if pin._lacks(pull) and (place := _caller()):  # The board may have an external one.
            way = "up" if pull == pin.PULL_UP else "down"
            text = NO_PULL.format(pin=pin.id, chip=self._chip.spec.title, way=way)
            self._findings.add_warning(place, text)

    def _note_pwm(self, pwm: Any, *arguments: object, **named: object) -> None:
        self._note_plain(pwm._pin)

    def _note_plain(self, pin: int) -> None:
        """An object that no function uses has only set a level, as before the guard exists."""
        frame = sys._getframe()
        while frame.f_back and Path(frame.f_code.co_filename).is_relative_to(PACKAGE):
            if Path(frame.f_code.co_filename).is_relative_to(FIRMWARE):
                return
            frame = frame.f_back
        place = Place(path_of(frame), frame.f_lineno)
        around = self._code.around(place) if place.path else []
        if around and self._is_used(place.path, around[-1]):
            self._plain[pin] = place
            self._check_plain(pin)

    def _is_used(self, path: str, statement: ast.stmt) -> bool:
        """Whether that statement assigns the only value of a name that a function reads."""
        names = {*map(last_name, getattr(statement, "targets", ()))}
        names = {name for name in names if self._code.bound[path][name] <= 1}
        functions = (one for one in self._code.everything if isinstance(one, FUNCTIONS))
        nodes = (node for function in functions for node in ast.walk(function))
        return any(
            last_name(node) in names and isinstance(getattr(node, "ctx", None), ast.Load)
            for node in nodes
        )

    def _check_plain(self, pin: int) -> None:
        if pin in self._outputs:
            self._refuse(self._plain.get(pin), UNGUARDED.format(pin=pin))

    def _note_level(self, pin: int, level: int | None) -> None:
        output, safe_level = self._outputs.get(pin, (None, None))
        if output and level not in (safe_level, None) and not output.is_active:
            self._refuse(_caller(), UNGUARDED.format(pin=pin))

    def _note_timer(self, timer: Any, **settings: object) -> None:
        if timer._key == self._timer:
            self._timer_user = self._timer_user or _caller()
            self._check_timer()

    def _check_timer(self) -> None:
        if self._outputs:
            self._refuse(self._timer_user, TIMER.format(timer=self._timer))

    def _note_sleep(self, *arguments: object) -> None:
        for pin, (output, _) in self._outputs.items():
            if output.is_active:
                self._refuse(_caller(), SLEEP.format(pin=pin))

    def _note_conversion(self, adc: Any) -> None:
        spec = self._chip.spec
        if self._chip.radio.is_active and spec.wifi_holds_adc2 and adc._pin in spec.adc2:
            self._refuse(_caller(), ADC.format(pin=adc._pin, advice=spec.advice("ADC")))

    def _refuse(self, place: Place | None, text: str) -> None:
        if place and text not in self._told:
            self._told.add(text)
            self._findings.add_mistake(place, text)


def _caller() -> Place | None:
    """The app's innermost line that has led here, outside its libraries if there is one."""
    return min(callers(), key=lambda place: is_library(place.path), default=None)


def _observed(function: Any, observe: Callable[..., None]) -> Callable[..., Any]:
    @wraps(function)
    def call(*arguments: Any, **named: Any) -> Any:
        observe(*arguments, **named)
        return function(*arguments, **named)

    return call
