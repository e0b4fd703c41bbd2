"""The checksum of the keys and values, by which a verdict finds replicas that differ."""

from binascii import crc32
from hashlib import sha256

from raft.interpreter import IS_CPYTHON, SMALL_HEAP
from raft.values.blobs import SHORT_VALUE, TAIL_BYTES, size_of
from raft.values.records import records_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterator

    from raft.kv import KeyValue
    from raft.node import Node

PRIME = 999999937
# A larger store is read in the course of several statuses, so that heartbeats stay on time.
KEYS_PER_STATUS = 20000 if IS_CPYTHON else 600
# A wrong repair (storage/repair.py) can keep the CRC of a value above this length. So such values
# are also hashed whole, about READ_BYTES of them at each index.
CRC_BYTES, READ_BYTES = 375, 4096


def store_fields(node: "Node") -> dict:
    """`checksum`: [applied index, checksum there] of the last complete pass; empty before one."""
    kv = node.sessions.machine.default
    if not (hasattr(kv, "_buckets") and node.compaction.restored):
        return {}
    if SMALL_HEAP:
        return {"checksum": [node.applied, sum(_hashes(kv, node.applied)) % PRIME]}
    result, paused = getattr(kv, "checksum_pass", ([], None))
    index, total, hashes = paused or (node.applied, 0, _hashes(kv, node.applied))
    for count, number in enumerate(hashes):
        total += number
        if count == KEYS_PER_STATUS:
            paused = index, total, hashes
            break
    else:
        result, paused = [index, total % PRIME], None
    kv.checksum_pass = result, paused
    return {"checksum": result}


def _hashes(kv: "KeyValue", index: int) -> "Iterator[int]":
    """One number for each key. They are summed, because each node has its keys in another order."""
    shares = 1 + kv.outside // READ_BYTES
    for record in records_in(kv._buckets if SMALL_HEAP else kv._buckets[:]):
        end, is_blob = 1 + record[0], type(record) is bytearray
        size = size_of(record) - end
        if size <= SHORT_VALUE:
            crc = crc32(record)
        elif is_blob:  # It has its value's CRC.
            crc = crc32(record[:end], int.from_bytes(record[-TAIL_BYTES:][:4], "little"))
        else:
            crc = crc32(record[:end], crc32(record[end:]))
        if size > CRC_BYTES and (crc + index) % shares == 0:
            crc = crc32(sha256(kv.blobs.see(record) if is_blob else record[end:]).digest(), crc)
        if record[0]:  # The table is left out, because earlier versions keep less of it.
            yield crc * crc  # Squared, since linear differences could cancel out.
