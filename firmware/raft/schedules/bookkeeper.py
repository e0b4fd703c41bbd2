"""Reads and writes a schedule's record (ledger.py) and its history (history.py), on one board."""

import asyncio

from raft import requests
from raft.interpreter import IS_CLIENT, sleep_ms
from raft.locks.job import GiveWay
from raft.requests import ClusterError
from raft.schedules.ledger import (
    ASKED,
    BLANK,
    BOARD,
    EPOCH,
    EVERY_S,
    MISSED,
    NUMBER,
    PREFIX,
    RESULT,
    WAIT_S,
    pack,
    unpack,
)

POLL_MS = 1000
# To spare the flash, the history gets a write in HISTORY_MS on average, after a burst of thirty.
# Only the first ten of a burst may be for a run that hasn't ended.
HISTORY_MS, BURST_MS, START_BURST_MS = 30000, 900000, 300000
FOREIGN = 1  # no cluster has this epoch


class Bookkeeper:
    """The base of schedule.Schedule. job: the job.Job that has the schedule's name.

    Its times are uptimes. _started_ms: of the last run, at the latest. _asked: the record's ASKED,
    and since when it is that.
    """

    _seen = _noted = None
    _stored: tuple = BLANK
    _started_ms = _history_ms = 0
    _asked = None, 0
    _is_request_new = False  # whether this board has seen it appear
    _longest_s = 0  # of the runs in the history that were done

    def __init__(self, job) -> None:
        self.job = job
        self.node = job.node
        self.name = job.key.decode()

    def note(self, record: list) -> None:
        """Called on each board with each record that it reads."""

    async def _load(self) -> tuple:
        """Return (value, record), once the local copy of the settings is complete."""
        node, job = self.node, self.job
        if IS_CLIENT:
            value = await self._read_as_client()
        else:
            while not node.compaction.restored:
                await sleep_ms(POLL_MS)
            value = requests.own_value(node, PREFIX + job.key)
        record, now_ms = unpack(value), node.events.uptime()
        if not record:
            record = list(BLANK)
            record[EPOCH] = FOREIGN * (value is not None)
        started_ms = now_ms - 1000 * (record[EVERY_S] - record[WAIT_S])
        # A cluster's first run may start before the cluster has its epoch.
        is_same_run = self._seen in ([0, record[NUMBER]], record[EPOCH : NUMBER + 1])
        if not is_same_run or started_ms < self._started_ms:
            self._started_ms = started_ms
        self._seen, self._stored = record[EPOCH : NUMBER + 1], tuple(record)
        if record[ASKED] != self._asked[0]:
            self._is_request_new = self._asked[0] is not None
            self._asked = record[ASKED], now_ms
        job.wanted, job.paused_s = max(0, record[ASKED] - 1), max(0, -record[ASKED])
        job.is_idle, job.is_asked = record[RESULT] != "running", record[ASKED] in (1, 1 + node.id)
        self.note(record)
        return value, record

    async def _read_as_client(self):
        """A holder that can't know its settings leaves the lock to another board."""
        while True:
            try:
                return await self.node.read_when_current(PREFIX + self.job.key, self._is_stop)
            except ClusterError as e:
                self.job.explain(e)
                if self.job.taking and self.job.taking.holder is asyncio.current_task():
                    raise GiveWay(str(e))

    def _is_stop(self, reply: bytes):
        """Asked for each reply, because a run may start while a read waits for the cache."""
        return self.job.run and b"stopped" in reply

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
            if old[RESULT] == "running" != record[RESULT]:
                events("run_ended", name=self.name, number=old[NUMBER], result=record[RESULT])
            if record[MISSED] > old[MISSED]:
                events("run_missed", name=self.name, count=record[MISSED] - old[MISSED])
            break
        return True

    async def _update_history(self, run=None) -> None:
        """Up to the record that was read last. Only the holder of the lock calls this."""
        record, now_ms = self._stored, self.node.events.uptime()
        state = record[NUMBER : BOARD + 1], record[MISSED]
        run = run if run and run.number == record[NUMBER] else None
        is_start = record[RESULT] == "running"
        if state == self._noted and (is_start or not run):
            return
        if self._history_ms - now_ms < (START_BURST_MS if is_start else BURST_MS):
            self._history_ms = max(self._history_ms, now_ms) + HISTORY_MS
            try:
                from raft.schedules.recorder import update

                self._longest_s = await update(self.job, record, run)
            except (ClusterError, MemoryError):
                pass  # as in a full store: the schedule goes on without a history
        self._noted = state
