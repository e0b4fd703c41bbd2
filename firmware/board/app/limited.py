"""An output that protects its load by `max_on_s` and `min_off_s`. Loaded if the app has one.

The rest needs no shared state: another board may have had the load on until the lock was taken,
so the rest counts from then.
"""

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms

POLL_MS = 100


class Limits:
    """Of one outputs.Output."""

    def __init__(self, node, output) -> None:
        self._output = output
        self._switched_at = ticks_ms()
        self._taking = None  # the last that this board has had
        self._is_resting = self._is_wanted = False
        if output.rest_ms:
            node.beside("min_off_s", self._end_rests)

    def may_switch_on(self) -> bool:
        """Call while it is off. If it may not, it is switched on when its rest is over."""
        self._is_wanted = self.is_resting()
        if not self._is_wanted:
            self._switched_at = ticks_ms()
        return not self._is_wanted

    def switched_off(self, was_on: bool) -> None:
        self._is_wanted = False
        if was_on:
            self._switched_at, self._is_resting = ticks_ms(), True

    def is_resting(self) -> bool:
        taking = self._output.taking
        if taking and taking is not self._taking:
            self._taking, self._switched_at, self._is_resting = taking, ticks_ms(), True
        if not 0 <= ticks_diff(ticks_ms(), self._switched_at) < self._output.rest_ms:
            self._is_resting = False
        return self._is_resting

    def shorten(self, left_ms: int) -> int:
        """For how long it may stay on; left_ms: by its lock. An overrun loses the lock."""
        output = self._output
        if output.max_on_ms:
            left_ms = min(left_ms, output.max_on_ms - ticks_diff(ticks_ms(), self._switched_at))
        if left_ms <= 0:  # the load then rests until the lock has expired
            output.taking.abandon("pin %d was on for longer than max_on_s" % output.number)
        return left_ms

    async def _end_rests(self) -> None:
        while True:
            await sleep_ms(POLL_MS)
            if not self.is_resting() and self._is_wanted and self.may_switch_on():
                self._output.activate()
