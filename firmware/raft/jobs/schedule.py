"""A job that runs at intervals, at most once each time in the whole cluster (SCHEDULES.md).

The board that holds the job's lock decides when a run is due. It starts the run only after it has
changed the schedule's record (ledger.py) by compare-and-set. So a record that says "running" when a
board takes the lock belongs to a run that was cut.

An interval needs no common clock. Each board counts from when it first saw the last start, which
is never too early. The holder logs the remaining time each minute, for boards that restart.

Schedules that share outputs take the lock of those for each run, before they decide to start it.
"""

from raft import requests
from raft.interpreter import IS_CLIENT, sleep_ms
from raft.jobs.job import REASON_CHARACTERS, hold
from raft.jobs.ledger import (
    ASKED,
    BLANK,
    BOARD,
    CUT,
    DONE_S,
    EPOCH,
    EVERY_S,
    MISSED,
    NEXT,
    NUMBER,
    PREFIX,
    PROBLEM,
    RESULT,
    WAIT_S,
    pack,
    unpack,
)
from raft.jobs.locking import LockLost
from raft.requests import ClusterError

POLL_MS = 1000
CHECKPOINT_S = 60
START_S = 7  # beside `late_s`, within which the record of a start is in time
OVERDUE_MS = 60000
MAX_EVERY_S = 366 * 24 * 3600
FOREIGN = 1  # no cluster has this epoch


class Schedule:
    """See `Node.schedule`. daily.py overrides the last four methods.

    job: the job.Job that has its name. shared: that of its `lock=`, or None. when: the interval.
    run_type: run.Run, or a subclass.
    """

    def __init__(self, job, shared, when, run_type, late_s: int, ttl_s: int) -> None:
        self.job = job
        self._shared = shared
        self.node = job.node
        self.name = job.key.decode()
        self.when = when
        self.late_s = late_s
        self._ttl_s = ttl_s
        self._run_type = run_type
        self._run = None
        self._seen = None
        self._started_ms = 0

    def __call__(self, function):
        """Decorate the coroutine function."""
        self._function = function
        self.node.beside(self.name, hold, self.node, self.job.key, self._ttl_s, self._lead)
        self.node.beside("schedule", self._follow)
        return function

    async def _lead(self, number: int) -> None:
        """Start the runs that are due, for as long as this board holds the lock."""
        # The first step drops a pending request for a run, because it may be days old.
        epoch, takes_requests = b"", False
        while True:
            if IS_CLIENT:
                epoch = epoch if any(epoch) else await self.node.ask_epoch()
            else:
                epoch = self.node.epoch
            number = int.from_bytes(epoch, "little")
            taking = None if self._shared else self.job.taking
            is_waiting = await self._step(number, takes_requests, taking)
            takes_requests = True
            if is_waiting and self._shared:
                taking = self._shared.new_taking(self._ttl_s)
                async with taking:
                    while await self._step(number, True, taking):
                        pass

    async def _step(self, epoch: int, takes_requests: bool, taking):
        """Returns True if a run waits for its outputs. taking: of their lock, if that is held."""
        value, record = await self._load()
        record[ASKED] *= takes_requests
        wait_ms = self._check(record)
        # `raftctl recover` may have lost the start of a run, so then none is made up.
        is_trusted = record[EPOCH] in (0, epoch)
        if wait_ms is not None:
            record[EPOCH] = epoch
        if record[RESULT] == "running":
            has_overrun = self._run and self._is_own(record, self._run)
            if is_trusted and self._run_type.IS_RESUMABLE and not has_overrun:
                if record[PROBLEM] == "time":
                    await self._save(value, record)
                    return await sleep_ms(POLL_MS)
                if (wait_ms or 0) > 0 and self.age_s(record) - record[DONE_S] <= self.late_s:
                    return await self._perform(value, record, taking)
            record[RESULT] = "cut"
            record[CUT] += 1
        if await self.take_due(record, wait_ms, is_trusted):
            record[NUMBER] += 1
            record[DONE_S] = 0
            return await self._perform(value, record, taking)
        record[ASKED] = 0
        await self._save(value, record)
        await sleep_ms(wait_ms if wait_ms and 0 < wait_ms < POLL_MS else POLL_MS)

    async def _perform(self, value, record: list, taking):
        if not taking:
            return True
        for output in self.job.outputs + taking.observer.outputs:
            if output.is_resting():  # the run would switch nothing on
                await sleep_ms(POLL_MS)
                return True
        record[RESULT], record[BOARD], record[ASKED] = "running", self.node.id, 0
        run = self._run_type(self.job, record, taking)
        if run.done_s:
            await run.find_place()
        if not await self._save(value, record):
            return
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
        # After a lost lock, the guard may have switched an output off early.
        while self._has_locks(run):
            value, record = await self._load()
            if not self._is_own(record, run):
                break
            await self._record_end(value, record, result, run.shortfall)
        else:
            raise run.error or LockLost(taking.loss)
        if run.error:
            raise run.error

    async def _follow(self) -> None:
        """On all boards, notice each start. During a run, keep its record current."""
        while True:
            await sleep_ms(POLL_MS)
            value, record = await self._load()
            run = self._run
            if run and self._is_own(record, run):
                if (self._check(record) or 0) < -OVERDUE_MS:
                    record[PROBLEM] = "overdue"
                if reason := self._overrun(run):
                    await self._record_end(value, record, "cut", reason)
                    continue
                if run.IS_RESUMABLE:
                    await run.book(record)
                if await self._save(value, record):
                    run.booked_s = record[DONE_S]

    async def _record_end(self, value, record: list, result: str, reason: str) -> None:
        record[RESULT] = result
        record[CUT] += result != "done"
        if await self._save(value, record) and result == "cut":
            self.node.events("run_cut", name=self.name, number=record[NUMBER], reason=reason)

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

    async def _load(self) -> tuple:
        """Return (value, record), once the local copy of the settings is complete."""
        node = self.node
        if IS_CLIENT:
            value = await node.read_when_current(PREFIX + self.job.key)
        else:
            while not node.compaction.restored:
                await sleep_ms(POLL_MS)
            value = requests.own_value(node, PREFIX + self.job.key)
        record = unpack(value)
        if not record:
            record = list(BLANK)
            record[EPOCH] = FOREIGN * (value is not None)
        started_ms = node.events.uptime() - 1000 * (record[EVERY_S] - record[WAIT_S])
        # A cluster's first run may start before the cluster has its epoch.
        is_same_run = self._seen in ([0, record[NUMBER]], record[EPOCH : NUMBER + 1])
        if not is_same_run or started_ms < self._started_ms:
            self._started_ms = started_ms
        self._seen = record[EPOCH : NUMBER + 1]
        self.note(record)
        return value, record

    async def _save(self, value, record: list) -> bool:
        """Store the record in place of `value`. Returns False if another write came first."""
        new, events = pack(record), self.node.events
        while new != value:
            try:
                command = requests.cas(PREFIX + self.job.key, value, new)
                result = await self.node.lock_session().command(command)
            except ClusterError as e:
                self.job.explain(e)
                await sleep_ms(POLL_MS // 5)
                continue
            # An attempt with an unknown outcome may have done it.
            if (await self._load())[0] != new and result != b"\1":
                return False
            old = unpack(value) or BLANK
            if old[RESULT] == "running" and old[NUMBER:BOARD] != record[NUMBER:BOARD]:
                ended = record[RESULT] if record[RESULT] in ("done", "failed") else "cut"
                events("run_ended", name=self.name, number=old[NUMBER], result=ended)
            if record[MISSED] > old[MISSED]:
                events("run_missed", name=self.name, count=record[MISSED] - old[MISSED])
            break
        return True

    def note(self, record: list) -> None:
        """Called on each board with each record that it reads."""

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

    async def take_due(self, record: list, wait_ms, is_trusted: bool) -> bool:
        """Count the missed runs in the record, and return whether one is to start now."""
        if not is_trusted:
            record[NUMBER] = record[NUMBER] or 1
        elif wait_ms is not None and wait_ms <= 0:
            record[MISSED] += -wait_ms // 1000 // record[EVERY_S]
        elif not record[ASKED]:
            return False
        record[WAIT_S] = record[EVERY_S]
        return is_trusted

    def age_s(self, record: list) -> int:
        """The seconds by which `late_s` judges a run: here, those since it was seen to start."""
        return (self.node.events.uptime() - self._started_ms) // 1000


def interval(every_s) -> int:
    if type(every_s) not in (int, float) or not 1 <= every_s <= MAX_EVERY_S:
        raise ValueError("every_s=%.20r: give seconds, up to a year" % (every_s,))
    return int(every_s)
