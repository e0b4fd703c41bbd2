"""Reads and changes a job's holds (hold_format.py). Loaded when they change, or have to."""

from binascii import crc32

from raft.app.locks.hold_format import (
    APP_S,
    APP_SERIAL,
    CHANGE_MS,
    COUNTING_H,
    FOR_EVER_S,
    LOCK_ID,
    MAX_UNSTABLE_MS,
    NO_HOLDS,
    OWNER_S,
    OWNER_SERIAL,
    REST_S,
    UNSTABLE_MS,
    UNSTABLE_S,
    encoded_holds,
    first_holds,
    hold_key,
)
from raft.app.locks.overruns import WEEK_H, counting_h, set_counting_h, set_stop, stopping_pin
from raft.requests import ClusterError
from raft.state.padded import fields_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    from raft.app.locks.job import Job

CHECKPOINT_S = 60
UNSTABLE_REVIEW_S = 16
HOUR_S = 3600
ATTEMPTS = 5
MAX_LOCK_ID = 9_999_999


def lock_id(key: bytes) -> int:
    """A checksum that stands for the lock whose holds have that key."""
    return 1 + crc32(key) % MAX_LOCK_ID


async def review(job: "Job", value: "bytes | None", paused_s: int) -> None:
    """Note that value in the job, and count its times down. paused_s: see `first_holds`."""
    is_new_holder = job.state == "running" and not job.review_at_s
    known_s = job.holds[UNSTABLE_S]
    _note(job, value)
    unstable_s = _share_instability(job, known_s)
    shared_id = await _review_lock(job) if job.state == "running" else job.holds[LOCK_ID]
    if is_new_holder and (value is None or paused_s and not job.paused_s):
        # The key marks the lock as a job's, and adopts a pause that only the record has.
        holds = first_holds(paused_s)
    elif job.clock_ms() // 1000 >= job.review_at_s:
        holds = _counted_down(job)
    elif unstable_s != job.holds[UNSTABLE_S] or shared_id != job.holds[LOCK_ID] or job.overrun:
        holds = list(job.holds)
    else:
        return
    holds[UNSTABLE_S], holds[LOCK_ID] = unstable_s, shared_id
    if value == job.hold_value:  # Another task may have read newer holds meanwhile.
        await _store(job, holds)


async def _review_lock(job: "Job") -> int:
    """Return the id of the job's shared lock, or 0, and reserve the key for that lock's pause."""
    if not (job.schedule and job.schedule.shared):
        return 0
    lock = job.schedule.shared.job
    await lock.read_holds(0)  # If its pause has caused a stop, the history should say so.
    shared_id = lock_id(hold_key(lock.key))
    is_reserved = lock.hold_value or await _store(lock, first_holds(0))
    if not is_reserved or shared_id != job.holds[LOCK_ID]:  # A write that fails is tried again.
        job.review_at_s = min(job.review_at_s, job.clock_ms() // 1000 + CHECKPOINT_S)
    return shared_id


def _share_instability(job: "Job", known_s: int) -> int:
    """Adopt the stored time if it isn't `known_s`, so that restarts don't clear the count.

    Returns the time to store. Until the job is unstable, only the board that takes an expired lock
    adds to it, so a failure counts once and a deployment doesn't count. Smaller differences than a
    checkpoint aren't stored, because the boards' counts differ by up to that much.
    """
    now_ms, stored_s = job.node.events.uptime(), job.holds[UNSTABLE_S]
    most_ms = 0 if job.paused_s else MAX_UNSTABLE_MS
    adopted_ms = 1000 * stored_s if stored_s != known_s else 0
    left_ms = min(max(job.unstable_until - now_ms, adopted_ms), most_ms)
    job.unstable_until = now_ms + left_ms
    if stored_s:
        job.review_at_s = min(job.review_at_s, job.clock_ms() // 1000 + UNSTABLE_REVIEW_S)
    shared_ms = min(left_ms, 1000 * stored_s)
    if job.took_expired and job.ttl_s:
        job.took_expired = 0
        return min(shared_ms + CHANGE_MS, most_ms) // 1000
    own_s = (left_ms if left_ms > UNSTABLE_MS else shared_ms) // 1000
    has_ended = not own_s or left_ms <= UNSTABLE_MS < 1000 * stored_s
    return own_s if has_ended or abs(own_s - stored_s) > CHECKPOINT_S else stored_s


def _note(job: "Job", value: "bytes | None") -> None:
    """Each time ends by this board's clock, counted from when the board first saw it."""
    holds, now_s = fields_in(value, NO_HOLDS) or NO_HOLDS, job.clock_ms() // 1000
    ends, job.review_at_s = list(job.hold_ends), now_s + FOR_EVER_S
    for field in OWNER_S, APP_S, REST_S:
        left_s, end_s = holds[field], now_s + 1 + holds[field]
        ends[field] = end_s if _is_renewed(job.holds, holds, field) else min(ends[field], end_s)
        if 0 < left_s < FOR_EVER_S:
            job.review_at_s = min(job.review_at_s, ends[field] - max(0, left_s - CHECKPOINT_S))
    hours = counting_h(holds)
    if hours != counting_h(job.holds):
        ends[COUNTING_H] = now_s + 1 + HOUR_S * hours
    if hours:  # It is counted down once an hour, which spares the flash.
        job.review_at_s = min(job.review_at_s, ends[COUNTING_H] - HOUR_S * (hours - 1))
    pin = stopping_pin(holds[OWNER_S])
    if pin != job.overrun_pin:
        job.overrun_pin = pin
        if pin is None and job.state == "failed":
            job.start_over()  # The owner has ended the stop, and with it the failure.
    # Most jobs are never held, and share one tuple of zeros.
    job.hold_value, job.holds = value, NO_HOLDS if tuple(holds) == NO_HOLDS else holds
    job.hold_ends = ends if hours or any(holds[OWNER_S : REST_S + 1]) else NO_HOLDS
    job.paused_s = max(holds[OWNER_S], holds[APP_S])


def _is_renewed(old: "Sequence[int]", new: "Sequence[int]", field: int) -> bool:
    serial = OWNER_SERIAL if field == OWNER_S else APP_SERIAL
    return new[field] > old[field] or field != REST_S and new[serial] != old[serial]


def _counted_down(job: "Job") -> list:
    holds, now_s = list(job.holds), job.clock_ms() // 1000
    for field in OWNER_S, APP_S, REST_S:
        if holds[field] < FOR_EVER_S:
            holds[field] = max(0, min(holds[field], job.hold_ends[field] - now_s))
    hours = max(0, (job.hold_ends[COUNTING_H] - now_s + HOUR_S - 1) // HOUR_S)
    if hours < counting_h(holds):
        set_counting_h(holds, hours)
    return holds


async def clear(job: "Job", field: int) -> None:
    """Unless the holds have changed since they were read."""
    holds = list(job.holds)
    holds[field] = 0
    await _store(job, holds)


async def rest_after_overrun(job: "Job", pause_s: int, ttl_s: int) -> None:
    """Make all boards wait as long as this one does, after the lock has expired."""
    for _ in range(ATTEMPTS):
        holds = _counted_down(job)
        # The boards take only a longer time than the stored one for a new rest.
        holds[REST_S] = max(pause_s + ttl_s, job.holds[REST_S] + 1)
        if await _store(job, holds):
            return
        await job.read_holds(0)


def _add_overrun(job: "Job", overrun: list, holds: list) -> bool:
    """Put the job's `overrun` into those holds. Returns False if that has to wait."""
    # This is decided only once. A write with an unknown outcome is repeated, and mustn't then find
    # its own overrun and take it for an earlier one.
    if len(overrun) == 1:
        overrun.append(counting_h(holds) > 0)
    output, is_second = overrun
    schedule = job.schedule
    run_locks = (job, schedule.shared and schedule.shared.job) if schedule else ()
    if not is_second:
        set_counting_h(holds, WEEK_H)
    elif output.job in run_locks and schedule.view.run:
        return False  # The run that it has cut is recorded first, or it would count as stopped.
    else:
        set_stop(holds, output.number)
    return True


async def _store(job: "Job", holds: list) -> bool:
    """Write those holds, with the job's `overrun`. Returns whether that has certainly happened."""
    overrun = job.overrun
    has_overrun = overrun and _add_overrun(job, overrun, holds)
    try:
        is_stored = await job.swap(hold_key(job.key), job.hold_value, encoded_holds(holds))
    except ClusterError:
        return False
    if is_stored and has_overrun and job.overrun is overrun:
        job.overrun = None
    return is_stored
