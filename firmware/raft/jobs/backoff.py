"""Holds back a job that has failed on this board. Loaded at its first failure.

Such a board takes the lock only after it has been free for a pause. So a healthy board always comes
first, and when the job fails on all boards, nobody runs it for the shortest of their pauses. That
needs no replicated state, and so works in a full store and beside boards of earlier versions.
"""

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms

FIRST_S = 60  # at most; the first pause is twice as long as the job has run
MAX_S = 600
MAX_DECLINED_S = 60
# A failure starts a new series after a run of WELL_S, or of RESTED_S with all outputs off.
WELL_S, RESTED_S = 3600, 300
POLL_MS = 500


def note_failure(job, taking, error, has_declined: bool) -> None:
    """Give the job (job.Job) its next pause. taking: of its lock, which is being left."""
    events = job.node.events
    ran_s = (events.uptime() - job.started_ms) // 1000
    pause_s = max(1, 2 * job.pause_s, min(2 * ran_s, FIRST_S))
    if not taking.is_abandoned and (ran_s >= WELL_S or ran_s - job.on_ms // 1000 >= RESTED_S):
        pause_s = 1
    job.state = "declined" if has_declined else "failed"
    job.pause_s = min(pause_s, MAX_DECLINED_S if has_declined else MAX_S)
    job.explain(taking.loss if taking.is_abandoned else error if has_declined else repr(error))
    events("gave_way", name=job.key.decode(), reason=job.reason, retry_s=job.pause_s)


async def pause(job, taking) -> None:
    """Wait until the lock has been free for the pause, or one holder has kept it for WELL_S."""
    seen: list = [None]
    changed_at = taken_at = ticks_ms()
    while job.pause_s:
        words, now = (await taking.look() or b"").split(), ticks_ms()
        if words[:1] != seen[:1]:
            taken_at = now
        if words != seen:
            seen, changed_at = words, now
        # A lock that has an owner is free once it wasn't renewed for its time.
        if ticks_diff(now, changed_at) >= 1000 * (job.pause_s + taking.ttl_s * (len(words) > 1)):
            return
        if ticks_diff(now, taken_at) >= 1000 * WELL_S:
            job.start_over()
        await sleep_ms(POLL_MS)
