"""The queries about several keys of the store, and their replies. kv.py describes the bytes."""

from raft.interpreter import SMALL_HEAP
from raft.loader import keep
from raft.state.blobs import size_of
from raft.state.records import BATCH, KEYS, MAX_ANSWER, NO_NAME, records_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterable

    from raft.state.kv import KeyValue

BATCH_KEYS = 32  # in one reply, which bounds its time
BATCH_BYTES = 1280  # of one reply; the longest record fits
SIZE_BYTES = 2


def keys_query(prefix, after=b"", kind=KEYS):
    return bytes((NO_NAME, kind, len(prefix))) + prefix + after


def page(kv, query):
    """The reply to a KEYS, LOCKS or BATCH query about that store; None if it is malformed."""
    keep(__name__)  # an app may iterate over a dict in a loop
    if query[0] == BATCH:
        return _batch(kv, query) or None
    end = 2 + query[1]
    if len(query) < end:
        return None
    prefix, after = bytes(query[2:end]), bytes(query[end:])
    if SMALL_HEAP:
        return _scanned(records_in(kv._buckets) if query[0] == KEYS else kv.locks, prefix, after)
    answer = bytearray(1)
    for key in (kv.key_order if query[0] == KEYS else kv.lock_order).above(after, prefix):
        if len(answer) + 1 + len(key) > MAX_ANSWER:
            answer[0] = 1
            break
        answer.append(len(key))
        answer.extend(key)
    return bytes(answer)


def _batch(kv: "KeyValue", query: bytes) -> memoryview:
    """A small heap has no block for it, so it lies in the node's buffer: see `Blobs.see`."""
    room = kv.blobs.scratch if kv.blobs else memoryview(bytearray(BATCH_BYTES))
    at, end = 1, 0
    for _ in range(BATCH_KEYS):
        if at >= len(query) or not 0 < query[at] < len(query) - at:
            break
        head = bytes(query[at : at + 1 + query[at]])
        record = kv.record(head) or b""
        size = size_of(record)
        if end + SIZE_BYTES + size > BATCH_BYTES:
            break
        room[end], room[end + 1] = size & 255, size >> 8
        at, end = at + len(head), end + SIZE_BYTES + size
        if type(record) is bytearray:
            kv.blobs.copy(record, room[end - size :])
        else:
            room[end - size : end] = record
    return room[:end]


def _scanned(records: "Iterable", prefix: bytes, after: bytes) -> bytes:
    """Make the page in one pass over records that are in no order."""
    # It holds the records themselves, since a small heap has no room for keys beside them.
    found, size, beyond = [], 1, b""
    for record in records:
        if not record.startswith(prefix, 1):
            continue
        key = _key(record)
        if key > after and key.startswith(prefix) and not (beyond and key > beyond):
            low, high = 0, len(found)
            while low < high:
                middle = (low + high) >> 1
                if _key(found[middle]) < key:
                    low = middle + 1
                else:
                    high = middle
            found.insert(low, record)
            size += 1 + len(key)
            while size > MAX_ANSWER:
                beyond = _key(found.pop())
                size -= 1 + len(beyond)
    answer = bytearray(b"\1" if beyond else b"\0")
    for record in found:
        answer.extend(record[: 1 + record[0]])
    return bytes(answer)


def _key(record) -> bytes:
    return bytes(record[1 : 1 + record[0]])


def keys_answer(answer):
    """(list of keys, whether there are more)"""
    keys = []
    at = 1
    while at < len(answer):
        end = at + 1 + answer[at]
        keys.append(bytes(answer[at + 1 : end]))
        at = end
    return keys, answer[0] != 0
