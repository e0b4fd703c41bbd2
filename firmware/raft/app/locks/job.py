"""A job: work that one board does, under the lock of its name (manual/outputs.md)."""

import asyncio

from raft import requests
from raft.app.locks.hold_format import CHANGE_MS, NO_HOLDS, REST_S, UNSTABLE_MS, hold_key
from raft.app.locks.locking import HELD, LOST, LockLost, Taking
from raft.consensus.rpc import MAX_NUMBER
from raft.interpreter import IS_CLIENT, sleep_ms
from raft.state.counters import holder_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any, Sequence

    from raft.app.locks import JobNode

POLL_MS = 1000
TRY_S = 5  # A board that leaves a run to the others pauses for at least twice as long.
REASON_CHARACTERS = 60  # in the status
UNPROVED = "pin %d has no proof that its load runs"


class GiveWay(Exception):
    """A job raises this, with a reason, to leave its work to the other boards for now."""


async def hold(node, key: bytes, ttl_s: int, function) -> None:
    """Run `function(fencing number)` under the lock, until it returns. Turns go on for ever."""
    job = job_of(node, key)
    job.ttl_s = ttl_s
    while True:
        try:
            async with job.new_taking(ttl_s) as number:
                if not job.schedule:
                    job.begin_work(None)
                try:
                    await function(number)
                finally:
                    job.end_work()
                job.strikes = 0
                if not (job.rotates or job.schedule):
                    job.state = "done"
                    return
        except LockLost:
            job.note_change()
        except GiveWay:
            pass


def job_of(node, key: bytes) -> "Job":
    """The job of that lock. The first call makes it."""
    jobs = node.known_jobs = node.known_jobs or {}
    if key not in jobs:
        jobs[key] = Job(node, key)
        node.beside("job", jobs[key].follow)
    return jobs[key]


class Job:
    """This board's part in a job. It observes each taking of the job's lock (locking.py).

    state: "waiting", "running", "done", "failed" or "declined". reason: why it doesn't run here.
    pause_s: for which the lock must be free before this board takes it again (backoff.py).
    """

    outputs: tuple = ()  # that its lock guards
    guard: "Any" = None  # of those outputs
    task: "Any" = None  # while it works: of a schedule, only during a run
    run: "Any" = None  # or the run.Run that is going on
    taking: "Any" = None  # the latest that has held the lock
    started_ms = on_ms = 0  # the uptime when it got the lock; the time with outputs on since then
    worked_ms = 0  # the uptime when its function last ended
    schedule: "Any" = None  # or the schedule.Schedule of its name
    sharers: tuple = ()  # the schedules that take its lock for each run
    ttl_s = 0  # of its lock, if a board keeps that while all is well
    rotates = False
    holders: tuple = ()  # see turns.py
    benched = strikes = 0  # the turns that it still sits out, and that it got for its last failure
    failed_ms = 0  # the uptime then
    left_run = 0  # the last run that it has left to other boards
    fault = ""  # see board/app/proof.py
    # holds.py writes these: its holds, when each ends here, their value, the longer pause, and when
    # it counts them down next. The last is 0 once this board has taken the lock.
    holds: "Sequence[int]"
    hold_ends: "Sequence[int]"
    holds = hold_ends = NO_HOLDS
    hold_value: "bytes | None" = None
    paused_s = review_at_s = 0
    overrun_pin: "int | None" = None  # whose overruns have stopped it
    # board/app/limited.py reports an overrun as [output]. holds.py appends whether it is the
    # second, and clears this once it is stored.
    overrun: "list | None" = None
    skipped_ms = 0  # that a simulation has jumped over
    _number = _expiry = 0  # the latest fencing number, and when another board's lock would expire
    unstable_until = changed_ms = 0  # the latter is the uptime at the last `note_change`
    took_expired = 0  # 1 from taking a lock that wasn't released until holds.py counts that

    def __init__(self, node: "JobNode", key: bytes) -> None:
        self.node = node
        self.key = key
        self.start_over()

    def start_over(self) -> None:
        """Wait for the lock without a pause."""
        self.state, self.pause_s, self.reason = "waiting", 0, ""

    def explain(self, reason) -> None:
        """Show that text or error in the status. A failed or declined job keeps its reason."""
        if self.state not in ("failed", "declined"):
            self.reason = str(reason)[:REASON_CHARACTERS]

    def note_change(self) -> None:
        """The lock has changed hands, and not by a turn."""
        now = self.changed_ms = self.node.events.uptime()
        self.unstable_until = max(self.unstable_until, now) + CHANGE_MS
        if self.is_unstable(now):
            self.review_at_s = 1  # holds.py limits the count, and stores it.

    def is_unstable(self, now_ms: int) -> bool:
        return self.unstable_until > now_ms + UNSTABLE_MS

    def neighbours(self) -> list:
        """All outputs of its board."""
        jobs = self.node.known_jobs.values()
        return [output for job in jobs for output in job.outputs]

    def owned(self) -> list:
        """The outputs that it has switched on, whichever lock guards them."""
        return [output for output in self.neighbours() if self in output.owners]

    def begin_work(self, run) -> None:
        self.run, self.task = run, asyncio.current_task()

    def end_work(self) -> None:
        """Switch its outputs off, except those that another job wants too."""
        self.run = self.task = None
        self.worked_ms = self.node.events.uptime()
        for output in self.owned():
            owners = output.owners  # The guard's timer may replace this list at any moment.
            if self in owners:
                owners.remove(self)
            if not output.owners:
                output.rest()

    def new_taking(self, ttl_s: int) -> Taking:
        """Raises ValueError for a bad ttl_s."""
        if self.guard:
            return self.guard.guarded_taking(self, ttl_s)
        return Taking(self.node, self.key, ttl_s, self)

    # The store

    async def follow(self) -> None:
        """The job's own task, on every board. A schedule's steps take its place."""
        while not self.schedule:
            await self.read_holds(0)
            if self.paused_s and self.taking:
                self.taking.lose("its job was paused")
                self.unstable_until = 0
            await sleep_ms(POLL_MS)

    def has_settings(self) -> bool:
        """Whether its copy of the store is complete, and has been current since its start."""
        if IS_CLIENT:
            return not self.node.cache or self.node.cache.is_current
        return self.node.compaction.restored and self.node.stale_ms() < MAX_NUMBER

    async def stored(self, key: bytes, needs_settings: bool):
        """That key's value. If it needs the settings too, a client board may raise ClusterError."""
        if IS_CLIENT:
            return await self.node.read_when_current(key, lambda reply: not needs_settings)
        while not self.has_settings():
            await sleep_ms(POLL_MS)
        return requests.own_value(self.node, key)

    async def swap(self, key: bytes, old, new: bytes) -> bool:
        """Compare-and-set. Raises ClusterError."""
        return await self.node.lock_session().command(requests.cas(key, old, new)) == b"\1"

    async def try_put(self, key: bytes, value: bytes) -> bool:
        try:
            await self.node.lock_session().command(requests.put(key, value))
        except requests.ClusterError:
            return False
        return True

    def clock_ms(self) -> int:
        """The steady time by which intervals and holds are counted."""
        return self.node.events.uptime() + self.skipped_ms

    async def read_holds(self, paused_s: int, needs_settings: bool = False) -> None:
        """paused_s: by its schedule's record."""
        value = await self.stored(hold_key(self.key), needs_settings)
        if value != self.hold_value or self.overrun or self.clock_ms() // 1000 >= self.review_at_s:
            from raft.app.locks.holds import review

            await review(self, value, paused_s)

    def clear_hold(self, field: int):
        from raft.app.locks.holds import clear

        return clear(self, field)

    # What its schedule calls

    def wanted(self) -> int:
        """The board that a request for a run names, or 0."""
        record = self.schedule and self.schedule.record
        return record.wanted if record and record.is_requested else 0

    def is_asked(self) -> bool:
        """Whether a run is requested that this board may take."""
        is_requested = self.schedule and self.schedule.record.is_requested
        return is_requested and self.wanted() in (0, self.node.id)

    def forget_pause(self) -> None:
        self.pause_s = 0

    def bench(self, turns: int) -> None:
        self.benched = turns

    def leave_run(self, number: int) -> bool:
        """Whether this board leaves that run to the others, which it does once."""
        is_first, self.left_run = self.left_run != number, number
        self.pause_s = max(self.pause_s, TRY_S)
        return is_first

    # What a taking calls

    async def is_held_back(self, is_granted: bool = True) -> int:
        """Rules 6 and 11. A paused schedule keeps a holder, which records the runs it skips."""
        if is_granted and self._expiry:  # Count it now, because the load may reset this board too.
            self.took_expired = self.review_at_s = 1
        await self.read_holds(0, True)
        if self.overrun:  # It isn't stored yet, and may stop the job.
            return True
        return self.holds[REST_S] and not self.is_asked() or self.paused_s and not self.schedule

    def was_taken(self) -> bool:
        """The first holder stores the holds, but a shared lock has them before its first run."""
        has_run = not self.sharers or any([one.record.number for one in self.sharers])
        return bool(self.taking or self.hold_value and has_run)

    async def wait_turn(self, taking: Taking) -> None:
        if self.pause_s:
            from raft.app.locks.backoff import pause

            await pause(self, taking)
        if await self.is_held_back(False):
            from raft.app.locks.backoff import await_release

            await await_release(self)
        if self.rotates or self.wanted() or self.fault or self.benched:
            from raft.app.locks.turns import wait

            await wait(self, taking)

    def note_holder(self, value) -> None:
        number, board, expiry = holder_in(value)
        if board and number != self._number:
            # A turn ends with a release. After a board has died, its lock expires instead.
            has_expired = 0 < self._expiry <= expiry - self.ttl_s
            if self._number and self.ttl_s and (has_expired or not (self.rotates or self.wanted())):
                self.note_change()
            self._note_taking(number, board)
        self._expiry = expiry if board else 0

    def _note_taking(self, number: int, board: int) -> None:
        self._number, self._expiry = number, 0
        if self.rotates or self.benched:
            from raft.app.locks.turns import note_holder

            note_holder(self, board)

    def note_obstacle(self, error) -> None:
        if self.state == "waiting":
            self.explain(error)

    def note_start(self, taking: Taking) -> None:
        self.state, self.taking, self.review_at_s = "running", taking, 0
        self._note_taking(taking.number, self.node.id)
        self.started_ms, self.on_ms = self.node.events.uptime(), 0

    def note_end(self, taking: Taking, state: int, error) -> None:
        if taking.has_failed or state == HELD and isinstance(error, Exception):
            from raft.app.locks.backoff import note_failure

            note_failure(self, taking, error, isinstance(error, GiveWay))
        elif self.state != "done" or state == LOST:
            self.start_over()
