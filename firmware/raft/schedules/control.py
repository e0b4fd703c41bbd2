"""What an owner can do with a schedule: read its runs, start one, stop one, and pause it.

Each command changes the schedule's record by compare-and-set, and the holder follows within a
second. raftctl and the Python clients share the functions; apps get controller.py.
"""

import struct

from raft.requests import NotCommitted, cas
from raft.schedules.history import (
    ENTRY,
    ENTRY_BYTES,
    HEAD_BYTES,
    RESULTS,
    SIZE,
    is_history,
    stamp_of,
)
from raft.schedules.ledger import (
    ALL_DONE_S,
    ASKED,
    FOR_EVER_S,
    NUMBER,
    PREFIX,
    PROBLEM,
    RESULT,
    pack,
)

MAX_PAUSE_S = 366 * 24 * 3600
MAX_BOARD = 255
ATTEMPTS = 20
USUAL_REASONS = {
    "cut": "its board failed, gave way or was cut off",
    "missed": "no board could start it in time",
    "skipped": "the schedule was paused",
    "stopped": "it was stopped on request",
}


def is_old_holder(lock_value) -> bool:
    """Whether a version before 0.4.0 holds that lock. It would ignore all but a plain request."""
    words = (lock_value or b"").split()
    return len(words) > 2 and b"-0" not in words[1] and words[1].replace(b"-", b"").isdigit()


def request_run(record: list, board: int = 0) -> None:
    """Like the next three, it changes the record or raises ValueError. board: 0 for any."""
    if type(board) is not int or not 0 <= board <= MAX_BOARD:
        raise ValueError("give the id of a board: %.20r" % (board,))
    if record[RESULT] == "running":
        raise ValueError("run %d hasn't ended" % record[NUMBER])
    if record[ASKED] < 0:
        raise ValueError("the schedule is paused")
    record[ASKED] = 1 + board


def stop(record: list) -> None:
    """End the run that is going on, if any, and withdraw a request for one."""
    if record[RESULT] == "running":
        record[RESULT] = "stopped"
    elif record[PROBLEM] == "waiting" and not record[ASKED]:
        raise ValueError("its run hasn't started, and waits for an output: pause the schedule")
    record[ASKED] = min(0, record[ASKED])


def pause(record: list, seconds=None) -> None:
    """seconds: None until `unpause`."""
    is_valid = type(seconds) in (int, float) and 1 <= seconds <= MAX_PAUSE_S
    if not (is_valid or seconds is None):
        raise ValueError("a pause lasts from a second to a year: %.20r" % (seconds,))
    asked = -int(seconds or FOR_EVER_S)
    # The holder counts from the last change, so a renewal has to differ: it lasts a second longer.
    record[ASKED] = asked - bool(seconds and asked == record[ASKED])
    stop(record)


def unpause(record: list) -> None:
    record[ASKED] = max(0, record[ASKED])


def runs(value, lock_value) -> list:
    """The history in that value, the newest first. lock_value: of the schedule's lock.

    Each run is a dict of number, result, board, utc, age_s, seconds, reason and count. What isn't
    known is None. `count` exceeds 1 only for missed runs.
    """
    found: list = []
    now = stamp_of(lock_value)
    for at in range(HEAD_BYTES, SIZE, ENTRY_BYTES):
        if not is_history(value) or not 0 < value[at + 4] < len(RESULTS):
            break
        number, code, board, utc, stamp, seconds, reason = struct.unpack_from(ENTRY, value, at)
        result = "unknown" if found and code == 2 else RESULTS[code]
        is_missed, reason = code == 1, _text(reason)
        has_length = (seconds or reason or result == "done") and code != 2 and seconds < ALL_DONE_S
        found.append({
            "number": None if is_missed else number, "result": result, "board": board or None,
            "utc": utc or None, "age_s": max(0, now - stamp) if now and stamp else None,
            "seconds": seconds if has_length else None,
            "reason": reason or USUAL_REASONS.get(result, ""), "count": number if is_missed else 1,
        })  # fmt: skip
    return found


def _text(padded: bytes) -> str:
    """The reason may have been cut in the middle of a character."""
    padded = padded.rstrip(b"\0")
    while True:
        try:
            return padded.decode()
        except UnicodeError:
            padded = padded[:-1]


async def change(handle, command, *arguments) -> None:
    """Apply one of the commands above to the record. handle: a controller.Control."""
    client = handle.node.client()
    began = await client.opened()
    for _ in range(ATTEMPTS):
        value, record = await handle.read_record(began)
        command(record, *arguments)
        if is_old_holder(await handle.read_key(b"", began)):
            raise ValueError("its holder has a version before 0.4.0: deploy to all boards")
        swap = cas(PREFIX + handle.key, value, pack(record))
        if await client.command(swap, False, began) == b"\1":
            return
    raise NotCommitted("the schedule's record keeps changing: try again")
