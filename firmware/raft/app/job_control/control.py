"""What an owner or an app can do with a job: read its runs, start one, stop one, and pause it.

A command changes the job's holds (locks/hold_format.py) and then a schedule's record, each by
compare-and-set. The holder follows within a second. raftctl and the Python clients share the
functions; apps get controller.py.
"""

import struct

from raft.app.locks.hold_format import (
    APP_S,
    APP_SERIAL,
    FOR_EVER_S,
    OWNER_S,
    OWNER_SERIAL,
    STOP,
    STOPPED_S,
)
from raft.app.locks.overruns import advance_serial, set_counting_h
from raft.app.schedules.history import ENTRY, ENTRY_BYTES, HEAD_BYTES, RESULTS, SIZE, is_history
from raft.app.schedules.ledger import ALL_DONE_S
from raft.state.counters import holder_in

MAX_PAUSE_S = 366 * 24 * 3600
MAX_BOARD = 255
MAX_DATING_TTL_S = 40  # Such a lock is renewed every 10 s.
USUAL_REASONS = {
    "cut": "its board failed, gave way or was cut off",
    "missed": "no board could start it in time",
    "skipped": "the schedule was paused",
    "stopped": "it was stopped on request",
}


def request_run(record, board: int = 0, lock_paused_s: int = 0) -> None:
    """Raises ValueError. record: a ledger.Record. board: 0 for any."""
    if type(board) is not int or not 0 <= board <= MAX_BOARD:
        raise ValueError("give the id of a board: %.20r" % (board,))
    if record.result == "running":
        raise ValueError("run %d hasn't ended" % record.number)
    if record.paused_s >= STOPPED_S:
        raise ValueError("it is stopped after two overruns")
    if record.paused_s:
        raise ValueError("the schedule is paused")
    if lock_paused_s:
        raise ValueError("its shared lock is paused")
    record.is_requested, record.wanted = True, board


def pause_length(seconds) -> int:
    """Of the argument of a pause, which is None for one without an end. Raises ValueError."""
    if not (seconds is None or type(seconds) in (int, float) and 1 <= seconds <= MAX_PAUSE_S):
        raise ValueError("a pause lasts from a second to a year: %.20r" % (seconds,))
    return int(seconds or FOR_EVER_S)


def order_holds(holds: list, pause_s, is_owner: bool) -> None:
    """pause_s: the new pause, 0 to end it, or None for a stop. The owner's replaces the app's.

    The owner's 0 also clears a first overrun. During the stop after overruns, the owner's order is
    only about that stop: 0 ends it and leaves the app's pause, and a pause changes nothing.
    """
    if pause_s is None:
        holds[STOP] = 1
        return
    field, serial = (OWNER_S, OWNER_SERIAL) if is_owner else (APP_S, APP_SERIAL)
    if holds[field] < STOPPED_S:
        holds[APP_S] = 0
    elif pause_s:
        return
    holds[field] = pause_s
    if 0 < pause_s < FOR_EVER_S:
        advance_serial(holds, serial)
    if is_owner and not pause_s:
        set_counting_h(holds, 0)


def stoppable(record) -> str:
    """The run that a stop would end: "running", "waiting", or "" if there is none."""
    if record.result == "running":
        return "running"
    return "waiting" if record.is_requested or record.problem == "waiting" else ""


def order_record(record, holds: list, pause_s) -> None:
    """The same order, once those holds have it."""
    if pause_s is not None:
        record.paused_s = max(holds[OWNER_S], holds[APP_S])
    if pause_s != 0:
        if record.result == "running":
            record.result = "stopped"
        elif record.is_requested:
            record.pass_over("stopped", 1)
        record.is_requested = False


def runs(value, lock_value) -> list:
    """The history in that value, the newest first. lock_value: of the schedule's lock.

    Each run is a dict of number, result, board, utc, age_s, seconds, reason and count. What isn't
    known is None. `count` exceeds 1 only for missed runs.
    """
    found: list = []
    now = holder_in(lock_value)[2]
    for at in range(HEAD_BYTES, SIZE, ENTRY_BYTES):
        if not is_history(value) or not 0 < value[at + 4] < len(RESULTS):
            break
        number, code, board, utc, stamp, seconds, reason = struct.unpack_from(ENTRY, value, at)
        result = "unknown" if found and code == 2 else RESULTS[code]
        is_missed, reason = code == 1, _text(reason)
        # A run without a start was copied from the record, as after an import.
        has_length = seconds or reason or result == "done" and stamp
        found.append({
            "number": None if is_missed else number, "result": result, "board": board or None,
            "utc": utc or None, "age_s": max(0, now - stamp) if now and stamp else None,
            "seconds": seconds if has_length and code != 2 and seconds < ALL_DONE_S else None,
            "reason": reason or USUAL_REASONS.get(result, ""), "count": number if is_missed else 1,
        })  # fmt: skip
    return found


def with_true_ages(found: list, lock_value: "bytes | None", steady: bytes) -> list:
    """Those runs, with `age_s` only where it is known, and `min_age_s` as its lower bound.

    An age is counted by the lock's renewals, in cluster time. So it is true only if those are
    frequent, the lock hasn't expired, and that time has had no gap since the last renewal before
    the run. A renewal in the second of a gap may have come before it.
    steady: a node's answer to STEADY (server/steady.py), read after the lock; empty without one.
    """
    time, steady_since, ttl_s = struct.unpack("<III", steady) if steady else (0, 0, 0)
    expiry = holder_in(lock_value)[2]
    ttl_s = max(ttl_s, expiry - time)
    is_counted = steady and time < expiry and ttl_s <= MAX_DATING_TTL_S
    for run in found:
        age_s = run["min_age_s"] = run["age_s"]
        if not is_counted or max(0, expiry - ttl_s - (age_s or 0)) < steady_since:
            run["age_s"] = None
    return found


def _text(padded: bytes) -> str:
    """The reason may have been cut in the middle of a character."""
    padded = padded.rstrip(b"\0")
    while True:
        try:
            return padded.decode()
        except UnicodeError:
            padded = padded[:-1]
