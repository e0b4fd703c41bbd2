"""The checksum of the keys and values, by which a verdict finds replicas that differ."""

import sys
from binascii import crc32
from hashlib import sha256

from raft.interpreter import IS_CPYTHON, SMALL_HEAP
from raft.state.blobs import SHORT_VALUE, TAIL_BYTES, size_of

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.report import ReportedNode
    from raft.state.kv import KeyValue

PRIME = 999999937
# A larger store is read in the course of several statuses, so that heartbeats stay on time.
KEYS_PER_STATUS = 20000 if IS_CPYTHON else 200 if sys.platform == "esp32" else 600
LONG_RECORD_KEYS = 3  # A long record takes about as much time as so many short ones.
# A wrong repair (storage/repair.py) can keep the CRC of a value above this length. So such values
# are also hashed whole, about READ_BYTES of them at each index.
CRC_BYTES, READ_BYTES = 375, 4096


def store_fields(node: "ReportedNode") -> dict:
    """`checksum`: [applied index, checksum there] of the last complete pass; empty before one."""
    kv = node.sessions.machine.default
    if not (hasattr(kv, "_buckets") and node.compaction.restored):
        return {}
    result, paused = getattr(kv, "checksum_pass", ([], None))
    # In a small heap a write restarts the pass, because a copy would keep overwritten records.
    if not paused or SMALL_HEAP and paused[0] != node.applied:
        buckets = kv._buckets if SMALL_HEAP else kv._buckets[:]
        paused = node.applied, 1 + kv.outside // READ_BYTES, buckets, 0, 0
    index, shares, buckets, at, total = paused
    left = KEYS_PER_STATUS
    while left >= 0 and at < len(buckets):
        # The hashes are summed, because each node has its keys in another order.
        for record in buckets[at]:
            if record[0]:  # The table is left out: it is no key of the user's.
                if type(record) is bytearray or len(record) - record[0] > 1 + SHORT_VALUE:
                    crc = _long_hash(kv, record, index, shares)
                    left -= LONG_RECORD_KEYS
                else:
                    crc = crc32(record)
                    left -= 1
                total += crc * crc  # Squared, since linear differences could cancel out.
        at += 1
    if at < len(buckets):
        if SMALL_HEAP and result and result[0] != index:
            result = []  # A survey then repeats its request at once, before the next write.
        kv.checksum_pass = result, (index, shares, buckets, at, total)
    else:
        result = [index, total % PRIME]
        if hasattr(kv, "checksum_pass"):  # A store that one status reads needs no heap for this.
            kv.checksum_pass = result, None
    return {"checksum": result}


def _long_hash(kv: "KeyValue", record: bytearray, index: int, shares: int) -> int:
    """The same number whether the value is in RAM or in flash."""
    end, is_blob = 1 + record[0], type(record) is bytearray
    if is_blob:  # It has its value's CRC.
        crc = crc32(record[:end], int.from_bytes(record[-TAIL_BYTES:][:4], "little"))
    else:
        crc = crc32(record[:end], crc32(record[end:]))
    if size_of(record) - end > CRC_BYTES and (crc + index) % shares == 0:
        crc = crc32(sha256(kv.blobs.see(record) if is_blob else record[end:]).digest(), crc)
    return crc
