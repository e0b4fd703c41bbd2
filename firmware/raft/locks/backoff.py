"""Holds back a job that has failed on this board.

Such a board takes the lock only after it has been free for a pause. So a healthy board always comes
first, and when the job fails on all boards, nobody runs it for the shortest of their pauses. That
needs no replicated state, and so works in a full store and beside boards of earlier versions.

Each other board restarts the pause only once, unless it keeps the lock for long. Otherwise one
that gives way every minute would hold back for ever all that have a longer pause.
"""

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.loader import keep
from raft.schedules.ledger import ALL_DONE_S, DONE_S, NUMBER

FIRST_S = 60  # at most; the first pause is twice as long as the job has run
MAX_S = 600
MAX_DECLINED_S = 60
# A failure starts a new series after a run of WELL_S, or of RESTED_S with all outputs off.
WELL_S, RESTED_S = 3600, 300
MAX_BENCHED = 64  # turns of other boards
TRY_S = 5  # a board that leaves a run to the others pauses for at least twice as long
POLL_MS = 500


def note_failure(job, taking, error, has_declined: bool) -> None:
    """Give the job (job.Job) its next pause. taking: of its lock, which is being left."""
    events = job.node.events
    ran_s = (events.uptime() - job.started_ms) // 1000
    pause_s = max(1, 2 * job.pause_s, min(2 * ran_s, FIRST_S))
    if not taking.has_failed and (ran_s >= WELL_S or ran_s - job.on_ms // 1000 >= RESTED_S):
        pause_s = 1
    job.failed_ms = events.uptime()
    if job.rotates:  # or a board that always fails would lose every third run
        job.benched = job.strikes = min(2 * job.strikes or 2, MAX_BENCHED)
    job.state = "declined" if has_declined else "failed"
    job.pause_s = min(pause_s, MAX_DECLINED_S if has_declined else MAX_S)
    job.explain(taking.loss if taking.has_failed else error if has_declined else repr(error))
    events("gave_way", name=job.key.decode(), reason=job.reason, retry_s=job.pause_s)


async def leave_rest(run, value, record: list, save) -> bool:
    """Whether another board may resume that run, which has given way. save: stores the record."""
    job = run.job
    # If a run comes back to a board that has left it, the others have had their try.
    if not run.IS_RESUMABLE or job.left_run == run.number:
        return False
    job.left_run, job.pause_s = run.number, max(job.pause_s, TRY_S)
    await run.book(record)
    if record[DONE_S] < ALL_DONE_S:
        record[DONE_S] = min(record[DONE_S], run.seconds() + 1)
    await save(value, record)  # if another write comes first, the unused booking is lost
    return True


def must_pass(schedule, record) -> bool:
    """Whether a holder that can't plan the next run passes the lock on.

    The cause may be this board's alone, such as a sensor. So each board tries once when it is due.
    """
    job, number = schedule.job, record[NUMBER] + 1
    if not job.reason or schedule.due_for_s(record) < 0 or job.unplanned_run == number:
        return False
    job.unplanned_run, job.benched = number, 2
    return True


async def pause(job, taking) -> None:
    """Wait until the lock has been free for the pause, or one holder has kept it for WELL_S."""
    watch = _Watch()
    while job.pause_s and not job.is_asked:
        keep(__name__)  # so that all jobs share one copy of this code
        words, now = (await taking.look() or b"").split(), ticks_ms()
        watch.note(words, now)
        # Boards that take turns never leave the lock free. The failed one sits out instead.
        if job.rotates and job.node.events.uptime() - job.failed_ms >= 1000 * job.pause_s:
            return
        # A lock that has an owner is free once it wasn't renewed for its time.
        expiry_ms = 1000 * taking.ttl_s * (len(words) > 1)
        is_free = ticks_diff(now, watch.changed_at) >= expiry_ms
        if is_free and ticks_diff(now, watch.restarted_at) >= 1000 * job.pause_s + expiry_ms:
            return
        if ticks_diff(now, watch.taken_at) >= 1000 * WELL_S:
            job.start_over()
        await sleep_ms(POLL_MS)


class _Watch:
    """Follows a lock's value: its fencing number, and its owner and end while it is held."""

    def __init__(self) -> None:
        self._words: list = [None]
        self.changed_at = self.taken_at = self.restarted_at = ticks_ms()
        self._boards: list = []  # that have restarted the pause
        self._restarts = False  # whether the present holder does

    def note(self, words: list, now) -> None:
        if words[:1] != self._words[:1]:
            self.taken_at = now
            # A holder that was gone before the next poll can't have run the load for long.
            board = len(words) > 1 and words[1].split(b"-")[0]
            self._restarts = bool(board) and board not in self._boards
            if self._restarts:
                self._boards.append(board)
        if words != self._words:
            self._words, self.changed_at = words, now
            if self._restarts or ticks_diff(now, self.taken_at) >= 1000 * FIRST_S:
                self.restarted_at = now
