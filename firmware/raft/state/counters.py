"""What ADD, LOCK and UNLOCK make of a value of the key-value store: counters and locks.

Both are text, for people to read. A counter is its number: "-12". A lock that is taken is
"NUMBER OWNER UNTIL", for example "7 pump-3 1250": until that cluster time (s) it belongs to that
owner alone. A free one is its "NUMBER". That grows each time the lock gets another owner: whoever
is told to act under the lock refuses a number that is less than one it has seen, for that comes
from an owner which hasn't noticed yet that its time is over (a fencing number).

A setting can look like a lock, so the store also remembers which keys are locks (`KeyValue.locks`).

`add`, `lock` and `unlock` return the new value, or None if it stays, and the command's result.
"""

import struct

from raft.interpreter import SMALL_HEAP
from raft.state.blobs import size_of
from raft.state.job_keys import HOLD_PREFIX, JOB_PREFIXES
from raft.state.records import ADD, BROKEN, DELETE, LOCK, NO_TABLE, TABLE, head_in, records_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft.state.kv import KeyValue

    class NodeWithStore(Protocol):
        own_kv: KeyValue


_MAX_DIGITS = 19  # of a number of 64 bits
_LOCK_DIGITS = 9  # of numbers and times that stay small integers on a 32-bit MicroPython
_LIMIT = 1 << 63
_NO = b"\0"
_YES = b"\1"


def calculate(kv, kind: int, head: bytes, operand: bytes, now: int) -> bytes:
    """Apply such a command to the store `kv`, and return its result."""
    old = kv.get(head)
    if kind == ADD:
        new, result = add(old, operand)
    else:
        new, result = lock(old, operand, now) if kind == LOCK else unlock(old, operand)
    if new is not None:
        kv.change(head, head + new)
    if kind != ADD and (new or old):
        mark_lock(kv, head)
    return result


def mark_lock(kv, head: bytes) -> None:
    """Remember that this key of the store is a lock, if its value can be one."""
    parsed = parse_lock(kv.get(head))
    if parsed:
        kv.locks[head] = parsed[2]
        if not SMALL_HEAP:
            kv.lock_order.add(head[1:])


def may_break_job(node: "NodeWithStore", command: memoryview, at: int, expires: bool) -> bool:
    """Whether a leader should load raft/node/server/vetoes.py to judge that command of the store.

    at: where its value begins, or 0 if it is malformed.
    """
    if not at or command[0] > ADD or command[0] == DELETE:
        return False
    kv, head = node.own_kv, bytes(command[1 : 2 + command[1]])
    if head in kv.locks or head[1:] in (getattr(node, "known_jobs", None) or ()):
        return True
    if head[1:5] not in JOB_PREFIXES or head[1:2] != b"_":
        return bool(kv.record(bytes((len(head) + 5,)) + HOLD_PREFIX + head[1:]))
    # The boards' own writes keep a record's size, and begin with "[" or the history's format.
    is_resized = len(head) + len(command) - at != size_of(kv.record(head) or b"")
    return expires or is_resized or bytes(command[at : at + 1]) not in b"[\1"


def with_locks_last(buckets: list, locks: dict, table):
    """The records for a snapshot, in the order that kv.py describes. table: its record, or None."""
    for are_locks in (False, True):
        for record in records_in(buckets):
            if record[0] and (head_in(record) in locks) == are_locks:
                yield record
        yield (table or NO_TABLE) if are_locks else TABLE


def add(old, operand):
    """operand: i64. A value that is no number, or a sum beyond 64 bits, stays as it is."""
    number = 0 if old is None else _number(old)
    if number is not None:
        number += struct.unpack("<q", operand)[0]
        if -_LIMIT <= number < _LIMIT:
            return b"%d" % number, struct.pack("<q", number)
    return None, BROKEN


def lock(old, operand, now):
    """operand: u8 length, owner, u16 seconds. Its owner keeps it so for longer."""
    parsed = parse_lock(old)
    if parsed is None:
        return None, BROKEN
    number, owner, until = parsed
    end = 1 + operand[0]
    asks = operand[1:end]
    if owner != asks:
        if owner and now < until:
            return None, struct.pack("<II", 0, until - now)
        number += 1
    elif now >= until:
        number += 1  # it may have thought that it still had it
    seconds = struct.unpack("<H", operand[end:])[0]
    return b"%d %s %d" % (number, asks, now + seconds), struct.pack("<II", number, seconds)


def unlock(old, operand):
    """operand: u8 length, owner."""
    parsed = parse_lock(old)
    if parsed is None or parsed[1] != operand[1:]:
        return None, _NO
    return b"%d" % parsed[0], _YES


def parse_lock(value):
    """(number, owner, until) of a lock, which is free without an owner; None if it is none."""
    if value is None:
        return 0, b"", 0
    first = value.split(b" ", 1)
    last = first[-1].rsplit(b" ", 1)
    number, until = first[0], last[-1]
    if not (_is_natural(number, _LOCK_DIGITS) and _is_natural(until, _LOCK_DIGITS)):
        return None
    if len(first) == 1:
        return int(number), b"", 0
    return (int(number), last[0], int(until)) if len(last) == 2 else None


def holder_in(value) -> tuple:
    """(fencing number, board, expiry) of a lock's value. The last two are 0 if it has none."""
    number, owner, expiry = parse_lock(value) or (0, b"", 0)
    board = owner.split(b"-")[0]
    return number, int(board) if board != owner and board.isdigit() else 0, expiry


def _number(text):
    digits = text[1:] if text[:1] == b"-" else text
    return int(text) if _is_natural(digits, _MAX_DIGITS) else None


def _is_natural(text, most):
    # More strictly than `int`, which doesn't take the same texts in every interpreter.
    return len(text) <= most and text.isdigit()
