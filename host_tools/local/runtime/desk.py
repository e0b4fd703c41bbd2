"""The hardware of a local node that runs an app (manual/desk.md).

Two files in the node's folder connect it to the outside. It reads INPUTS, a JSON object of names
and numbers, and writes PINS, which has its `inputs` and `outputs`.
"""

import _thread
import asyncio
import json
import os
import sys
import time

from host_tools.local.runtime import computer
from host_tools.local.runtime.process import ProcessChip, overwrite
from host_tools.virtual import config, loopback, system
from host_tools.virtual.habits import TICKS_PERIOD
from host_tools.virtual.hardware import modules, os_module, time_module
from host_tools.virtual.hardware.chip import DEEPSLEEP_RESET, PIN_WAKE, TIMER_WAKE, Chip
from host_tools.virtual.hardware.circuit import Circuit
from host_tools.virtual.hardware.modules import INPUTS, PINS
from host_tools.virtual.hardware.specs import COMPUTER, Spec
from raft import interpreter

MAX_INPUTS_BYTES = 16384
POLL_MS = 10
FILES_MS = 40  # between two looks at INPUTS, and two writes of PINS
LASTING_FAILURES = 25  # of those writes, in a row: then that is reported
# In the environment, which outlives a reset: `Circuit.clock_s`, driven pins and the wake reason
_KEPT = "RAFT_DESK_KEPT"
_BLANK = "host_tools.virtual.hardware.blank"

# Before anything slows or replaces them
_ticks_ms, _ticks_diff, _sleep = interpreter.ticks_ms, interpreter.ticks_diff, time.sleep

chip: "DeskChip" = None  # type: ignore[assignment] # until `install`


class DeskChip(ProcessChip):
    """settings: the node's configuration. is_computer: see computer.py."""

    def __init__(self, settings: dict) -> None:
        desk, circuit = settings["desk"], Circuit(settings["id"])
        self.is_computer = desk.get("computer", False)
        super().__init__(
            circuit, Spec(COMPUTER) if self.is_computer else Spec(*desk.get("chip", ()))
        )
        power_on: list = [0 if self.is_computer else -self.real_time(), {}, 0]
        kept = json.loads(os.getenv(_KEPT) or "0") or power_on
        circuit.clock_s, circuit.outputs, self.wake_reason = kept
        self._host = ""
        if "wifi" not in settings:  # the firmware joins no network, so it is in one from the start
            self._host = settings.get("listen", loopback.ADDRESSES[0])
            self.radio.is_active = self.radio.wants_link = self.radio.has_link = True
        self._thread = _thread.get_ident()
        self._ticks, self._now = _ticks_ms(), 0
        self._looked = -FILES_MS
        self._read = self._written = ""
        self._failed_writes = 0

    def now(self) -> int:
        ticks = _ticks_ms()
        self._now += _ticks_diff(ticks, self._ticks)
        self._ticks = ticks
        return self._now

    def sleep(self, ms) -> None:
        if _thread.get_ident() != self._thread:  # such as that of `node.in_thread`
            return _sleep(ms / 1000)
        end = self.now() + ms
        while True:
            _sleep(max(0, min(POLL_MS, end - self.now())) / 1000)
            self.poll()
            if self.now() >= end:
                return None

    def schedule(self, function, argument) -> None:
        """As `micropython.schedule`. A computer defers the call only within a callback."""
        if self.is_computer and not self.is_in_callback:
            function(argument)
        else:
            self.defer(function, argument)

    def print_exception(self, error: BaseException) -> None:
        interpreter.print_exception(error)

    def address(self) -> str:
        return self._host or super().address()

    def input(self, pin: int) -> int:
        self._look()  # for an app that waits for a level in a loop
        return Chip.input(self, pin)

    def poll(self) -> None:
        self._look()
        self.run_due()

    def _look(self) -> None:
        if self.now() - self._looked >= FILES_MS:
            self._looked = self.now()
            self._read_inputs()
            self.write_pins()

    def _read_inputs(self) -> None:
        try:
            with open(config.path(INPUTS)) as file:
                text = file.read(MAX_INPUTS_BYTES).lstrip("\ufeff")
            inputs = {} if text == self._read else json.loads(text)
            values = [(name, float(inputs[name])) for name in inputs]
        except (OSError, ValueError, TypeError):
            return  # there is none, or it is being written
        self._read = text
        for name, value in values:
            self.circuit.set(name, int(bool(value)) if name.isdigit() else value)

    def write_pins(self) -> None:
        circuit = self.circuit
        inputs = {name: circuit.inputs.get(name, circuit.used[name]) for name in circuit.used}
        text = json.dumps({"inputs": inputs, "outputs": circuit.outputs})
        if text != self._written:
            try:
                overwrite(config.path(PINS), text.encode())
                self._written, self._failed_writes = text, 0
            except OSError as e:  # as on Windows while somebody reads it: again at the next look
                self._failed_writes += 1
                if self._failed_writes == LASTING_FAILURES:
                    print("%s can't be written: %r" % (config.path(PINS), e))

    def reset(self, cause: int, wake_reason: int = 0) -> None:
        outputs = self.circuit.outputs
        levels = {name: outputs[name] for name in outputs if name.isdigit()}
        os.putenv(_KEPT, json.dumps([self.circuit.clock_s, levels, wake_reason]))
        super().reset(cause)

    def deep_sleep(self, ms: int) -> None:
        system.kill_after(0)
        _end_at_signals()
        self.circuit.outputs.clear()
        self.alarms.clear()
        self.handlers.clear()
        end = self.now() + ms
        while not self.is_woken() and (not ms or self.now() < end):
            self.sleep(POLL_MS)
        self.reset(DEEPSLEEP_RESET, PIN_WAKE if self.is_woken() else TIMER_WAKE)


def install(settings: dict) -> None:
    """Give the node its chip and the drivers, before anything imports `machine`."""
    global chip
    chip = DeskChip(settings)
    found = modules.of_drivers(chip)
    if chip.is_computer:
        found["ntptime"]["time"] = computer.network_time
    for name in found:
        sys.modules[name] = _new_module(name, found[name])
    sys.modules["umachine"] = __import__("machine")


def app_modules() -> dict:
    """By name: those that the app gets in place of the interpreter's."""
    files = os_module.attributes(chip, str, os.chdir, os.getcwd, os.urandom)
    if not chip.is_computer:
        clock = time_module.attributes(
            chip, _wrapping("ticks_ms"), _wrapping("ticks_us"), lambda s: chip.sleep(1000 * s)
        )
        return {"time": _new_module("time", clock), "os": _new_module("os", files)}
    sleeps = {"sleep": 1000, "sleep_ms": 1, "sleep_us": 0.001}
    clock = dict({name: _sleeping(sleeps[name]) for name in sleeps}, mktime=computer.mktime)
    if computer.IS_MICROPYTHON:
        plain = {name: getattr(time, name) for name in dir(time)}
        return {"time": _new_module("time", dict(plain, **clock))}
    _update(time, clock)  # no copy, which `tzset` and patches wouldn't reach
    _update(os, {"ilistdir": files["ilistdir"]})
    return {}


def begin(folder: str) -> None:
    """The app is about to start. folder: the project's `desk/`."""
    if chip.is_computer:
        computer.prefer_real_drivers()
    _use_own_modules(folder)
    if sys.implementation.name == "micropython":
        asyncio.create_task(_poll())  # noqa: RUF006
    else:
        _poll_in(asyncio.get_event_loop())
    chip.poll()


def _end_at_signals() -> None:
    """SIGINT and SIGTERM wait for asyncio, which doesn't run during a deep sleep."""
    if sys.implementation.name == "micropython":
        system.release_signals()
    else:
        import signal

        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda *_: os._exit(0))
        system.exit_if_signalled()


def _sleeping(unit_ms: float):
    return lambda duration: computer.sleep(chip, duration * unit_ms)


def _wrapping(name: str):
    ticks = getattr(time, name)
    return lambda: ticks() % TICKS_PERIOD


async def _poll() -> None:
    while True:
        await asyncio.sleep(POLL_MS / 1000)
        chip.poll()


def _poll_in(loop) -> None:
    """No task: CPython would complain that it is pending when the node ends."""
    loop.call_later(POLL_MS / 1000, _poll_in, loop)
    chip.poll()


def _use_own_modules(folder: str) -> None:
    def variables_of(name: str) -> dict:
        path = "%s/%s.py" % (folder, name)
        variables = {"__name__": name, "__file__": path}
        exec(compiled(path), variables)
        return variables

    try:
        names = [name[:-3] for name in os.listdir(folder) if name.endswith(".py")]
    except OSError:
        return
    sys.path.insert(0, folder)
    modules.add_own(
        names, variables_of, lambda name: __import__(name, None, None, ("",)), chip.circuit
    )


def compiled(path: str):
    """The code of one of the user's files."""
    with open(path, "rb") as file:
        source = file.read()
    if source[:3] == b"\xef\xbb\xbf":  # what editors of Windows put in front
        source = source[3:]
    return compile(source, path, "exec")


def _new_module(name: str, attributes: dict):
    module = __import__(_BLANK, None, None, ("",))
    del sys.modules[_BLANK]
    _update(module, dict(attributes, __name__=name))
    return module


def _update(module, attributes: dict) -> None:
    for name in attributes:
        setattr(module, name, attributes[name])
