"""The values that an import gives to locks, so that their fencing numbers never go back.

A lock's value (raft/state/counters.py) is "NUMBER OWNER UNTIL" while it is held, else "NUMBER".
A counter, a setting or a date can look the same, so the shape alone never makes a key a lock.
"""

import re

from host_tools.config.cluster import MAX_NODE
from host_tools.raftlib import counters, kv

GAP = 1_000_000  # more than a lock is expected to have issued since the export
MAX_NUMBER = 999_000_000  # a lock's number has 9 digits, and must be able to go on
IMPORT_OWNER = b"raftctl-import"  # takes no lock, so its UNLOCK marks one and disturbs no holder

# raft/app/locks/locking.py: the node's id and 30 random bits. Earlier versions don't pad those to
# ten digits, and have at least six in 9,999 of 10,000 cases.
_APP_OWNER = re.compile(rb"([1-9]\d{0,2})-([1-9]\d{5,9}|0\d{9})")
# locked_command.py: "HOST-", cut to 20 bytes, and 12 hex digits. Not a hash of 32 hex digits.
_COMMAND_OWNER = re.compile(rb"(?:\S{0,19}-|(?![0-9a-f]{20})\S{20})[0-9a-f]{12}")


def parsed(value: bytes | None) -> tuple[int | None, bytes, int]:
    """(number, owner, until). The number is None unless the value can be a lock's."""
    lock = counters.parse_lock(value or b"")  # type: ignore[no-untyped-call]
    return lock if lock and len(lock[1]) <= kv.MAX_OWNER else (None, b"", 0)


def number(value: bytes | None) -> int | None:
    """The fencing number, if the value can be a lock's."""
    return parsed(value)[0]


def owner(value: bytes | None) -> bytes:
    """Empty unless the value can be that of a held lock."""
    return parsed(value)[1]


def board(value: bytes | None) -> int | None:
    """The id of the board whose app holds the lock with that value."""
    is_command = _COMMAND_OWNER.fullmatch(owner(value))  # A host's name may be a number.
    return None if is_command else counters.holder_in(value)[1] or None


def has_generated_owner(value: bytes | None) -> bool:
    """Whether it is the value of a lock that an app or `raftctl lock` holds."""
    if match := _APP_OWNER.fullmatch(owner(value)):
        return int(match[1]) <= MAX_NODE and int(match[2]) < 1 << 30
    return bool(_COMMAND_OWNER.fullmatch(owner(value)))


def restored(saved: bytes, live: bytes | None) -> bytes:
    """The value for a lock that was `saved`, and is `live` now. Raises ValueError.

    The saved holder is dropped: its time is that of another cluster. A live holder keeps others out
    until its time is over, though it loses the lock when it sees the new number.
    """
    old, current = number(saved), 0 if live is None else number(live)
    if old is None:
        raise ValueError("its value in the file is not a lock's: correct the file, or omit --lock")
    if current is None:
        raise ValueError("its value in the cluster is not a lock's: `raftctl delete` the key first")
    # A chosen owner may have taken the same number again after a wipe; a random one can't have.
    is_same_holder = has_generated_owner(saved) and (old, owner(saved)) == (current, owner(live))
    if live and (is_same_holder or current >= old + GAP):
        return live
    if old + GAP > MAX_NUMBER:
        raise ValueError(f"its number is too high to be raised by {GAP:,}: use another lock")
    _, holder, until = parsed(live)
    return b"%d %s %d" % (old + GAP, holder, until) if holder else b"%d" % (old + GAP)


def tagged(raised: bytes) -> bytes:
    """The same lock, in a form that `is_tagged` recognizes: UNTIL is padded to nine digits.

    The write that raises a lock also unmarks it. If the import ends before it marks the lock again,
    the next run has only this form to go by. A free lock gets IMPORT_OWNER with its time over, so
    it can be taken at once, and the UNLOCK that marks it leaves the bare number.
    """
    issued, holder, until = parsed(raised)
    return b"%d %s %09d" % (issued or 0, holder or IMPORT_OWNER, until)


def is_tagged(saved: bytes | None, live: bytes | None) -> bool:
    """Whether `live` is what an import of `saved` has written with `tagged`."""
    old = number(saved)
    return bool(live and old is not None and number(live) == old + GAP and live == tagged(live))
