"""The driver of a run: it calls the scheduled function, and connects it to its life (life.py).

Each event goes to `advance`, and the outputs then follow the pins that the life wants. The life
also has the result, which the run passes on if it still holds its locks in the end.
"""

import asyncio

from raft.app.locks.job import GiveWay
from raft.app.locks.locking import LOOK_MS, LockLost
from raft.app.schedules.life import (
    ABANDONED,
    BEGIN,
    END,
    ENDED,
    LONG_MS,
    NO_PROOF,
    OFF,
    ON,
    PASSED,
    PAUSE_MS,
    POLL,
    RAISED,
    RETURNED,
    SHORT,
    SLEEP,
    STARTING,
    STEP,
    STOP,
    WOKE,
    Life,
    advance,
    is_polled,
)
from raft.interpreter import (
    MAY_MARK,
    MAY_PROVE,
    MAY_REST,
    MAY_RESUME,
    sleep_ms,
    ticks_diff,
    ticks_ms,
    uncancel,
)

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable, Callable

    from raft.app.locks.locking import Taking
    from raft.app.schedules import GuardedOutput
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.schedule import Schedule

POLL_MS = 50
MAX_STOPS = 60  # seconds for the cleanup of a function that was stopped
# A run may spend twice as long as the longest before it outside long sleeps, and that much more.
UNPLANNED_S, FIRST_UNPLANNED_S = 300, 3600
MAX_LOOP = 16  # different long sleeps in a loop that waits
MAX_SLEEP_S = 366 * 24 * 3600


class Run:
    """What a scheduled function gets. record: the one that starts or resumes it (ledger.py).

    taking: of the lock that guards its outputs. number: counts the schedule's runs. done_s: the
    time that a resumed run skips, otherwise 0. booked_s: the progress that the store has for it.
    """

    result = ""  # to record, once its function has ended
    error: "Exception | None" = None  # that made it fail
    is_overdue = False
    planned_s = 0  # the sum of its long sleeps
    _expected_s = 0  # see `expect`
    _sleeps: tuple = ()  # the latest long sleeps, each as a checksum of its length and its outputs
    _stops = 0  # for how many seconds it has been stopped
    _ended_ms = 0  # the uptime at its end
    _is_polling = False
    stored_place: tuple = ()  # resume.py keeps these two
    stored_tally: tuple = ()

    def __init__(self, schedule: "Schedule", record: "Record", taking: "Taking") -> None:
        self.job = job = schedule.job
        self._job_taking = job.taking
        self.taking = taking
        self.number = record.number
        self.booked_s = record.booked_s
        self.done_s = record.booked_s - schedule.timing.ahead_s
        self.life = Life(self.done_s, schedule.timing.ahead_s, job.left_run != self.number)
        self._started_ms = job.node.events.uptime()

    # What the function calls

    async def sleep(self, seconds: float, repeat: "bool | None" = None) -> None:
        """Wait for that long, less what an earlier board has done of it. Raises ValueError.

        repeat: whether the step is a lead time (leads.py).
        """
        life, length_ms, before = self.life, milliseconds(seconds), ticks_ms()
        sleep = length_ms + sum([1 + output.number for output in self.job.owned()])
        if length_ms >= LONG_MS and sleep not in self._sleeps:
            self._sleeps = self._sleeps[-MAX_LOOP:] + (sleep,)
            self.planned_s += length_ms // 1000
        rest_ms = max([0] + [output.rest_ms for output in self.job.owned()]) if MAY_REST else 0
        self.report(SLEEP, length_ms, repeat, rest_ms)
        try:
            # A loop of empty sleeps must not block the node. And a sleep beside this one shows
            # now, before a resumed run has any output on.
            await self._pause(0)
            while MAY_REST and life.is_gathering:
                await sleep_ms(LOOK_MS)
                before = ticks_ms()
            self.report(STEP, length_ms, repeat)
            left_ms = life.left_ms
            end_ms = life.slept_ms + left_ms
            self._check_end()
            while left_ms:
                await self._pause(self._pause_ms(left_ms))
                now = ticks_ms()
                self.report(PASSED, ticks_diff(now, before), left_ms, end_ms)
                left_ms, before = life.left_ms, now
        finally:
            if MAY_RESUME:
                self.report(WOKE)

    def skip(self, reason: object) -> None:
        """End the run here, because it isn't needed. This call doesn't return.

        A resumed run may have done a part of its work, and so counts as cut.
        """
        self.report(
            END, str(reason) or "the app has skipped it", "cut" if self.done_s else "skipped"
        )
        raise LockLost(self.life.reason)

    def expect(self, seconds: float) -> None:
        """Declare the length beyond which this run is overdue. Raises ValueError."""
        self._expected_s = milliseconds(seconds, "expect", 0) // 1000 + 1

    def _pause_ms(self, left_ms: int) -> int:
        life = self.life
        if MAY_RESUME and life.ahead_s:
            left_ms = min(left_ms, life.owed_ms or left_ms, 1000 * self.booked_s - life.slept_ms)
            if left_ms <= 0:
                raise LockLost("the run's progress can't be recorded")
        return min(left_ms, PAUSE_MS)

    async def _pause(self, ms: int) -> None:
        await sleep_ms(ms)
        if MAY_PROVE and ms:
            for proof in self.job.node.proofs:
                proof.note_pause()
        self._check_end()

    def _check_end(self) -> None:
        """A task that the function has started may still sleep after the run is done."""
        if self.life.phase == ENDED and self.life.reason:
            raise LockLost(self.life.reason)

    # What outputs and proofs call

    def report(self, *event: object) -> None:
        """Advance the life by that event, and make the outputs follow. May raise LockLost."""
        life, job = self.life, self.job
        wanted = active = resting = shared = 0
        for output in job.owned() if job.run is self else ():
            bit = 1 << output.number
            wanted |= bit
            if output.is_active:
                active |= bit
            elif MAY_REST and output.is_resting():
                resting |= bit
            if (MAY_REST or MAY_PROVE) and len(output.owners) > 1:
                shared |= bit
        pins, primers = life.pins, life.primers if MAY_MARK else 0
        advance(life, event, wanted, active, resting, shared)
        if life.phase == ENDED:
            self._end(event[0] >= NO_PROOF)  # type: ignore[operator]
        elif (MAY_REST or MAY_PROVE or MAY_RESUME) and job.run is self:
            self._drive(pins, primers)

    def _drive(self, pins: int, primers: int) -> None:
        """pins, primers: of the life before the event."""
        life, job = self.life, self.job
        for output in job.neighbours():
            bit = 1 << output.number
            if MAY_RESUME and MAY_MARK and bit & (primers ^ life.primers):
                output.lend(job, bit & life.primers)
            if job in output.owners:
                if bit & life.pins & ~pins:
                    output.switch_on()
                elif bit & pins & ~life.pins and not output.owners[1:]:
                    output.suspend()
        if (MAY_REST or MAY_PROVE) and is_polled(life) and not self._is_polling:
            self._is_polling = True
            job.node.beside("run", self._poll)

    def _end(self, is_waiting: bool) -> None:
        job = self.job
        self._ended_ms = self._ended_ms or job.node.events.uptime()
        if job.run is self:
            task = job.task
            job.end_work()
            if is_waiting:
                self._stops = self._stops or 1
                task.cancel()

    async def _poll(self) -> None:
        before = ticks_ms()
        try:
            while is_polled(self.life) and self.has_locks():
                now = ticks_ms()
                self.report(POLL, ticks_diff(now, before))
                before = now
                await sleep_ms(POLL_MS)
        finally:
            self._is_polling = False

    def switch(self, output: "GuardedOutput", is_on: bool) -> bool:
        """The function switches that output on or off. Returns whether it may be on."""
        self.report(ON if is_on else OFF, 1 << output.number)
        return bool(self.life.pins >> output.number & 1)

    def fall_short(self, reason: str) -> None:
        """This changes no pin, so the guard's timer may call it."""
        advance(self.life, (SHORT, reason), 0, 0, 0, 0)

    # What its schedule calls

    async def perform(self, function: "Callable[[Run], Awaitable]") -> None:
        """Call the function, and set the result. Raises LockLost if it has none."""
        life, job = self.life, self.job
        try:
            if life.phase == STARTING:
                name = job.key.decode()
                job.node.events("run_started", name=name, number=self.number, done_s=self.done_s)
                job.begin_work(self)
                self.report(BEGIN)
                await function(self)
                self.report(RETURNED)
                self.done_s = life.done_s
        except asyncio.CancelledError:
            if not self._stops or not self.has_locks():
                raise
        except Exception as e:
            if life.phase != ENDED:
                if isinstance(e, LockLost):
                    raise
                self.error = e
                self.report(RAISED)
        finally:
            self.report(END, life.reason, "cut")
        if self._stops:
            uncancel(asyncio.current_task())
        if MAY_PROVE:
            while life.doubts and life.result == "done":  # The last step's proof may still come.
                await sleep_ms(LOOK_MS)
            if life.result == "failed" and not self.error:
                self.error = GiveWay(life.reason)
        if not self.has_locks():  # The guard may have switched an output off early.
            raise self.error or LockLost(self.taking.loss)
        if MAY_RESUME and life.ahead_s and isinstance(self.error, GiveWay) and not life.detour:
            from raft.app.schedules.holder import leave_run

            leave_run(self)
        self.result = life.result

    def check_length(self, longest_s: int) -> None:
        """Call each second. longest_s: of the schedule's runs that were done; 0 if none was."""
        allowed_s = 2 * longest_s + UNPLANNED_S if longest_s else FIRST_UNPLANNED_S
        # Only this board's time counts, since a resumed run may repeat its lead times.
        own_s = self.seconds() - self.done_s
        self.is_overdue = own_s > (self._expected_s or self.planned_s + allowed_s)

    def follow(self, record: "Record") -> None:
        """Call each second with the stored record."""
        self.booked_s = record.booked_s
        if record.result in ("stopped", "skipped"):  # A pause may have skipped the next by now.
            self._stops += 1
            if self._stops > MAX_STOPS:
                self.job.taking.abandon("a run goes on after it was stopped")
            self.report(STOP, "it was stopped on request")

    def has_locks(self) -> bool:
        return self.taking.left_ms() > 0 and self._job_taking.left_ms() > 0

    def note_overrun(self) -> bool:
        """Whether one of its locks was abandoned. It is cut then, and no board may resume it."""
        for taking in self.taking, self._job_taking:
            if taking.is_abandoned:
                self.report(ABANDONED, taking.loss)
                self.result = self.life.result
                return True
        return False

    def seconds(self) -> int:
        """Since it started, with the time that earlier boards have done."""
        now_ms = self._ended_ms or self.job.node.events.uptime()
        return self.done_s + (now_ms - self._started_ms + 500) // 1000


def milliseconds(seconds: float, method: str = "sleep", least_s: int = -MAX_SLEEP_S) -> int:
    """Of the argument of that method of `Run`."""
    # A text would be repeated 1,000 times, and then be read as a number.
    if not (isinstance(seconds, (int, float)) and least_s <= seconds <= MAX_SLEEP_S):
        raise ValueError("run.%s() takes seconds, up to a year: %.20r" % (method, seconds))
    return max(0, int(seconds * 1000))
