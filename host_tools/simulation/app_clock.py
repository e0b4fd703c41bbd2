"""The time of a board's app, which can be moved ahead while that of its node stands still."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from host_tools.simulation.loop import Handle, Loop, resolve


@dataclass(eq=False)
class Sleep:
    end_ms: float  # by `AppClock.now_ms`
    label: object  # from `AppClock.on_sleep`
    future: asyncio.Future[None]
    timer: Handle


class AppClock:
    """Serves the app's `asyncio.sleep` and `asyncio.wait_for`."""

    def __init__(self, loop: Loop) -> None:
        self.skipped_ms = 0  # The app's ticks are that far ahead of the node's.
        self.sleeps: list[Sleep] = []  # that are under way
        self.timeouts = 0  # The number of calls of `wait_for` under way, which `skip` leaves alone.
        self.on_sleep: Callable[[float], object] = lambda seconds: None
        self._loop = loop

    def now_ms(self) -> float:
        return 1000 * self._loop.time() + self.skipped_ms

    async def sleep(self, delay: float, result: object = None) -> object:
        if delay <= 0:
            return await asyncio.sleep(0, result)
        await self.wait(delay, self.on_sleep(delay))
        return result

    async def wait(self, seconds: float, label: object) -> None:
        future = self._loop.create_future()
        timer = self._loop.call_later(seconds, resolve, future)
        sleep = Sleep(self.now_ms() + 1000 * seconds, label, future, timer)
        self.sleeps.append(sleep)
        try:
            await future
        finally:
            self.sleeps.remove(sleep)
            sleep.timer.cancel()

    async def wait_for(self, fut: Awaitable[object], timeout: float | None) -> object:
        self.timeouts += 1
        try:
            return await asyncio.wait_for(fut, timeout)
        finally:
            self.timeouts -= 1

    def skip(self, ms: int) -> None:
        """Shorten every sleep by that much."""
        self.skipped_ms += ms
        now_ms = self.now_ms()
        for sleep in sorted(self.sleeps, key=lambda one: one.end_ms):
            sleep.timer.cancel()
            if (left_ms := sleep.end_ms - now_ms) < 1:
                resolve(sleep.future)
            else:
                sleep.timer = self._loop.call_later(left_ms / 1000, resolve, sleep.future)
