"""What a job gets in place of its run and its guarded outputs.

The firmware's own take real time and a lock for each takeover. These do what the manual promises.
"""

import asyncio
from collections.abc import Callable
from typing import NamedTuple, NoReturn

from host_tools.simulation.app_clock import AppClock


class Skipped(Exception):
    """Ends a run that isn't needed."""


class Progress(NamedTuple):
    """Of a run: how many steps it has begun, what is left of the last, and the time done."""

    steps: int = 0
    left_s: float = 0
    done_s: int = 0


class Run:
    """Resumes from that progress, if it isn't a new one."""

    number = 1

    def __init__(self, clock: AppClock, resumed: Progress | None, outputs: list["Output"]) -> None:
        self.is_replaying = bool(resumed)  # Guarded outputs stay off meanwhile.
        self._clock, self._resumed, self._outputs = clock, resumed or Progress(), outputs
        self.done_s = self._resumed.done_s
        self._steps, self._slept_s, self._end_ms = 0, 0.0, 0.0

    async def sleep(self, seconds: float, repeat: bool | None = None) -> None:
        self._steps += 1
        if self._steps <= self._resumed.steps:
            seconds = min(seconds, self._resumed.left_s * (self._steps == self._resumed.steps))
        if seconds > 0 and self.is_replaying:
            self.is_replaying = False
            for output in self._outputs:
                output.show()
        self._slept_s += seconds
        self._end_ms = self._clock.now_ms() + 1000 * seconds
        await self._clock.sleep(seconds)

    def skip(self, reason: object) -> NoReturn:
        raise Skipped

    def expect(self, seconds: float) -> None:
        """Nothing is overdue here."""

    def progress(self, after_s: float) -> Progress:
        """After so many more seconds. The firmware books some in advance, so done_s is never 0."""
        left_s = max(0, (self._end_ms - self._clock.now_ms()) / 1000 - after_s)
        return Progress(self._steps, left_s, max(1, round(self._slept_s - left_s)))


class Output:
    """show: gets whether the app wants it on. The others are those of `node.output`."""

    def __init__(self, show: Callable[[bool], None], safe: int, active_low: bool) -> None:
        self._show = show
        self._level = self._safe = 0 if active_low else safe
        self.show()

    def value(self, level: object = None) -> int | None:
        if level is None:
            return self._level
        self._level = int(bool(level))
        self.show()
        return None

    __call__ = value

    def show(self) -> None:
        self._show(self._level != self._safe)

    def make_safe(self) -> None:
        self.value(self._safe)

    def on(self) -> None:
        self.value(1)

    def off(self) -> None:
        self.value(0)

    async def rested(self) -> None:
        await asyncio.sleep(0)
