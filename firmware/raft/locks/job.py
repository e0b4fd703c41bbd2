"""A job: work that one board of the cluster does, under the lock of its name (manual/locks.md)."""

import asyncio

from raft.locks.locking import HELD, LOST, LockLost, Taking

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

REASON_CHARACTERS = 60  # in the status
# Each change of holders counts for two minutes, and all of them for at most thirteen.
CHANGE_MS, MAX_UNSTABLE_MS = 120000, 780000


class GiveWay(Exception):
    """A job raises this, with a reason, to leave its work to the other boards for now."""


async def hold(node, key: bytes, ttl_s: int, function) -> None:
    """Run `function(fencing number)` under the lock, until it returns. Turns go on for ever."""
    job = job_of(node, key)
    job.ttl_s = ttl_s
    while True:
        try:
            async with job.new_taking(ttl_s) as number:
                job.task = None if job.is_scheduled else asyncio.current_task()
                try:
                    await function(number)
                finally:
                    job.end_work()
                job.strikes = 0
                if not (job.rotates or job.is_scheduled):
                    job.state = "done"
                    return
        except LockLost as e:
            job.note_change()
            node.events("lock_lost", name=key.decode(), error=e)
        except GiveWay:
            pass


def job_of(node, key: bytes) -> "Job":
    """The job of that lock. The first call makes it."""
    jobs = node.known_jobs = node.known_jobs or {}
    if key not in jobs:
        jobs[key] = Job(node, key)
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
    is_scheduled = False
    ttl_s = 0  # of its lock, if a board keeps that while all is well
    rotates = False
    holders: tuple = ()  # see turns.py
    benched = strikes = 0  # the turns that it still sits out, and that it got for its last failure
    failed_ms = 0  # the uptime then
    left_run = unplanned_run = 0  # the last runs that it has left to other boards (backoff.py)
    fault = ""  # see board/app/proof.py
    # By its schedule's record: the board that a request names, the pause that is left, whether no
    # run is going on, and whether one should have started
    wanted = paused_s = 0
    is_idle = is_late = False
    is_asked = False  # whether a run is requested that this board may take
    _number = _expiry = 0  # the latest fencing number, and when another board's lock would expire
    unstable_until = 0
    is_shared = False  # whether schedules take its lock for each run
    due_s: "int | None" = None  # until the next run, as its schedule has last planned it here

    def __init__(self, node, key: bytes) -> None:
        self.node = node
        self.key = key
        self.start_over()

    def start_over(self) -> None:
        """Wait for the lock without a pause."""
        self.state, self.pause_s, self.reason = "waiting", 0, ""

    def explain(self, reason) -> None:
        """Show that text or error in the status."""
        self.reason = str(reason)[:REASON_CHARACTERS]

    def note_change(self) -> None:
        """The lock has changed hands, and not by a turn."""
        now = self.node.events.uptime()
        until = max(self.unstable_until, now) + CHANGE_MS
        self.unstable_until = min(until, now + MAX_UNSTABLE_MS)

    def owned(self) -> list:
        """The outputs that it has switched on, whichever lock guards them."""
        jobs = self.node.known_jobs.values()
        return [output for job in jobs for output in job.outputs if self in output.owners]

    def end_work(self) -> None:
        """Switch its outputs off, except those that another job wants too."""
        self.run = self.task = None
        self.worked_ms = self.node.events.uptime()
        for output in self.owned():
            output.owners.remove(self)
            if not output.owners:
                output.rest()

    def new_taking(self, ttl_s: int) -> Taking:
        """Raises ValueError for a bad ttl_s."""
        if self.guard:
            return self.guard.guarded_taking(self, ttl_s)
        return Taking(self.node, self.key, ttl_s, self)

    # What a taking calls

    async def wait_turn(self, taking: Taking) -> None:
        if self.pause_s:
            from raft.locks.backoff import pause

            await pause(self, taking)
        if self.rotates or self.wanted or self.fault or self.benched:
            from raft.locks.turns import wait

            await wait(self, taking)

    def note_holder(self, value) -> None:
        words = (value or b"").replace(b"-", b" ").split()
        expiry = len(words) == 4 and b"".join(words).isdigit() and int(words[3])
        if expiry and int(words[0]) != self._number:
            # A turn ends with a release. After a board has died, its lock expires instead.
            has_expired = 0 < self._expiry <= expiry - self.ttl_s
            if self._number and self.ttl_s and (has_expired or not (self.rotates or self.wanted)):
                self.note_change()
            elif not self._number and int(words[1]) == self.node.id:
                self.unstable_until = 2 * CHANGE_MS  # it has died as the holder, and lost its count
            self._note_taking(int(words[0]), int(words[1]))
        self._expiry = expiry

    def _note_taking(self, number: int, board: int) -> None:
        self._number, self._expiry = number, 0
        if self.rotates or self.benched:
            from raft.locks.turns import note_holder

            note_holder(self, board)

    def note_obstacle(self, error) -> None:
        if self.state == "waiting":
            self.explain(error)

    def note_start(self, taking: Taking) -> None:
        self.state, self.taking = "running", taking
        self._note_taking(taking.number, self.node.id)
        self.started_ms, self.on_ms = self.node.events.uptime(), 0

    def note_end(self, taking: Taking, state: int, error) -> None:
        if taking.has_failed or state == HELD and isinstance(error, Exception):
            from raft.locks.backoff import note_failure

            note_failure(self, taking, error, isinstance(error, GiveWay))
        elif self.state != "done" or state == LOST:
            self.start_over()
