"""An output that protects its load by `max_on_s` and `min_off_s`. Loaded if the app has one.

The rest needs no shared state: another board may have had the load on until the lock was taken,
so the rest counts from then.

The time on outlasts a lost lock. The holder shares it at the key `_on/N/LOCK`, for the lock's
output number N, as the padded list [1, seconds, board]. A schedule's runs keep their own count.

Overruns in a row (raft/app/locks/hold_format.py) count for the job that has switched the output on.
A regular on-time ends a row: that of a run once it is done, and a short one after CALM_MS of rest.
"""

from raft.app.locks.hold_format import NOT_ON, ON_PREFIX, ON_SIZE, OWNER_SERIAL, SERIALS, STOPPED_S
from raft.interpreter import MAY_KEEP_LOCKS, sleep_ms, ticks_diff, ticks_ms
from raft.requests import ClusterError
from raft.state.kv import MAX_KEY
from raft.state.padded import fields_in, padded

POLL_MS = 100
SHARE_MS = 500
WRITES, MIN_STEP_S, MAX_STEP_S = 16, 2, 60  # It is shared so often within `max_on_s`.
SHORT = 4  # An on-time is short if so many fit into `max_on_s`.
CALM_MS = 10000  # A shorter pause may be part of the work that overruns, as after a jog.
CALM_TIMES = 10  # So many regular on-times end a row however short the pauses are.
IDLE_MS = 60000  # An app that leaves the output off for so long has ended the count.


class Limits:
    """Of one outputs.Output."""

    def __init__(self, node, output) -> None:
        self._output = output
        self._user = output.job  # the job that has it on, or had it on last
        self._own_row = 1 + len(output.job.outputs)  # It is about to join those.
        self._regular = None  # the taking under which it last had a regular on-time
        self._times = 0  # of those, since its own row began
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
            is_long = SHORT * ticks_diff(ticks_ms(), self._switched_at) >= self._output.max_on_ms
            self._switched_at, self._is_resting = ticks_ms(), True
            # An on-time is regular unless a lost lock, a pause or an overrun has ended it.
            user = self._user
            if self._output.taking.left_ms() > 0 and user.taking.left_ms() > 0:
                self._regular = self._output.taking
                self._times += self._row() == self._own_row
                if is_long or not (MAY_KEEP_LOCKS and self._carries):
                    self._end_row()

    def _end_row(self) -> None:
        if self._times and self._row() == self._own_row:
            self._user.new_row = 0, 0
        self._times = 0

    def _row(self) -> int:
        user = self._user
        return user.new_row and user.new_row[0] or user.holds[OWNER_SERIAL] // SERIALS

    def note_release(self) -> None:
        """An app that gives the lock up ends the count, even if the output was never on here."""
        if self._output.taking.left_ms() > 0 or self._output.job.paused_s:
            self._carried_ms, self._has_ended = 0, True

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
        if output.owners:
            self._user = output.owners[0]
        if output.max_on_ms:
            on_ms = self._on_ms() if MAY_KEEP_LOCKS else ticks_diff(ticks_ms(), self._switched_at)
            left_ms = min(left_ms, output.max_on_ms - on_ms)
        if left_ms <= 0:  # the load then rests until the lock has expired
            if output.stops_job and output.taking.left_ms() > 0:
                row = self._row()
                # Another output's overrun counts too, unless this one has worked since.
                stops = row == self._own_row or row and self._regular is not output.taking
                self._user.new_row = self._own_row, (STOPPED_S + output.number) * bool(stops)
                self._times = 0
            output.taking.abandon("pin %d was on for longer than max_on_s" % output.number)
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
            is_calm = not output.is_active and ticks_diff(ticks_ms(), self._switched_at) >= CALM_MS
            if is_calm or self._times >= CALM_TIMES:
                self._end_row()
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
