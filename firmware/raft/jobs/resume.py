"""A run that another board can finish. Loaded if a schedule has `resume=True`.

The run books its progress in the schedule's record, `ttl_s` ahead, and never sleeps beyond what is
booked. The next board calls the function from its beginning, and *replays* it: sleeps return at
once until the booked time is used up, and meanwhile the job's outputs only note their levels.

Sleeps side by side have no single place in time, so a run that has had any books all of itself.
"""

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.jobs.job import GiveWay
from raft.jobs.ledger import ALL_DONE_S, DONE_S
from raft.jobs.locking import LockLost
from raft.jobs.run import POLL_MS, Run, milliseconds

BOOKINGS = 5  # in `ttl_s`


class ResumableRun(Run):
    """slept_ms: its progress, with the time that was skipped."""

    IS_RESUMABLE = True
    INTERRUPTIONS = LockLost, GiveWay

    def __init__(self, job, record: list) -> None:
        """Books the first seconds in the record, which is saved before the run starts."""
        super().__init__(job, record)
        self.slept_ms = self._sleepers = 0
        self._ahead_s = self.taking.ttl_s
        record[DONE_S] = self.booked_s = self.done_s + self._ahead_s

    def book(self, record: list) -> None:
        """Note its progress in the record, if that is worth a write."""
        wanted_s = min(self.slept_ms // 1000 + self._ahead_s, ALL_DONE_S)
        if wanted_s - record[DONE_S] >= self.taking.ttl_s // BOOKINGS:
            record[DONE_S] = wanted_s

    async def perform(self, function) -> str:
        self.job.deferred = {} if self.done_s else None
        try:
            await super().perform(function)
            # If all of it was skipped, its end may never have run.
            return "done" if self.job.deferred is None else "cut"
        finally:
            self.job.deferred = None

    async def sleep(self, seconds: float) -> None:
        """Wait for that long, less what an earlier board has done of it. Raises ValueError."""
        left_ms, before = milliseconds(seconds), ticks_ms()
        end_ms = self.slept_ms + left_ms
        left_ms = min(left_ms, end_ms - 1000 * self.done_s)
        if left_ms > 0:
            self._end_replay()
        if self._sleepers:
            self._ahead_s = ALL_DONE_S
        self._sleepers += 1
        try:
            while left_ms > 0:
                self.slept_ms = end_ms - left_ms
                pause_ms = min(left_ms, POLL_MS, 1000 * self.booked_s - self.slept_ms)
                if pause_ms <= 0:
                    raise LockLost("the run's progress can't be recorded")
                await sleep_ms(pause_ms)
                now = ticks_ms()
                left_ms, before = left_ms - ticks_diff(now, before), now
            self.slept_ms = end_ms
            if end_ms <= 1000 * self.done_s:
                await sleep_ms(0)  # a replay of many steps must not block the node
        finally:
            self._sleepers -= 1

    def _end_replay(self) -> None:
        levels, self.job.deferred = self.job.deferred, None
        for output in levels or ():
            output.value(levels[output])
