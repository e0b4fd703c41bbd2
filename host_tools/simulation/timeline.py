"""Virtual time: it passes only between events, and jumps to the next one."""

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Any

START_UTC = 1_767_225_600  # 2026-01-01


class Timeline:
    """now: ms since the start. Events of the same ms happen in the order of their adding.

    start_utc: the true date at time 0, in Unix seconds. Changing it moves the date and no event.
    """

    def __init__(self) -> None:
        self.now = 0
        self.start_utc = START_UTC
        self._events: list[tuple[int, int, Callable[..., object], tuple[Any, ...]]] = []
        self._count = 0

    def utc(self) -> float:
        """The true date, in Unix seconds."""
        return self.start_utc + self.now / 1000

    def at(self, time: int, function: Callable[..., object], *arguments: Any) -> None:
        """Call the function at that time, or now if it has passed."""
        self._count += 1
        due = time if time > self.now else self.now
        heappush(self._events, (due, self._count, function, arguments))

    def run_until(self, time: int, is_done: Callable[[], object] | None = None) -> bool:
        """Let events happen up to that time. Returns whether `is_done` has ended it earlier."""
        events = self._events
        while not (is_done and is_done()):
            if not events or events[0][0] > time:
                self.now = max(self.now, time)
                return False
            self.now, _, function, arguments = heappop(events)
            function(*arguments)
        return True
