"""A job that runs at intervals, at most once each time in the whole cluster (manual/schedules.md).

The board that holds the job's lock decides when a run is due. It starts the run only after it has
changed the schedule's record (ledger.py) by compare-and-set. So a record that says "running" when a
board takes the lock belongs to a run that was cut.

An interval needs no common clock. Each board counts from when it first saw the last start, which
is never too early. The holder logs the remaining time each minute, for boards that restart.

Schedules that share outputs take their lock (sharing.py) before they decide to start a run.
"""

from raft.interpreter import IS_CLIENT, sleep_ms
from raft.locks.job import REASON_CHARACTERS, GiveWay, hold
from raft.locks.locking import LockLost
from raft.schedules.bookkeeper import POLL_MS, Bookkeeper
from raft.schedules.ledger import (
    ASKED,
    BOARD,
    CUT,
    DONE_S,
    EPOCH,
    EVERY_S,
    FOR_EVER_S,
    MISSED,
    NEXT,
    NUMBER,
    PROBLEM,
    RESULT,
    WAIT_S,
    unpack,
)

CHECKPOINT_S = 60
START_S = 7  # beside `late_s`, within which the record of a start is in time
OVERDUE_MS = 60000
UNSTARTED_S = 90  # after which a run that is due is a problem, on any board
REQUEST_MS = 30000  # for which a request outlives a change of holders
# A run may spend twice as long as the longest before it outside long sleeps, and that much more.
UNPLANNED_S, FIRST_UNPLANNED_S = 300, 3600
MAX_EVERY_S = 366 * 24 * 3600


class Schedule(Bookkeeper):
    """See `Node.schedule`. daily.py overrides `note` and the last four methods.

    shared: the sharing.Sharing of its `lock=`, or None. when: the interval. run_type: run.Run, or a
    subclass.
    """

    _run = None
    _has_run = False  # since this board took the lock

    def __init__(self, job, shared, when, run_type, late_s: int, ttl_s: int) -> None:
        super().__init__(job)
        self._shared = shared
        self.when = when
        self.late_s = late_s
        self._ttl_s = ttl_s
        self._run_type = run_type

    def __call__(self, function):
        """Decorate the coroutine function."""
        self._function = function
        self.node.beside(self.name, hold, self.node, self.job.key, self._ttl_s, self._lead)
        self.node.beside("schedule", self._follow)
        return function

    async def _lead(self, number: int) -> None:
        """Start the runs that are due, until this board passes its turn or loses the lock."""
        job, epoch, is_first = self.job, b"", True
        self._has_run, self._noted = False, None
        while not (job.rotates and self._has_run or self._shared and self._shared.must_pass(job)):
            if IS_CLIENT:
                epoch = epoch if any(epoch) else await self.node.ask_epoch()
            else:
                epoch = self.node.epoch
            number = int.from_bytes(epoch, "little")
            taking = None if self._shared else job.taking
            if await self.advance(number, is_first, taking) and self._shared:
                await self._shared.take_turn(self, number)
            is_first = False
            await self._update_history()
            if job.wanted not in (0, self.node.id):
                return await sleep_ms(POLL_MS)  # by then all boards have read the request
            if self._stored[PROBLEM] == "setting":
                from raft.locks.backoff import must_pass

                if must_pass(self, self._stored):
                    return

    async def advance(self, epoch: int, is_first: bool, taking):
        """Returns True if a run waits for its outputs. taking: of their lock, if that is held."""
        value, record = await self._load()
        if not taking and self._shared.is_held():
            return False  # `_follow` comes too late
        asked, passed_ms = record[ASKED], self.node.events.uptime() - self._asked[1]
        if is_first and asked > 0 and not (self._is_request_new and passed_ms < REQUEST_MS):
            asked = record[ASKED] = 0  # it may be days old
        if -FOR_EVER_S < asked < 0 and passed_ms // 1000 >= min(CHECKPOINT_S, -asked):
            record[ASKED] = min(0, asked + passed_ms // 1000)
        wait_ms = self._check(record)
        # `raftctl recover` may have lost the start of a run, so then none is made up.
        is_trusted = record[EPOCH] in (0, epoch)
        if record[RESULT] == "running":
            has_overrun = self._run and self._is_own(record, self._run)
            # Without progress in the record, the run was started by an app without `resume`.
            if is_trusted and self._run_type.IS_RESUMABLE and record[DONE_S] and not has_overrun:
                if record[PROBLEM] == "time":
                    await self._save(value, record)
                    return await sleep_ms(POLL_MS)
                if (wait_ms or 0) > 0 and self.age_s(record) - record[DONE_S] <= self.late_s:
                    return await self._perform(value, record, taking)
            return await self._record_end(value, record, "cut")
        if wait_ms is not None:
            record[EPOCH] = epoch
        before = record[RESULT], record[MISSED]
        is_asked = asked in (1, 1 + self.node.id)
        is_due = await self.take_due(record, wait_ms, is_trusted, is_asked)
        if asked < 0:  # a paused schedule misses nothing
            record[RESULT], record[MISSED] = before
            if wait_ms is None:  # else the run that was next would be made up after the pause
                record[NEXT] = 0
        if is_due:
            record[NUMBER] += 1
            record[DONE_S] = 0
            if asked >= 0:
                return await self._perform(value, record, taking)
            record[RESULT], record[BOARD] = "skipped", 0
        if is_asked:
            record[ASKED] = 0
        await self._save(value, record)
        await sleep_ms(wait_ms if wait_ms and 0 < wait_ms < POLL_MS else POLL_MS)
        return self._shared and asked >= 0 and self._shared.is_wanted(wait_ms or 0)

    async def _perform(self, value, record: list, taking):
        outputs = self.job.outputs + taking.observer.outputs if taking else ()
        if not taking or any([output.is_resting() for output in outputs]):
            # Tell the other boards why the run is late.
            record = unpack(value)
            if record:
                record[PROBLEM] = "waiting"
                await self._save(value, record)
            await sleep_ms(POLL_MS if taking else 0)
            return True
        record[RESULT], record[BOARD], record[ASKED] = "running", self.node.id, 0
        run = self._run_type(self.job, record, taking)
        if run.done_s:
            from raft.schedules.replay import replay_of

            run.replay = await replay_of(run)
        if not await self._save(value, record):
            return False
        # The write may have waited for a leader, or the board may have stood still.
        if not self._has_locks(run):
            raise LockLost(taking.loss)
        if self.age_s(record) - run.done_s > self.late_s + START_S:
            run.cut("its start was recorded too late")
        if not run.shortfall:
            self.node.events("run_started", name=self.name, number=run.number, done_s=run.done_s)
        self._run = run
        try:
            result = await run.perform(self._function)
        finally:
            if not self._overrun(run):  # else `_follow` has yet to record that
                self._run = None
        if not run.error:
            self.job.pause_s = 0
        self._has_run = result != "skipped"
        # After a lost lock, the guard may have switched an output off early.
        while self._has_locks(run):
            value, record = await self._load()
            if not self._is_own(record, run):
                break
            if isinstance(run.error, GiveWay):
                from raft.locks.backoff import leave_rest

                if await leave_rest(run, value, record, self._save):
                    break
            await self._record_end(value, record, result, run)
        else:
            raise run.error or LockLost(taking.loss)
        await self._update_history(run)
        if run.error:
            raise run.error

    async def _follow(self) -> None:
        """On all boards, notice each start, and any that is late. Look after this board's run."""
        while True:
            await sleep_ms(POLL_MS)
            value, record = await self._load()
            allowed_s = UNSTARTED_S + self.late_s * (record[PROBLEM] == "waiting")
            self.job.is_late = self.due_for_s(record) > allowed_s and not self.job.paused_s
            run = self._run
            if run and self._is_own(record, run):
                await self._keep_current(value, record, run)
            elif run and self._overrun(run):
                self._run = None
            elif run and record[NUMBER:BOARD] == [run.number, "stopped"]:
                run.stop("it was stopped on request", "stopped")
            elif self._shared:
                await self._shared.keep_record(self, record)

    async def _keep_current(self, value, record: list, run) -> None:
        if reason := self._overrun(run):
            run.shortfall = reason
            await self._record_end(value, record, "cut", run)
        else:
            allowed_s = 2 * self._longest_s + UNPLANNED_S if self._longest_s else FIRST_UNPLANNED_S
            is_next_late = (self._check(record) or 0) < -OVERDUE_MS
            if is_next_late or run.seconds() - run.done_s - run.planned_s > allowed_s:
                record[PROBLEM] = "overdue"
            if run.IS_RESUMABLE:
                await run.book(record)
            if await self._save(value, record):
                run.booked_s = record[DONE_S]
        await self._update_history(run)

    async def _record_end(self, value, record: list, result: str, run=None) -> None:
        record[RESULT] = result
        record[CUT] += result in ("cut", "failed")
        if await self._save(value, record) and run and result == "cut":
            self.node.events("run_cut", name=self.name, number=run.number, reason=run.shortfall)

    def _has_locks(self, run) -> bool:
        return run.taking.left_ms() > 0 and self.job.taking.left_ms() > 0

    def _overrun(self, run) -> str:
        """Why one of the run's locks was abandoned, after which no board may resume it; or ""."""
        for taking in run.taking, self.job.taking:
            if taking.is_abandoned:
                return taking.loss
        return ""

    def _is_own(self, record: list, run) -> bool:
        return record[NUMBER : BOARD + 1] == [run.number, "running", self.node.id]

    def _check(self, record: list):
        """As `plan`, but a bad setting gives None too. Shows the outcome in the status."""
        record[PROBLEM] = reason = ""
        try:
            wait_ms = self.plan(record)
        except Exception as e:
            record[PROBLEM] = "setting"
            wait_ms, reason = None, str(e)[:REASON_CHARACTERS]
            if reason != self.job.reason:
                self.node.events("schedule_stopped", name=self.name, reason=e)
        self.job.reason, self.job.due_s = reason, wait_ms and wait_ms // 1000
        return wait_ms

    def plan(self, record: list):
        """Note in the record when the next run is due, and return the ms until then.

        Returns None if that is unknown. Raises what a bad setting does.
        """
        every_s = interval(self.when() if callable(self.when) else self.when)
        wait_ms = self._started_ms + 1000 * every_s - self.node.events.uptime()
        if record[EVERY_S] != every_s:
            wait_ms = max(0, wait_ms)  # a shorter interval has missed nothing so far
        wait_s = -(-wait_ms // 1000)
        if record[EVERY_S] != every_s or record[WAIT_S] - wait_s >= CHECKPOINT_S:
            record[NEXT], record[WAIT_S], record[EVERY_S] = 0, wait_s, every_s
        return wait_ms if record[NUMBER] else 0

    async def take_due(self, record: list, wait_ms, is_trusted: bool, is_asked: bool) -> bool:
        """Count the missed runs in the record, and return whether one is to start now."""
        if not is_trusted:
            record[NUMBER] = record[NUMBER] or 1
        elif wait_ms is not None and wait_ms <= 0:
            record[MISSED] += -wait_ms // 1000 // record[EVERY_S]
        elif not is_asked:
            return False
        record[WAIT_S] = record[EVERY_S]
        return is_trusted

    def due_for_s(self, record) -> int:
        """For how long the run that the record announces has been due. It needs no settings."""
        passed_s = (self.node.events.uptime() - self._started_ms) // 1000
        return record[EVERY_S] and passed_s - record[EVERY_S]

    def age_s(self, record: list) -> int:
        """The seconds by which `late_s` judges a run: here, those since it was seen to start."""
        return (self.node.events.uptime() - self._started_ms) // 1000


def interval(every_s) -> int:
    if type(every_s) not in (int, float) or not 1 <= every_s <= MAX_EVERY_S:
        raise ValueError("every_s=%.20r: give seconds, up to a year" % (every_s,))
    return int(every_s)
