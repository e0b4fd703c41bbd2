"""Reads and changes a job's holds (hold_format.py). Loaded when they change, or have to."""

from raft.locks.hold_format import (
    APP_S,
    FOR_EVER_S,
    LAST_REST_S,
    NO_HOLDS,
    OWNER_S,
    REST_S,
    SERIES_S,
    SIZE,
    first_holds,
    hold_key,
)
from raft.requests import ClusterError
from raft.values.padded import fields_in, padded

CHECKPOINT_S = 60
MAX_REST_S = 600
SERIES_LENGTH_S = 3600
ATTEMPTS = 5


async def review(job, value, paused_s: int) -> None:
    """Note that value in the job, and count its times down. paused_s: see `first_holds`."""
    if value != job.hold_value:
        job.hold_value, job.hold_seen_s = value, job.clock_ms() // 1000 + 1
    holds = fields_in(value, NO_HOLDS) or list(NO_HOLDS)
    job.holds, job.paused_s = tuple(holds), max(holds[OWNER_S], holds[APP_S])
    job.review_at_s = job.hold_seen_s + _next_change_s(holds)
    if value is None and job.state == "running":  # The key is reserved before the store is full.
        job.review_at_s = job.clock_ms() // 1000 + CHECKPOINT_S
        await _store(job, None, first_holds(paused_s))
    elif job.clock_ms() // 1000 >= job.review_at_s:
        await _store(job, value, _counted_down(job, holds))


def _next_change_s(holds: list) -> int:
    running = [left_s for left_s in holds[OWNER_S : SERIES_S + 1] if 0 < left_s < FOR_EVER_S]
    return min(running + [CHECKPOINT_S]) if running else FOR_EVER_S


def _counted_down(job, holds: list) -> list:
    passed_s = max(0, job.clock_ms() // 1000 - job.hold_seen_s)
    for field in range(OWNER_S, SERIES_S + 1):
        if holds[field] < FOR_EVER_S:
            holds[field] = max(0, holds[field] - passed_s)
    return holds


async def clear(job, field: int) -> None:
    """Unless the holds have changed since they were read."""
    holds = _counted_down(job, list(job.holds))
    holds[field] = 0
    await _store(job, job.hold_value, holds)


async def rest_after_overrun(job, first_s: int, ttl_s: int) -> None:
    """Make all boards wait as long as a single board would, after the lock has expired."""
    for _ in range(ATTEMPTS):
        holds = _counted_down(job, list(job.holds))
        rest_s = min(max(first_s, 2 * holds[LAST_REST_S] if holds[SERIES_S] else 0), MAX_REST_S)
        holds[REST_S], holds[SERIES_S], holds[LAST_REST_S] = rest_s + ttl_s, SERIES_LENGTH_S, rest_s
        if await _store(job, job.hold_value, holds):
            return
        await job.read_holds(0)


async def _store(job, value, holds: list) -> bool:
    try:
        return await job.swap(hold_key(job.key), value, padded(holds, SIZE))
    except ClusterError:
        return False
