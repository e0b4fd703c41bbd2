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
REASON_CHARACTERS = 60  # in the status


def note_failure(taking, error, has_declined: bool) -> None:
    """taking: a lock.Taking that is being left."""
    job, events = taking.job, taking.node.events
    ran_s = (events.uptime() - taking.began) // 1000
    pause_s = max(1, 2 * job[1], min(2 * ran_s, FIRST_S))
    if not taking.has_overrun and (ran_s >= WELL_S or ran_s - taking.on_ms // 1000 >= RESTED_S):
        pause_s = 1
    reason = taking.loss if taking.has_overrun else str(error) if has_declined else repr(error)
    job[0] = "declined" if has_declined else "failed"
    job[1] = min(pause_s, MAX_DECLINED_S if has_declined else MAX_S)
    job[2] = reason[:REASON_CHARACTERS]
    events("gave_way", name=taking.key.decode(), reason=job[2], retry_s=job[1])


async def pause(taking) -> None:
    """Wait until the lock has been free for the pause, or one holder has kept it for WELL_S."""
    job = taking.job
    seen: list = [None]
    changed_at = taken_at = ticks_ms()
    while job[1]:
        words, now = (await taking.look() or b"").split(), ticks_ms()
        if words[:1] != seen[:1]:
            taken_at = now
        if words != seen:
            seen, changed_at = words, now
        # A lock that has an owner is free once it wasn't renewed for its time.
        if ticks_diff(now, changed_at) >= 1000 * (job[1] + taking.ttl_s * (len(words) > 1)):
            return
        if ticks_diff(now, taken_at) >= 1000 * WELL_S:
            job[:3] = "waiting", 0, ""
        await sleep_ms(POLL_MS)
