"""What a client asks of the key-value store, and how that may fail. A node doesn't need it.

kv.py tells the bytes.
"""

import struct
from hashlib import sha256

from raft.state.kv import (
    ABSENT,
    ADD,
    CAS,
    DELETE,
    DIGEST,
    GET,
    INLINE,
    LOCK,
    MAX_EXPIRY_S,
    MAX_KEY,
    MAX_OWNER,
    MAX_VALUE,
    PUT,
    UNLOCK,
    VALUE,
)
from raft.state.machines import EXPIRING
from raft.state.records import BROKEN, NO_NAME
from raft.wire import messages

MAX_TTL_S = 0xFFFF
STOPPED = "this node has stopped: make a new one"
ANY_EPOCH = b"\0\0\0\0"


class ClusterError(Exception):
    """The cluster could not do what it was asked.

    is_outage: it has given no reply in time. If not, it has refused the request.
    """

    is_outage = False


class NotCommitted(ClusterError):
    """It certainly had no effect, and never will."""


class Unknown(ClusterError):
    """It may have had an effect, or may have one yet."""

    is_outage = True


class Gone(ClusterError):
    """Changes were missed: read the keys anew, and go on behind `index`."""

    def __init__(self, index: int) -> None:
        super().__init__("changes up to %d are forgotten: read the keys again" % index)
        self.index = index


def outage(text: str) -> NotCommitted:
    """The error for a request that has found no leader in time."""
    error = NotCommitted(text)
    error.is_outage = True
    return error


def has_ended(node) -> bool:
    """Whether the program has outlived its node (standalone/standalone.py).

    A deployed board restarts instead, so callers leave this check out of a small heap.
    """
    return getattr(node, "has_ended", False)


def require_running(node) -> None:
    """Each wait without a deadline calls this, so that it ends with the node."""
    if has_ended(node):
        raise RuntimeError(STOPPED)


def put(key, value, ttl_s=None):
    """The command that stores `value` under `key` (bytes), for `ttl_s` seconds if that is given.

    Raises ValueError if one of them is out of bounds.
    """
    command = _command(PUT, key) + _checked_value(value)
    if ttl_s is None:
        return command
    if ttl_s is True or not isinstance(ttl_s, int) or not 1 <= ttl_s <= MAX_EXPIRY_S:
        raise ValueError("ttl_s is a whole number from 1 to %d" % MAX_EXPIRY_S)
    return EXPIRING + struct.pack("<I", ttl_s) + command[1:]


def delete(key):
    return _command(DELETE, key)


def cas(key, expected, new):
    """Store `new` if the value of `key` is `expected` (None: there is none)."""
    if expected is None:
        expectation = bytes((ABSENT,))
    elif len(_checked_value(expected)) <= INLINE:
        expectation = bytes((VALUE, len(expected))) + expected
    else:
        expectation = bytes((DIGEST,)) + sha256(expected).digest()
    return _command(CAS, key) + expectation + _checked_value(new)


def add(key, delta):
    """Add `delta` (int) to the number at `key`; no such key counts as 0."""
    if abs(delta) >> 63:
        raise ValueError("a counter has 64 bits: %d is too much to add" % delta)
    return _command(ADD, key) + struct.pack("<q", delta)


def lock(key, owner, ttl_s):
    """Take the lock `key`, or keep it as its `owner` (bytes), for at most `ttl_s` seconds."""
    if not 1 <= ttl_s <= MAX_TTL_S:
        raise ValueError("a lock is held for 1 to %d s, not %d" % (MAX_TTL_S, ttl_s))
    return _command(LOCK, key) + _owner(owner) + struct.pack("<H", ttl_s)


def lease(key: bytes, owner: bytes, ttl_s: int) -> bytes:
    """As `lock`, but for at least `ttl_s` seconds: the cluster's second may be nearly over.

    The extra second is in the command, so replicas of every version apply it alike.
    """
    return lock(key, owner, ttl_s + (0 < ttl_s < MAX_TTL_S))


def unlock(key, owner):
    """Give the lock `key` back."""
    return _command(UNLOCK, key) + _owner(owner)


def get_query(key):
    return bytes((NO_NAME, GET)) + _checked(key)


def add_result(result):
    """The sum (int). Raises ValueError."""
    if result == BROKEN:
        raise ValueError("the value there is not a number, or the sum is beyond 64 bits")
    return struct.unpack("<q", result)[0]


def lock_result(result):
    """(fencing number or 0: another one has it, seconds until it is free). Raises ValueError."""
    if result == BROKEN:
        raise ValueError("the value there is not a lock")
    return struct.unpack("<II", result)


def lease_result(result: bytes) -> tuple:
    """As `lock_result`, but a holder is told only the seconds that are certain."""
    number, seconds = lock_result(result)
    return number, seconds - (number > 0)


def read(query, how=messages.ANY):
    """What a READ carries."""
    return bytes((how,)) + query


def age_of(answer):
    """What a node has answered from its own copy -> (its age in ms or None, the answer)."""
    age_ms = struct.unpack_from("<I", answer)[0]
    return (None if age_ms == messages.MAX_NUMBER else age_ms), answer[4:]


def watch(after, prefix=b"", epoch=b""):
    """What a WATCH carries (watchers.py). after: None: from now on. Raises ValueError.

    epoch: in which `after` is an index, or ANY_EPOCH; empty if the reply is to name none.
    """
    if len(prefix) > MAX_KEY:
        raise ValueError("a prefix has at most %d bytes, this one %d" % (MAX_KEY, len(prefix)))
    after = messages.MAX_NUMBER if after is None else after
    return struct.pack("<IB", after, len(prefix)) + prefix + epoch


def watch_answer(answer):
    """(upto, changes: list of (index, key, value or None))"""
    changes = []
    at = 4
    while at < len(answer):
        index, kind, key_bytes, value_bytes = struct.unpack_from("<IBBH", answer, at)
        at += 8
        end = at + key_bytes
        value = bytes(answer[end : end + value_bytes]) if kind == 1 else None
        changes.append((index, bytes(answer[at:end]), value))
        at = end + value_bytes
    return struct.unpack_from("<I", answer)[0], changes


def get_answer(answer):
    """The value (bytes) or None."""
    return answer[1:] if answer[0] else None


def own_value(node, key):
    """The value (bytes) of a key in the own copy of a program's node, or None."""
    return get_answer(node.local(get_query(key)))


def _command(kind, key):
    return bytes((NO_NAME, kind, len(_checked(key)))) + key


def _owner(owner):
    if not 1 <= len(owner) <= MAX_OWNER:
        raise ValueError("an owner has 1 to %d bytes, this one %d" % (MAX_OWNER, len(owner)))
    return bytes((len(owner),)) + owner


def _checked(key):
    if not 1 <= len(key) <= MAX_KEY:
        raise ValueError("key of %d bytes: use 1 to %d" % (len(key), MAX_KEY))
    return key


def _checked_value(value):
    if len(value) > MAX_VALUE:
        raise ValueError("a value has at most %d bytes, this one %d" % (MAX_VALUE, len(value)))
    return value
