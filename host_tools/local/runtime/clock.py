"""A clock that runs faster or slower than the real one."""

import time


class Clock:
    """The time (ms) of a clock that ticks `permille` times while the real one ticks 1000 times.

    ticks_ms, ticks_diff, sleep_ms: those of the real one.
    """

    def __init__(self, permille, ticks_ms, ticks_diff, sleep_ms):
        self._permille = permille
        self._real_ms = ticks_ms
        self._diff = ticks_diff
        self._sleep_ms = sleep_ms
        self._read = self._ticks = ticks_ms()
        self._rest = 0  # thousandths of a tick

    def ticks_ms(self):
        now = self._real_ms()
        self._rest += self._diff(now, self._read) * self._permille
        self._read = now
        self._ticks = ticks_add(self._ticks, self._rest // 1000)
        self._rest %= 1000
        return self._ticks

    def sleep_ms(self, ms):
        return self._sleep_ms((ms * 1000 + self._permille - 1) // self._permille)


def ticks_add(ticks, ms):
    add = getattr(time, "ticks_add", None)  # which wraps, as ticks do there
    return add(ticks, ms) if add else ticks + ms
