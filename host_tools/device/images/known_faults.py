"""Faults of MicroPython versions and chips that the firmware doesn't work around."""

import re
from collections.abc import Iterable
from dataclasses import dataclass

DEFAULT_VERSION = "1.28.0"  # the one that the project has run most
USE_DEFAULT = f"flash MicroPython {DEFAULT_VERSION} with `raftctl firmware` and `raftctl up`"


@dataclass(frozen=True)
class Fault:
    """first, last: the versions that have it; None for no bound. chip: empty for all chips."""

    what: str
    first: tuple[int, int] | None = None
    last: tuple[int, int] | None = None
    chip: str = ""
    remedy: str = USE_DEFAULT

    def applies(self, version: str, chip: str) -> bool:
        if self.chip not in ("", chip):
            return False
        if not (match := re.match(r"(\d+)\.(\d+)", version)):
            return not (self.first or self.last)
        number = int(match[1]), int(match[2])
        return (self.first or number) <= number <= (self.last or number)


FAULTS = (
    Fault(
        "an ESP32-C2 panics when its watchdog starts (micropython#18666)",
        chip="esp32c2",
        remedy="use a board with another chip, such as a C3",
    ),
    Fault(
        "MicroPython 1.22 panics at a UART's interrupt during flash access (micropython#14005)",
        first=(1, 22),
        last=(1, 22),
    ),
    Fault("up to MicroPython 1.23, a busy loop starves threads (micropython#15423)", last=(1, 23)),
    Fault("up to MicroPython 1.25, threads can crash a soft reset", last=(1, 25)),
    Fault("up to MicroPython 1.25, a C6's timers have a wrong clock", last=(1, 25), chip="esp32c6"),
    Fault("up to MicroPython 1.26, an S3's USB console can stall", last=(1, 26), chip="esp32s3"),
    Fault("the preview of MicroPython 2.0 has no `network.STA_IF`", first=(2, 0), last=(2, 0)),
    Fault(
        "this project wasn't tested with a MicroPython newer than 1.30",
        first=(1, 31),
        remedy=f"if anything fails, {USE_DEFAULT}",
    ),
)


def of(version: str, chip: str) -> list[Fault]:
    """version: such as `1.26.1`. chip: as in board.toml. Either is empty if it is unknown."""
    return [fault for fault in FAULTS if fault.applies(version, chip)]


def among(boards: Iterable[tuple[str, str, str]]) -> dict[Fault, str]:
    """Each fault once, with the names of the boards that have it. boards: (name, version, chip)."""
    names: dict[Fault, list[str]] = {}
    for name, version, chip in boards:
        for fault in of(version, chip):
            names.setdefault(fault, []).append(name)
    return {fault: ", ".join(names[fault]) for fault in names}
