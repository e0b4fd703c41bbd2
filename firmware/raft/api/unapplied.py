"""Finds the keys that a restarted node may have had later values of.

Until it hears a leader, a node applies its log only up to the commit index that it has stored. It
may have applied the rest too before it stopped.
"""

from raft.consensus.rpc import COMMAND, MAX_DATA
from raft.fsm.machines import EXPIRING
from raft.interpreter import SMALL_HEAP
from raft.values.blobs import HEAD_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.raft import Raft

# Beyond these bounds, the search would hold up the node or fill its heap.
MAX_ENTRIES, MAX_KEYS = (128, 16) if SMALL_HEAP else (1024, 1024)
TTL_BYTES = 4


def unapplied_keys(core: "Raft") -> "list[bytes] | None":
    """The keys that entries after the commit index name; None if there are too many."""
    keys: "list[bytes]" = []
    index = core.commit + 1
    if core.log.last - core.commit > MAX_ENTRIES:
        return None
    while index <= core.log.last:
        for _, kind, data in core.log.slice(index, MAX_DATA // 4, HEAD_BYTES):
            index += 1
            if SMALL_HEAP and type(data) is bytearray:
                data = core.log.store.blobs.load(data)
            key = _key_in(data) if kind == COMMAND else b""
            if key and key not in keys:
                keys.append(key)
        if len(keys) > MAX_KEYS:
            return None
    return keys


def _key_in(data: bytes) -> bytes:
    """Empty unless it is a command of the store (fsm/machines.py and kv.py have the format)."""
    if data[HEAD_BYTES : HEAD_BYTES + len(EXPIRING)] == EXPIRING:
        at = HEAD_BYTES + len(EXPIRING) + TTL_BYTES + 1
    elif data[HEAD_BYTES : HEAD_BYTES + 1] == b"\0":
        at = HEAD_BYTES + 2
    else:
        return b""
    return bytes(data[at + 1 : at + 1 + data[at]]) if at < len(data) else b""
