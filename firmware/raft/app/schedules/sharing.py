"""Lets schedules share outputs, by a lock that each run takes. Loaded for `lock=`."""

from raft.app.locks.hold_format import REST_S
from raft.app.locks.locking import LockLost
from raft.app.schedules.schedule import UNSTARTED_S
from raft.interpreter import sleep_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.locks.job import Job
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.schedule import Schedule
    from raft.app.schedules.view import View

YIELD_MS = 1000  # after a run, in which a task that waits takes the lock
EARLY_MS = 2000
TIE_MS = 2000  # Boards may see two requests within that time in different orders.
INTERRUPTED_S = 1 << 29
CLOCK_MS = 120000  # after a board's start, for which an interrupted run may wait for the time
CLAIM_S = 3  # within which a holder records that its due run waits


def waited_s(record: "Record", utc: int, late_s: int) -> "int | None":
    """A schedule's place in the queue (rule 5); None if it doesn't want the lock.

    It depends on no board's own count, so that two holders never wait for each other.
    """
    if record.result == "running":
        return INTERRUPTED_S
    if record.paused_s or record.problem not in ("", "waiting", "time"):
        return None
    if record.every_s:
        return -record.wait_s if record.wait_s <= 0 else None
    return utc - record.next_due if utc and 0 <= utc - record.next_due <= late_s else None


def _can_start(schedule: "Schedule", utc: int) -> bool:
    """A schedule that lacks the time, or a holder after a failure, holds up others only briefly."""
    record = schedule.record
    if schedule.timing.IS_DAILY and not utc:
        return schedule.view.now_ms < CLOCK_MS
    has_failed = record.result == "failed" or schedule.job.holds[REST_S]
    is_just_due = record.next_due <= utc < record.next_due + CLAIM_S and utc > 0
    return record.problem == "waiting" or is_just_due or not has_failed


class Sharing:
    """Of one schedule. job: the job.Job of the shared lock. taking: of that, while held."""

    taking = None
    is_wanted = _lacks_proof = False

    def __init__(self, job: "Job") -> None:
        self.job = job

    async def take_turn(self, schedule: "Schedule") -> None:
        """Hold the lock for as long as it is wanted."""
        taking = self.job.new_taking(schedule.ttl_s)
        try:
            async with taking:
                self.taking = taking  # type: ignore[assignment, unused-ignore]
                schedule.wake()
                while self.is_wanted:
                    await schedule.perform_next()
        except LockLost:
            if taking.is_abandoned:
                from raft.app.locks.holds import rest_after_overrun

                await rest_after_overrun(schedule.job, self.job.pause_s, taking.ttl_s)
            if taking.has_failed:
                raise
            # An outage has cost it the lock. That is no failure of the schedule on this board.
        finally:
            self.taking, self.is_wanted = None, False
            self.job.forget_pause()  # A failed schedule has its own pause, and delays no other.
        await sleep_ms(YIELD_MS)

    def note_pause(self, view: "View") -> None:
        """The record names a pause of the lock, so that commands can refuse a request."""
        view.lock_problem = "paused" if self.job.paused_s else ""
        view.is_stopped |= self.job.paused_s > 0

    def must_wait(self, schedule: "Schedule") -> bool:
        """Whether no run can start now."""
        if not (self.is_wanted and self.taking and self.taking.left_ms() > 0):
            return True
        return any([one.is_resting() for one in self.job.outputs]) or not self._is_next(schedule)

    def update_need(self, schedule: "Schedule", is_waiting: bool, wait_ms: int) -> None:
        """wait_ms: until the next run. The lock is taken early, since a rest counts from then."""
        job = self.job
        before, self._lacks_proof = self._lacks_proof, job.fault == "no_proof"
        if self._lacks_proof and not before:
            schedule.sit_out()
        rest_ms = max([0] + [output.rest_ms for output in job.outputs])
        is_near = rest_ms > 0 and 0 < wait_ms < rest_ms + EARLY_MS and not schedule.record.paused_s
        self.is_wanted = schedule.is_leading and (is_waiting or is_near) and self._is_next(schedule)
        if job.state == "waiting" and job.reason:  # The lock can't be had, as in a full store.
            schedule.is_late |= -wait_ms > 1000 * UNSTARTED_S

    def _is_next(self, schedule: "Schedule") -> bool:
        """Of runs that were due together, the one that the app has declared first goes first."""
        sharers, first, longest_s = self.job.sharers, schedule, -1
        utc = max([one.view.utc for one in sharers])
        for one in sharers:
            seconds = waited_s(one.record, utc, one.timing.late_s)
            if seconds is not None and seconds > longest_s and _can_start(one, utc):
                first, longest_s = one, seconds
        if longest_s >= 0:
            return first is schedule
        # Requests follow the runs that are due, in their own order.
        waiting = [one for one in sharers if one.record.problem == "waiting"]
        return all(
            [
                one.view.ordered_ms + TIE_MS > schedule.view.ordered_ms
                for one in waiting
                if one.record.is_requested
            ]
        )
