"""A job that runs at intervals, at most once each time in the whole cluster (SCHEDULES.md).

The board that holds the job's lock decides when a run is due. It starts the run only after it has
changed the schedule's record (ledger.py) by compare-and-set. So a record that says "running" when a
board takes the lock belongs to a run that was cut.

An interval needs no common clock. Each board counts from when it first saw the last start, which
is never too early. The holder logs the remaining time each minute, for boards that restart.
"""

import asyncio

from raft import requests
from raft.interpreter import IS_CLIENT, sleep_ms, ticks_diff, ticks_ms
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
from raft.lock import REASON_CHARACTERS, GiveWay, LockLost, hold, job_of, takings
from raft.requests import ClusterError

MAY_RESUME = True  # the linker knows whether the app names `resume`
MAY_LIMIT = True  # and `min_off_s`
POLL_MS = 1000
CHECKPOINT_S = 60
OVERDUE_MS = 60000
BOOKINGS = 5  # in `ttl_s`
MAX_EVERY_S = 366 * 24 * 3600
FOREIGN = 1  # no cluster has this epoch


class Run:
    """What a scheduled function gets.

    number: counts the schedule's runs. done_s: the time that a resumed run skips, otherwise 0.
    """

    def __init__(self, number: int, done_s: int, taking) -> None:
        self.number = number
        self.done_s = done_s
        if MAY_RESUME:
            self._taking = taking
            self.slept_ms = self.booked_s = 0

    async def sleep(self, seconds) -> None:
        """Wait for that long, less what an earlier board has done of it. Raises TypeError."""
        if not isinstance(seconds, (int, float)):  # "5" * 1000 would be a number of 1,000 digits
            raise TypeError("run.sleep() takes a number, not %.20r" % (seconds,))
        left_ms, before = int(seconds * 1000), ticks_ms()
        if MAY_RESUME:
            end_ms = self.slept_ms + max(0, left_ms)
            left_ms = max(0, min(left_ms, end_ms - 1000 * self.done_s))
            if left_ms:
                self._taking.end_replay()
        while left_ms > 0:
            pause_ms = min(left_ms, POLL_MS)
            if MAY_RESUME:
                self.slept_ms = end_ms - left_ms
                if self.booked_s:
                    pause_ms = min(pause_ms, 1000 * self.booked_s - self.slept_ms)
                if pause_ms <= 0:
                    raise LockLost("the run's progress can't be recorded")
            await sleep_ms(pause_ms)
            now = ticks_ms()
            left_ms, before = left_ms - ticks_diff(now, before), now
        if MAY_RESUME:
            self.slept_ms = end_ms
            if end_ms <= 1000 * self.done_s:
                await sleep_ms(0)  # a replay of many steps must not block the node


class Schedule:
    """See `Node.schedule`. when: the interval. daily.py overrides the last three methods."""

    def __init__(self, node, name: str, when, resume: bool, late_s: int, ttl_s: int) -> None:
        self.node = node
        self.name = name
        self.when = when
        self.late_s = late_s
        self._ttl_s = ttl_s
        self._lock = name.encode()
        self._job = job_of(node, self._lock)
        self._run: Run | None = None
        self._seen = None
        self._started_ms = 0
        if MAY_RESUME:
            self._resumes = resume

    def __call__(self, function):
        """Decorate the coroutine function."""
        self._function = function
        self.node.beside(self.name, hold, self.node, self._lock, self._ttl_s, self._lead)
        self.node.beside("schedule", self._follow)
        return function

    async def _lead(self, number: int) -> None:
        """Start the runs that are due, for as long as this board holds the lock."""
        for taking in takings:
            if taking.holder is asyncio.current_task():
                break
        # The first step drops a pending request for a run, because it may be days old.
        epoch, takes_requests = b"", False
        while True:
            if IS_CLIENT:
                epoch = epoch if any(epoch) else await self.node.ask_epoch()
            else:
                epoch = self.node.epoch
            await self._step(taking, int.from_bytes(epoch, "little"), takes_requests)
            takes_requests = True

    async def _step(self, taking, epoch: int, takes_requests: bool) -> None:
        value, record = await self._load()
        record[ASKED] *= takes_requests
        wait_ms = self._check(record)
        # `raftctl recover` may have lost the start of a run, so then none is made up.
        is_trusted = record[EPOCH] in (0, epoch)
        if wait_ms is not None:
            record[EPOCH] = epoch
        if record[RESULT] == "running":
            if MAY_RESUME:
                if self._resumes and is_trusted:
                    if record[PROBLEM] == "time":
                        await self._save(value, record)
                        return await sleep_ms(POLL_MS)
                    if (wait_ms or 0) > 0 and self.age_s(record) - record[DONE_S] <= self.late_s:
                        return await self._perform(taking, value, record)
            record[RESULT] = "cut"
            record[CUT] += 1
        if await self.take_due(record, wait_ms, is_trusted):
            record[NUMBER] += 1
            record[DONE_S] = 0
            return await self._perform(taking, value, record)
        record[ASKED] = 0
        await self._save(value, record)
        await sleep_ms(wait_ms if wait_ms and 0 < wait_ms < POLL_MS else POLL_MS)

    async def _perform(self, taking, value, record: list) -> None:
        if MAY_LIMIT:
            if taking.has_resting_output():  # the run would count as done, and switch nothing on
                return await sleep_ms(POLL_MS)
        run = Run(record[NUMBER], record[DONE_S], taking)
        record[RESULT], record[BOARD], record[ASKED] = "running", self.node.id, 0
        if MAY_RESUME:
            if self._resumes:
                record[DONE_S] = run.booked_s = run.done_s + self._ttl_s
        if not await self._save(value, record):
            return
        self.node.events("run_started", name=self.name, number=run.number, done_s=run.done_s)
        self._run, result, error = run, "done", None
        try:
            if MAY_RESUME:
                taking.replayed = {} if run.done_s else None
            await self._function(run)
            self._job[1] = 0  # its pause after failures
        except Exception as e:
            if isinstance(e, LockLost):
                raise
            if MAY_RESUME:
                if self._resumes and isinstance(e, GiveWay):
                    raise
            result, error = "failed", e
        finally:
            self._run = None
            taking.rest_outputs()
        if MAY_RESUME:
            if taking.replayed is not None and not error:
                result = "cut"  # all of it was skipped, so its end may never have run
            taking.replayed = None
        # After a lost lock, the guard may have switched an output off early.
        while taking.left_ms() > 0:
            value, record = await self._load()
            if not self._is_own(record, run):
                break
            record[RESULT] = result
            record[CUT] += result != "done"
            await self._save(value, record)
        else:
            raise error or LockLost(taking.loss)
        if error:
            raise error

    async def _follow(self) -> None:
        """On all boards, notice each start. During a run, keep its record current."""
        while True:
            await sleep_ms(POLL_MS)
            value, record = await self._load()
            run = self._run
            if run and self._is_own(record, run):
                if (self._check(record) or 0) < -OVERDUE_MS:
                    record[PROBLEM] = "overdue"
                if MAY_RESUME:
                    wanted_s = run.slept_ms // 1000 + self._ttl_s
                    if self._resumes and wanted_s - record[DONE_S] >= self._ttl_s // BOOKINGS:
                        record[DONE_S] = wanted_s
                if await self._save(value, record):
                    if MAY_RESUME:
                        run.booked_s = record[DONE_S]

    def _is_own(self, record: list, run: Run) -> bool:
        return record[NUMBER : BOARD + 1] == [run.number, "running", self.node.id]

    def _check(self, record: list):
        """As `plan`, but a bad setting gives None too. Shows the outcome in the status."""
        record[PROBLEM] = reason = ""
        try:
            wait_ms = self.plan(record)
        except Exception as e:
            record[PROBLEM] = "setting"
            wait_ms, reason = None, str(e)[:REASON_CHARACTERS]
            if reason != self._job[2]:
                self.node.events("schedule_stopped", name=self.name, reason=e)
        self._job[2:] = reason, wait_ms and wait_ms // 1000
        return wait_ms

    async def _load(self) -> tuple:
        """Return (value, record), once the local copy of the settings is complete."""
        node = self.node
        if IS_CLIENT:
            value = await node.read_when_current(PREFIX + self._lock)
        else:
            while not node.compaction.restored:
                await sleep_ms(POLL_MS)
            value = requests.own_value(node, PREFIX + self._lock)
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
        return value, record

    async def _save(self, value, record: list) -> bool:
        """Store the record in place of `value`. Returns False if another write came first."""
        new, events = pack(record), self.node.events
        while new != value:
            try:
                command = requests.cas(PREFIX + self._lock, value, new)
                result = await self.node.lock_session().command(command)
            except ClusterError as e:
                self._job[2] = str(e)[:REASON_CHARACTERS]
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
        """The seconds by which `late_s` judges a cut run: here, those since its start."""
        return (self.node.events.uptime() - self._started_ms) // 1000


def interval(every_s) -> int:
    if type(every_s) not in (int, float) or not 1 <= every_s <= MAX_EVERY_S:
        raise ValueError("every_s=%.20r: give seconds, up to a year" % (every_s,))
    return int(every_s)
