"""Holds back a job that has failed on this board.

Such a board takes the lock only after it has been free for a pause. So a healthy board always comes
first, and when the job fails on all boards, nobody runs it for the shortest of their pauses. That
needs no replicated state, and so works in a full store.

Each other board restarts the pause only once, unless it keeps the lock for long. Otherwise one
that gives way every minute would hold back for ever all that have a longer pause. Even then the
lock has to be free for the pause or for REST_S, so the load rests before each further try.

Each further failure doubles the pause. With `rotate=True` the board also sits out two turns, and
twice as many after each further failure. It forgets its failures once the job has worked for WELL_S
on any board.
"""

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.loader import keep
from raft.state.counters import holder_in

FIRST_S = 60  # at most; the first pause is twice as long as the job has run
MAX_S = 600
MAX_DECLINED_S = 60
REST_S = 50  # less than MAX_DECLINED_S, so that it fits between the tries of a board that gives way
# A failure starts a new series after a run of WELL_S, or of RESTED_S with all outputs off.
WELL_S, RESTED_S = 3600, 300
MAX_BENCHED = 64  # turns of other boards
POLL_MS = 500


def note_failure(job, taking, error, has_declined: bool) -> None:
    """Give the job (job.Job) its next pause. taking: of its lock, which is being left."""
    events = job.node.events
    ran_s = (events.uptime() - job.started_ms) // 1000
    pause_s = max(1, 2 * job.pause_s, min(2 * ran_s, FIRST_S))
    if not taking.has_failed and (ran_s >= WELL_S or ran_s - job.on_ms // 1000 >= RESTED_S):
        pause_s = 1
    if taking.is_excused:
        job.start_over()  # A former holder has used up a part of `max_on_s`, which is no failure.
    else:
        job.explain(taking.loss if taking.has_failed else error if has_declined else repr(error))
        _begin_pause(job, pause_s, has_declined)
        events("gave_way", name=job.key.decode(), reason=job.reason, retry_s=job.pause_s)
    # After `max_on_s` all boards rest. For a run on a shared lock, that rest is its schedule's.
    if taking.is_abandoned and taking not in [one.shared.taking for one in job.sharers]:
        from raft.app.locks.holds import rest_after_overrun

        job.node.beside("job", rest_after_overrun, job, min(pause_s, MAX_S), taking.ttl_s)


def _begin_pause(job, pause_s: int, has_declined: bool) -> None:
    job.failed_ms = job.node.events.uptime()
    if job.rotates:  # or a board that always fails would lose every third run
        job.benched = job.strikes = min(2 * job.strikes or 2, MAX_BENCHED)
    job.state = "declined" if has_declined else "failed"
    job.pause_s = min(pause_s, MAX_DECLINED_S if has_declined else MAX_S)


async def await_release(job) -> None:
    """Wait until the job's holds allow it to run. A board that hasn't failed then comes first."""
    while await job.is_held_back(False):
        keep(__name__)
        await sleep_ms(POLL_MS)
    await sleep_ms(3 * POLL_MS if job.pause_s else 0)
    _leave_heap(job)


async def pause(job, taking) -> None:
    """Wait until the lock has been free for the pause, or one holder has kept it for WELL_S."""
    watch = _Watch()
    while job.pause_s and not job.is_asked():
        keep(__name__)  # so that all jobs share one copy of this code
        holder, now = holder_in(await taking.look()), ticks_ms()
        watch.note(holder, now)
        # Boards that take turns never leave the lock free. The failed one sits out instead.
        if job.rotates and job.node.events.uptime() - job.failed_ms >= 1000 * job.pause_s:
            break
        # A lock that has an owner is free once it wasn't renewed for its time.
        if watch.has_rested(now, job.pause_s, taking.ttl_s * (holder[2] > 0)):
            break
        if ticks_diff(now, watch.taken_at) >= 1000 * WELL_S:
            job.start_over()
        await sleep_ms(POLL_MS)
    _leave_heap(job)


def _leave_heap(job) -> None:
    """The job's start needs the room that this code takes, unless another job has a pause too."""
    jobs = job.node.known_jobs or {}
    keep(__name__, any([one.pause_s for one in jobs.values() if one is not job]))


class _Watch:
    """Follows a lock's value: its fencing number, and its owner and end while it is held."""

    def __init__(self) -> None:
        self._holder: tuple = (None,)
        self.changed_at = self.taken_at = self.restarted_at = ticks_ms()
        self._boards: list = []  # that have restarted the pause
        self._restarts = False  # whether the present holder does

    def has_rested(self, now, pause_s: int, expiry_s: int) -> bool:
        waited_s = ticks_diff(now, self.restarted_at) // 1000 - expiry_s
        # Healthy boards that take the lock often would otherwise shut this one out for good.
        rest_s = min(pause_s, REST_S) if waited_s < pause_s + MAX_S else 0
        free_s = ticks_diff(now, self.changed_at) // 1000 - expiry_s
        return waited_s >= pause_s and free_s >= rest_s

    def note(self, holder: tuple, now) -> None:
        if holder[0] != self._holder[0]:
            self.taken_at = now
            # A holder that was gone before the next poll can't have run the load for long.
            board = holder[1]
            self._restarts = bool(board) and board not in self._boards
            if self._restarts:
                self._boards.append(board)
        if holder != self._holder:
            self._holder, self.changed_at = holder, now
            if self._restarts or ticks_diff(now, self.taken_at) >= 1000 * FIRST_S:
                self.restarted_at = now
