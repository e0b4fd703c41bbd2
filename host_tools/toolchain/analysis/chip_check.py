"""Finds the pins, timers and buses of an app that its chip would refuse."""

from collections.abc import Hashable, Iterable, Iterator

from host_tools.toolchain.analysis import constants, pins
from host_tools.toolchain.analysis.conflicts import OUTPUTS_TIMER
from host_tools.toolchain.analysis.constants import UNKNOWN, Call, Made, Named, Values
from host_tools.toolchain.mpy.bytecode import Module
from host_tools.virtual.hardware.specs import Spec

# What each call needs of its pin, as `Spec.refusal` has it
USES = {
    "output": "output", "PWM": "output", "NeoPixel": "output", "ADC": "ADC", "DAC": "DAC",
    "TouchPad": "TouchPad", "wake_on_ext0": "waking", "Pin": "input", "Signal": "input",
}  # fmt: skip
DRIVING = "OUT", "OPEN_DRAIN"  # modes of a Pin
READ_LINES = "miso", "rx", "cts", "sd"  # of buses


def warnings(
    modules: Iterable[Module],
    numbers: Iterable[tuple[str, Hashable]],
    spec: Spec,
    has_timer_conflict: bool = False,
) -> list[str]:
    """numbers: see `pins.numbers_in`. Computed numbers aren't seen.

    has_timer_conflict: conflicts.py already reports the use of OUTPUTS_TIMER, with its line.
    """
    found: dict[Hashable, str] = {}  # one for each pin: that of the outermost call
    calls = list(constants.calls(modules, (*USES, *DRIVING, *pins.BUSES, "Timer"), numbers))
    has_outputs = any(call.name == "output" for call in calls)
    guards = min(OUTPUTS_TIMER, max(spec.timers, default=0)) if has_outputs else None
    for call in calls:
        for pin, use in _uses(call):
            if problem := _problem(spec, pin, use, call.name == "output"):
                found[pin] = (
                    f"the app uses {call.name} at pin {pin}, but {problem}: {spec.advice(use)}"
                )
        if ids := spec.timers if call.name == "Timer" else spec.buses.get(call.name):
            taken = guards if call.name == "Timer" else None
            free = " or ".join(str(id) for id in ids if id != taken) or "a task in its place"
            for id in constants.numbers(pins.first_argument(call)):
                start = f"the app uses {call.name}({id}), which the {spec.title}"
                if id not in ids:
                    found[call.name, id] = f"{start} lacks: use {free}"
                elif id == taken and not (id == OUTPUTS_TIMER and has_timer_conflict):
                    found[call.name, id] = f"{start} needs for its guarded outputs: use {free}"
    return sorted(found.values())


def _uses(call: Call) -> Iterator[tuple[int, str]]:
    if call.name in USES:
        modes = call.keywords.get("mode", UNKNOWN).union(*call.arguments[1:2])
        is_driven = bool(modes) and modes <= {*map(Named, DRIVING)}
        for pin in _pins(pins.first_argument(call)):
            yield pin, "output" if is_driven else USES[call.name]
    elif call.name in pins.BUSES:
        for line in sorted(call.keywords.keys() & pins.LINES):
            for pin in _pins(call.keywords[line]):
                yield pin, "input" if line in READ_LINES else "output"


def _pins(values: Values) -> list[int]:
    made = {value.number for value in values if isinstance(value, Made) and value.name == "Pin"}
    return [pin for pin in made | constants.numbers(values) if pin >= 0]


def _problem(spec: Spec, pin: int, use: str, is_guarded: bool) -> str:
    if use == "ADC" and pin in spec.adc2:
        return f"on the {spec.title} that is ADC block 2, whose readings fail beside Wi-Fi"
    if is_guarded and pin in spec.boot:
        return f"the {spec.title} reads it at boot, so a relay may pulse or keep it from starting"
    if is_guarded and pin in spec.console:
        return f"the {spec.title} has its console there, so a relay may pulse at boot"
    return spec.refusal(pin, use)
