"""Gives an app's readings the samples that a test or desk/wiring.py has set by their names."""

from host_tools.virtual.hardware.chip import Alarm, Chip

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from collections.abc import Callable
    from types import ModuleType

    from raft.app.settings.reading import Reading

PERIOD_MS = 1000
KEY = "samples"  # among the chip's alarms


def feed(chip: Chip, module_of: "Callable[[str], ModuleType]") -> None:
    """From now on the circuit's samples replace those that the app takes of the same readings."""
    if KEY in chip.alarms or chip is not chip.circuit.chip:  # The next start calls this again.
        return
    samples, reading_type = chip.circuit.samples, module_of("raft.app.settings.reading").Reading
    report = reading_type.report

    def report_unless_set(reading: "Reading", value: "float | None") -> None:
        if reading.row[0] not in samples:
            report(reading, value)

    def report_all(_: None) -> None:
        node = module_of("raft.program").Node._shared
        for reading in getattr(node, "readings", ()) if node and node.core else ():
            if reading.row[0] in samples:
                report(reading, samples[reading.row[0]])

    reading_type.report = report_unless_set
    Alarm(chip, KEY, PERIOD_MS, True, report_all, None)
