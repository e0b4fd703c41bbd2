"""Lets schedules share outputs, by a lock that each run takes. Loaded for `lock=`."""

from raft.interpreter import sleep_ms
from raft.locks.locking import HELD, LockLost
from raft.schedules.schedule import UNSTARTED_S

YIELD_MS = 1000  # after a run, in which a schedule that waits takes the lock
EARLY_MS = 2000
FOR_GOOD = 1 << 29  # turns


class Sharing:
    """Of one schedule.Schedule. job: the job.Job of the shared lock."""

    _taking = None
    _epoch = 0
    _lacks_proof = False

    def __init__(self, job, ttl_s: int) -> None:
        self._job = job
        self._ttl_s = ttl_s

    async def take_turn(self, schedule, epoch: int) -> None:
        """Hold the lock for one run."""
        self._epoch, self._taking = epoch, self._job.new_taking(self._ttl_s)
        try:
            async with self._taking:
                while await schedule.advance(epoch, False, self._taking):
                    pass
        except LockLost:
            if self._taking.has_failed:
                raise
            # An outage has cost it the lock. That is no failure of the schedule on this board.
        finally:
            self._taking = None
            self._job.pause_s = 0  # a failed schedule has its own pause, and delays no other
        await sleep_ms(YIELD_MS)

    async def keep_record(self, schedule, record: list) -> None:
        """While `take_turn` waits for the lock, runs may be missed, and a pause may begin."""
        if self._taking and not self.is_held():
            if self._job.state == "waiting" and self._job.reason:  # as in a full store
                schedule.job.is_late |= schedule.due_for_s(record) > UNSTARTED_S
            await schedule.advance(self._epoch, False, None)

    def must_pass(self, job) -> bool:
        """Whether this board has newly lacked proof of a shared load. job: the schedule's.

        It then passes that schedule on too, and comes last for it (turns.py).
        """
        before, self._lacks_proof = self._lacks_proof, self._job.fault == "no_proof"
        if before != self._lacks_proof:
            job.benched = FOR_GOOD * self._lacks_proof
        return self._lacks_proof and not before

    def is_held(self) -> bool:
        return self._taking is not None and self._taking.state >= HELD

    def is_wanted(self, wait_ms: int) -> bool:
        """For a run that is due in that time. A rest counts from the taking of the lock."""
        rests = [output.rest_ms for output in self._job.outputs]
        return any([0 < wait_ms < ms + EARLY_MS for ms in rests if ms])
