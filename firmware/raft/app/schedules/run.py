"""The state machine of a run: one call of a scheduled function, on the board that holds its lock.

    state      meanwhile                        ends when                      next     result
    STARTING   its start is being recorded      that is done in time           RUNNING
                                                the same, if it is resumed     REPLAYING
                                                it is too late by then         ENDED    cut
    REPLAYING  its sleeps return at once, and   it is at the recorded place    RUNNING
               its outputs stay off (replay.py) it comes to another place      ENDED    cut
                                                it returns (losses.py)         ENDED    done or cut
    RUNNING    its outputs may be on            the function returns           ENDED    done
                                                the same, after a `shortfall`  ENDED    cut
                                                the function raises            ENDED    failed
                                                it returns after a `detour`    ENDED    failed
                                                an output exceeds max_on_s     ENDED    cut
                                                it calls `skip`                ENDED    skipped
                                                the owner stops it             ENDED    stopped
                                                its lock is lost               ENDED    (none)
                                                it gives way, with `resume`    ENDED    (none)

Its outputs go off on the way to ENDED, and no state follows that. A run without a result is left to
the next holder of the lock, which resumes it or records it as cut.
"""

import asyncio

from raft.app.locks.locking import LOOK_MS, LockLost
from raft.interpreter import MAY_PROVE, MAY_REST, sleep_ms, ticks_diff, ticks_ms, uncancel

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

STARTING, REPLAYING, RUNNING, ENDED = 0, 1, 2, 3

POLL_MS = 1000
MAX_STOPS = 60  # seconds for the cleanup of a function that was stopped
PLANNED_S = 10  # a shorter sleep, or one that repeats, may be part of a loop that waits
# A run may spend twice as long as the longest before it outside long sleeps, and that much more.
UNPLANNED_S, FIRST_UNPLANNED_S = 300, 3600
MAX_LOOP = 16  # different sleeps in such a loop
MAX_SLEEP_S = 366 * 24 * 3600


class Run:
    """What a scheduled function gets. record: the one that starts or resumes it (ledger.py).

    taking: of the lock that guards its outputs. number: counts the schedule's runs. done_s: the
    time that a resumed run skips, otherwise 0. booked_s: the progress that the store has for it;
    wanted_s: that it should have.
    """

    IS_RESUMABLE = False

    shortfall = ""  # why it can't count as done any more
    is_short = False  # whether that also holds if another board finishes it
    lost_ms = 0  # of its progress, which no record proves
    # board/app/proof.py and failed_load.py keep these.
    proofs: tuple = ()  # all of the node's
    steps = 0, 0, False, False
    doubts = lacking = 0  # a bit for each pin whose proof may yet come, and whose proof hasn't
    detour: tuple = ()  # for each step that has failed, the pins by which it is known again
    planned_s = 0  # the sum of its long sleeps
    _expected_s = 0  # see `expect`
    _sleeps: tuple = ()  # the latest of them, each as a checksum of its length and its outputs
    result = ""  # to record, once its function has ended
    is_overdue = False
    short_result = "cut"  # if it has a shortfall
    _stops = _ended_ms = 0
    error: "Exception | None" = None  # that made it fail
    replay: "Any" = None  # its replay.Replay, while a resumed function runs

    def __init__(self, schedule, record, taking) -> None:
        self.job = job = schedule.job
        self._job_taking = job.taking
        self.taking = taking
        self.state = STARTING
        self.number = record.number
        self.booked_s = self.wanted_s = record.booked_s
        self.done_s = record.booked_s - schedule.timing.ahead_s
        self._started_ms = job.node.events.uptime()
        if MAY_PROVE:
            self.proofs = job.node.proofs
        if MAY_REST:
            self.is_resting = self.may_wait = False  # see rests.py
            self.earlier = self._wanted = job.owned()  # in the last step, and in this one

    async def perform(self, function) -> None:
        """From STARTING to ENDED. Sets the result, unless its lock is lost."""
        job = self.job
        try:
            if self.state == STARTING:
                self.state = REPLAYING if self.done_s else RUNNING
                name = job.key.decode()
                job.node.events("run_started", name=name, number=self.number, done_s=self.done_s)
                job.begin_work(self)
                await function(self)
                if MAY_REST:
                    self.check_rests()
                if not (self.replay.finish() if self.replay else self.state != REPLAYING):
                    self.cut("nothing was left to resume")
        except asyncio.CancelledError:
            if not self._stops or not self.has_locks():
                raise
        except Exception as e:
            if self.state != ENDED:
                if isinstance(e, LockLost):
                    raise
                self.error = e
        finally:
            self.state = ENDED
            job.end_work()
        if self._stops:
            uncancel(asyncio.current_task())
        if MAY_PROVE:  # The last step's proof may still come.
            self._ended_ms = self._ended_ms or job.node.events.uptime()
            while self.doubts and not (self.shortfall or self.error):
                await sleep_ms(LOOK_MS)
        if not self.has_locks():  # The guard may have switched an output off early.
            raise self.error or LockLost(self.taking.loss)
        self.result = "failed" if self.error else self.short_result if self.shortfall else "done"

    async def book(self, longest_s: int) -> None:
        """Call each second. longest_s: of the schedule's runs that were done; 0 if none was."""
        allowed_s = 2 * longest_s + UNPLANNED_S if longest_s else FIRST_UNPLANNED_S
        # Only this board's time counts, since a resumed run may repeat its lead times.
        own_s = self.seconds() - self.done_s
        self.is_overdue = own_s > (self._expected_s or self.planned_s + allowed_s)

    def expect(self, seconds: float) -> None:
        """Declare the length beyond which this run is overdue. Raises ValueError."""
        self._expected_s = milliseconds(seconds, "expect", 0) // 1000 + 1

    def follow(self, record) -> None:
        """Call each second with the stored record."""
        self.booked_s = record.booked_s
        if record.result in ("stopped", "skipped"):  # A pause may have skipped the next by now.
            self.stop("it was stopped on request", "stopped")

    def has_locks(self) -> bool:
        return self.taking.left_ms() > 0 and self._job_taking.left_ms() > 0

    def note_overrun(self) -> bool:
        """Whether one of its locks was abandoned. It is cut then, and no board may resume it."""
        for taking in self.taking, self._job_taking:
            if taking.is_abandoned:
                self.result, self.shortfall = "cut", taking.loss
                return True
        return False

    def fall_short(self, reason: str) -> None:
        """It goes on, but can't count as done any more."""
        self.shortfall, self.is_short = self.shortfall or reason, True

    def seconds(self) -> int:
        """Since it started, with the time that earlier boards have done."""
        now_ms = self._ended_ms or self.job.node.events.uptime()
        return self.done_s + (now_ms - self._started_ms + 500) // 1000

    def skip(self, reason) -> None:
        """End the run here, because it isn't needed. This call doesn't return.

        A resumed run may have done a part of its work, and so counts as cut.
        """
        self.cut(str(reason) or "the app has skipped it", "cut" if self.done_s else "skipped")
        raise LockLost(self.shortfall)

    def stop(self, reason: str, result: str) -> None:
        """From another task: end it now. Call each second until its function has ended."""
        task = self.job.task
        self._stops += 1
        if self._stops > MAX_STOPS:
            self.job.taking.abandon("a run goes on after it was stopped")
        self.cut(reason, result)
        if task:
            task.cancel()

    def cut(self, reason: str, result: str = "cut") -> None:
        """From any state to ENDED. Its function gets LockLost from its next sleep."""
        if self.state != ENDED:
            self.state, self.shortfall, self.short_result = ENDED, reason, result
            self._ended_ms = self.job.node.events.uptime()
            self.job.end_work()

    def defers(self, output) -> bool:
        """Whether that output, which it wants on, has to stay off for now."""
        if self.replay and self.replay.defers(output) or MAY_PROVE and self.detour:
            return True
        if MAY_REST and not (self.is_resting or self.state != RUNNING or output.is_active):
            if output.is_resting():
                from raft.app.schedules.rests import start_together

                self.is_resting, self.may_wait = True, False
                self.job.node.beside("min_off_s", start_together, self)
        return MAY_REST and self.is_resting

    async def sleep(self, seconds: float, repeat: "bool | None" = None) -> None:
        """Wait for that long. repeat: see replay.py. Raises ValueError."""
        left_ms, before = self._plan(seconds, repeat), ticks_ms()
        await self._pause(0)  # a loop of empty sleeps must not block the node
        if MAY_REST:
            while self.is_resting:
                await sleep_ms(LOOK_MS)
                before = ticks_ms()
        while left_ms > 0:
            await self._pause(min(left_ms, POLL_MS))  # in steps, because the ticks wrap
            now = ticks_ms()
            left_ms, before = left_ms - ticks_diff(now, before), now

    def _plan(self, seconds: float, repeat: "bool | None") -> int:
        ms = milliseconds(seconds)
        if MAY_REST:
            self.may_wait = seconds >= PLANNED_S
            self.earlier, self._wanted = self._wanted, self.job.owned()
        if MAY_PROVE and self.proofs and ms:
            self.proofs[0].note_step(self, repeat)
        sleep = ms + sum([1 + output.number for output in self.job.owned()])
        if seconds >= PLANNED_S and sleep not in self._sleeps:
            self._sleeps = self._sleeps[-MAX_LOOP:] + (sleep,)
            self.planned_s += ms // 1000
        return ms

    def check_rests(self) -> None:
        """It falls short if an output that it wants is still resting."""
        for output in self.job.owned():
            if not output.is_active and output.is_resting():
                self.fall_short("min_off_s kept pin %d off" % output.number)

    async def _pause(self, ms: int) -> None:
        if MAY_REST and ms:
            self.check_rests()
        await sleep_ms(ms)
        if MAY_PROVE and ms:
            for proof in self.proofs:
                proof.note_pause()
        if self.state == ENDED and self.shortfall:
            raise LockLost(self.shortfall)


def milliseconds(seconds: float, method: str = "sleep", least_s: int = -MAX_SLEEP_S) -> int:
    """Of the argument of that method of `Run`."""
    # A text would be repeated 1,000 times, and then be read as a number.
    if not (isinstance(seconds, (int, float)) and least_s <= seconds <= MAX_SLEEP_S):
        raise ValueError("run.%s() takes seconds, up to a year: %.20r" % (method, seconds))
    return max(0, int(seconds * 1000))
