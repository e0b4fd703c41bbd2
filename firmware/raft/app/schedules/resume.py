"""A run that another board can finish. Loaded if a schedule has `resume=True`.

Each call of `sleep` is a *step*. The run keeps three things in the store (ledger.py):

- Its progress in seconds. It books that `ttl_s` ahead, and never sleeps beyond what is booked.
- Its *place*: which step is under way, how long that is, at which progress it ends, and the
  *trail*, which is a checksum of the outputs that were on in each step so far.
- Its *tally*: what takeovers have cost it, and whether it can still be done (losses.py).

The next board goes on from there (replay.py). A step is recorded within a second of its start. If
its board fails before that, the next one skips the booked time from the following steps.
"""

from raft.app.locks.job import GiveWay
from raft.app.locks.locking import LOOK_MS, LockLost
from raft.app.schedules.ledger import AGAIN_PREFIX, ALL_DONE_S, PLACE_PREFIX, PLACE_SIZE, TALLY_SIZE
from raft.app.schedules.run import POLL_MS, RUNNING, Run
from raft.interpreter import MAY_REST, sleep_ms, ticks_diff, ticks_ms
from raft.state.padded import padded

BOOKINGS = 5  # in `ttl_s`
TRAIL_PRIME = 16777213


class ResumableRun(Run):
    """slept_ms: its progress, with the time that was skipped. step: the number of the latest.

    sleepers: how many steps are under way. Several at once leave it without a single place.
    """

    IS_RESUMABLE = True

    step = trail = sleepers = 0
    counted_ms = judged_ms = 0  # of its tally
    _place = _stored = _tally = None

    def __init__(self, schedule, record, taking) -> None:
        super().__init__(schedule, record, taking)
        self.slept_ms = 1000 * self.done_s

    async def perform(self, function) -> None:
        await super().perform(function)
        self.replay = None  # Nothing keeps its code now.
        if isinstance(self.error, GiveWay):
            from raft.app.schedules.transitions import leave_run

            leave_run(self)

    def tally(self) -> tuple:
        counts = self.counted_ms, self.lost_ms, self.judged_ms, int(self.is_short), self.lacking
        return (2, self.number) + counts

    async def book(self, longest_s: int) -> None:
        """Also stores its tally and its place, and wants more progress booked."""
        await super().book(longest_s)
        if self.replay:
            self.replay.check_progress()
        ttl_s, place, tally = self.taking.ttl_s, self._place, self.tally()
        if self.slept_ms // 1000 + ttl_s - self.wanted_s >= ttl_s // BOOKINGS and not self.result:
            self.wanted_s = self.slept_ms // 1000 + ttl_s
        if tally != self._tally:
            if await self.job.try_put(AGAIN_PREFIX + self.job.key, padded(tally, TALLY_SIZE)):
                self._tally = tally  # type: ignore[assignment, unused-ignore]
        if place != self._stored and self._tally:  # No run is resumed without its tally.
            if await self.job.try_put(PLACE_PREFIX + self.job.key, padded(place, PLACE_SIZE)):
                self._stored = place

    def mask(self) -> int:
        """A bit for each pin that it wants on."""
        return sum([1 << output.number for output in self.job.owned()])

    async def sleep(self, seconds: float, repeat: "bool | None" = None) -> None:
        """Wait for that long, less what an earlier board has done of it. Raises ValueError."""
        length_ms, before, replay = self._plan(seconds, repeat), ticks_ms(), self.replay
        left_ms = length_ms
        if self.sleepers:
            self.wanted_s = ALL_DONE_S
        self.sleepers += 1
        try:
            await self._pause(0)  # a sleep beside this one shows now, before any output is on
            if MAY_REST:
                while self.is_resting:
                    await sleep_ms(LOOK_MS)
                    before = ticks_ms()
            self.step += 1
            self.trail = (31 * self.trail + self.mask()) % TRAIL_PRIME
            if replay:
                length_ms, left_ms = replay.start_step(length_ms, repeat)
                await self._pause(0)
            end_ms = self.slept_ms + left_ms
            if self.state == RUNNING:
                self._place = [1, self.number, self.step, self.trail, end_ms, length_ms]
            while left_ms > 0:
                pause_ms = min(left_ms, POLL_MS, 1000 * self.booked_s - self.slept_ms)
                if pause_ms <= 0:
                    raise LockLost("the run's progress can't be recorded")
                await self._pause(replay.switch_on(pause_ms) if replay else pause_ms)
                now = ticks_ms()
                passed_ms, before = ticks_diff(now, before), now
                left_ms -= replay.progress(passed_ms, left_ms) if replay else passed_ms
                self.slept_ms = end_ms - max(0, left_ms)
        finally:
            self.sleepers -= 1
