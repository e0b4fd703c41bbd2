"""An output that protects its load by `max_on_s` and `min_off_s`. Loaded if the app has one.

The rest needs no shared state: another board may have had the load on until the lock was taken,
so the rest counts from then.

The time on outlasts a lost lock. The holder shares it at the key `_on/N/LOCK`, for the lock's
output number N, as the padded list [1, seconds, board]. A schedule's runs keep their own count.

An output that reaches `max_on_s` loses its lock. That is an *overrun* only if it has been on for
that long under the present taking. An overrun is reported to the job that has switched the output
on, whose holds decide what follows (raft/app/locks/holds.py).
"""

from raft.app.locks.hold_format import NOT_ON
from raft.interpreter import MAY_KEEP_LOCKS, sleep_ms, ticks_diff, ticks_ms
from raft.requests import ClusterError
from raft.state.job_keys import ON_PREFIX, ON_SIZE
from raft.state.kv import MAX_KEY
from raft.state.padded import fields_in, padded

POLL_MS = 100
SHARE_MS = 500
WRITES, MIN_STEP_S, MAX_STEP_S = 16, 2, 60  # It is shared so often within `max_on_s`.
IDLE_MS = 60000  # An app that leaves the output off for so long has ended the count.


class Limits:
    """Of one outputs.Output."""

    def __init__(self, node, output) -> None:
        self._output = output
        self._switched_at = ticks_ms()
        self._taking = None  # the last that this board has had
        self._is_resting = self._is_wanted = False
        if output.rest_ms:
            node.beside("min_off_s", self._end_rests)
        if MAY_KEEP_LOCKS:
            self._carried_ms = 0  # for which it was on before the lock was lost, on any board
            self._carries = self._has_ended = False  # The latter holds until the store is read.
            if output.max_on_ms:
                node.beside("max_on_s", self._share)

    def may_switch_on(self) -> bool:
        """Call while it is off. If it may not, it is switched on when its rest is over."""
        self._is_wanted = self.is_resting()
        if not self._is_wanted:
            self._switched_at = ticks_ms()
        return not self._is_wanted

    def switched_off(self, was_on: bool) -> None:
        self._is_wanted = False
        if MAY_KEEP_LOCKS and was_on:
            taking = self._output.taking
            is_lost = self._carries and taking.left_ms() <= 0 and not taking.has_failed
            self._carried_ms = self._on_ms() if is_lost and not self._output.job.paused_s else 0
        if was_on:
            self._switched_at, self._is_resting = ticks_ms(), True

    def note_release(self) -> None:
        """An app that gives the lock up ends the count, even if the output was never on here."""
        if self._output.taking.left_ms() > 0 or self._output.job.paused_s:
            self._carried_ms, self._has_ended = 0, True

    def is_resting(self) -> bool:
        taking = self._output.taking
        if taking and taking is not self._taking:
            self._taking, self._switched_at, self._is_resting = taking, ticks_ms(), True
        # The guard's timer may switch the output off here, and its new rest must not be ended.
        rest_ms = self._output.rest_ms
        if self._is_resting and not 0 <= ticks_diff(ticks_ms(), self._switched_at) < rest_ms:
            self._is_resting = False
        return self._is_resting

    def shorten(self, left_ms: int) -> int:
        """For how long it may stay on; left_ms: by its lock. At `max_on_s` it loses the lock."""
        output = self._output
        if output.max_on_ms and left_ms > 0:
            own_left_ms = output.max_on_ms - ticks_diff(ticks_ms(), self._switched_at)
            left_ms = min(left_ms, own_left_ms)
            if MAY_KEEP_LOCKS:
                left_ms = min(left_ms, own_left_ms - self._carried_ms)
            if own_left_ms <= 0 and output.stops_job:
                (output.owners or [output.job])[0].overrun = [output]
            if left_ms <= 0:  # The load then rests until the lock has expired.
                reason = "pin %d was on for longer than max_on_s" % output.number
                if MAY_KEEP_LOCKS and own_left_ms > 0:
                    output.taking.is_excused = True
                    reason += ", with the time before a takeover"
                output.taking.abandon(reason)
        return left_ms

    def _on_ms(self) -> int:
        present_ms = ticks_diff(ticks_ms(), self._switched_at) if self._output.is_active else 0
        return self._carried_ms + present_ms

    async def _share(self) -> None:
        """Take over the time on from the former holder, and leave it for the next."""
        output, job = self._output, self._output.job
        self._carries = not (job.schedule or job.sharers)
        key = (ON_PREFIX + b"%d/" % job.outputs.index(output) + job.key)[:MAX_KEY]
        step_s = min(max(MIN_STEP_S, output.max_on_ms // 1000 // WRITES), MAX_STEP_S)
        known, has_read, stored_s, idle_ms = None, False, 0, 0
        while self._carries:
            await sleep_ms(SHARE_MS)
            idle_ms = idle_ms + SHARE_MS if output.taking and not output.owners else 0
            if idle_ms >= min(IDLE_MS, output.max_on_ms) + output.rest_ms:
                self._carried_ms = idle_ms = 0
            if not (output.taking or self._has_ended) and self._on_ms() // 1000 >= stored_s:
                continue
            try:
                value = await job.stored(key, False)
                _, stored_s, board = fields_in(value, NOT_ON) or NOT_ON
                is_news = not has_read or value != known and board != job.node.id
                if is_news and not self._has_ended:
                    self._carried_ms = 1000 * stored_s
                known, has_read, self._has_ended = value, True, False
                on_s = self._on_ms() // 1000
                if not (value and 0 <= on_s - stored_s < step_s):  # It reserves the key early.
                    stored_s = max(stored_s, on_s)  # The outcome of the write may stay unknown.
                    await job.swap(key, value, padded((1, on_s, job.node.id), ON_SIZE))
            except ClusterError as e:  # In a full store, each board counts by itself.
                await sleep_ms(0 if e.is_outage else 1000 * step_s)

    async def _end_rests(self) -> None:
        while True:
            await sleep_ms(POLL_MS)
            if not self.is_resting() and self._is_wanted and self.may_switch_on():
                self._output.activate()
