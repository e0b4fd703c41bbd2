"""Keeps an import from setting a lock's fencing number back unnoticed.

A lock is a plain key (raft/fsm/counters.py): "NUMBER OWNER UNTIL" while it is held, else "NUMBER".
A counter, a setting or a date can look the same. So a lock is recognized only while an app or
`raftctl lock` holds it; the user names the others.
"""

import re

GAP = 1_000_000  # more than a lock is expected to have issued since the export
MAX_NUMBER = 999_000_000  # a lock's number has 9 digits, and must be able to go on

_LOCK = re.compile(rb"(\d{1,9})(?: (.{1,32}) (\d{1,9}))?", re.DOTALL)
_KNOWN_OWNER = re.compile(rb"\d+-\d+|\S*-[0-9a-f]{12}")  # raft/lock.py, locked_command.py


def number(value: bytes | None) -> int | None:
    """The fencing number, if the value can be a lock's."""
    match = _LOCK.fullmatch(value or b"")
    return int(match[1]) if match else None


def owner(value: bytes | None) -> bytes:
    """Empty unless the value can be that of a held lock."""
    match = _LOCK.fullmatch(value or b"")
    return match and match[2] or b""


def is_surely_held(value: bytes | None) -> bool:
    return bool(_KNOWN_OWNER.fullmatch(owner(value)))


def goes_back(old: bytes | None, new: bytes | None) -> bool:
    """Whether the change would let a lock issue a number again, if the key is one."""
    return (number(new) or 0) < (number(old) or 0)


def restored(saved: bytes, live: bytes | None) -> bytes:
    """The value for a lock that was `saved`, and is `live` now. Raises ValueError.

    The saved holder is dropped: its time is that of another cluster. A live holder keeps others out
    until its time is over, though it loses the lock when it sees the new number.
    """
    old, current = number(saved), number(live or b"0")
    if old is None or current is None:
        raise ValueError(f"its value in the {'file' if old is None else 'cluster'} is not a lock's")
    is_same_holder = is_surely_held(saved) and (old, owner(saved)) == (current, owner(live))
    if live and (is_same_holder or current >= old + GAP):
        return live
    if old + GAP > MAX_NUMBER:
        raise ValueError(f"its number is too high to be raised by {GAP:,}: use another lock")
    _, space, holder = (live or b"").partition(b" ")
    return b"%d" % (old + GAP) + space + holder
