"""The levels that a board drives, and their history."""

import math
from collections.abc import Callable, Iterator, Mapping
from itertools import pairwise
from typing import NamedTuple


class Period(NamedTuple):
    """In ms of the timeline. end: infinite while it lasts."""

    start: float
    end: float
    board: int


class Pins(dict[int, int]):
    """The level of each pin that is driven. As on an ESP32, a reset changes none.

    changes: (time, pin, level) in order; the level is None where the pin floats from then on.
    on_drive: gets each pin and level that the board drives, even if that changes nothing.
    """

    def __init__(self) -> None:
        super().__init__()
        self.changes: list[tuple[int, int, int | None]] = []
        self.on_drive: Callable[[int, int | None], None] | None = None

    def drive(self, pin: int, level: int | None, time: int) -> None:
        if self.on_drive:
            self.on_drive(pin, level)
        if self.get(pin) != level:
            if level is None:
                del self[pin]
            else:
                self[pin] = level
            self.changes.append((time, pin, level))

    def level_at(self, pin: int, time: int) -> int | None:
        """Unlike `get`, it ignores what blocking code has done ahead of that time."""
        if not self.changes or self.changes[-1][0] <= time:
            return self.get(pin)
        past = (level for at, one, level in reversed(self.changes) if one == pin and at <= time)
        return next(past, None)

    def undo_after(self, time: int) -> None:
        """The board stops then. Code that blocks runs ahead of time, and may have gone further."""
        while self.changes and self.changes[-1][0] > time:
            pin = self.changes.pop()[1]
            level = next((new for _, at, new in reversed(self.changes) if at == pin), None)
            if level is None:
                self.pop(pin, None)
            else:
                self[pin] = level

    def float_all(self, time: int) -> None:
        """The power is gone, or the board sleeps."""
        self.undo_after(time)
        self.changes += [(time, pin, None) for pin in self]
        self.clear()


def periods(boards: Mapping[int, Pins], pin: int, level: int) -> list[Period]:
    """When the boards with these ids have driven that level, by start."""
    return sorted(
        Period(start, end, id) for id in boards for start, end in _spans(boards[id], pin, level)
    )


def first_overlap(ordered: list[Period]) -> tuple[Period, Period] | None:
    """Two periods of different boards that share an instant."""
    return next(
        ((a, b) for a, b in pairwise(ordered) if b.start <= a.end and a.board != b.board), None
    )


def _spans(pins: Pins, pin: int, level: int) -> Iterator[tuple[float, float]]:
    start = None
    for time, changed, new in pins.changes:
        if changed == pin and start is None and new == level:
            start = time
        elif changed == pin and start is not None and new != level:
            yield start, time
            start = None
    if start is not None:
        yield start, math.inf
