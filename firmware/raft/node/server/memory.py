"""Sheds load when a small heap is short: peers and the log go before clients.

An ESP32 raises no MemoryError when its heap is full. It takes its radio's memory instead, and never
gives that back. So whoever loads code asks here first; raft/limits.py says for how much.
"""

import gc
import sys

from raft.interpreter import SMALL_HEAP, free_heap
from raft.limits import RESUME_STATUS_BYTES, STATUS_BYTES
from raft.loader import keep_status_code, unload_idle

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.server import ServingNode


def make_room(node, size: int) -> bool:
    """Free `size` bytes of heap, with the least harm to clients; whether they are free."""
    return _evict_for(node, size) or drop_history_for(node, size)


def has_room_for_status(node) -> bool:
    """Whether its code can be loaded, or is loaded and has room for the rest of a status.

    peer_fields.py is the first part of every page.
    """
    return (
        not SMALL_HEAP
        or "raft.node.report.peer_fields" in sys.modules and free_heap() >= RESUME_STATUS_BYTES
        or _evict_for(node, STATUS_BYTES)
    )  # fmt: skip


def _evict_for(node: "ServingNode", size: int) -> bool:
    """Free what only costs clients a retry. Returns whether `size` bytes are free."""
    if free_heap() >= size:
        return True
    unload_idle()
    gc.collect()
    if free_heap() >= size:
        return True
    _evict_code(node)
    gc.collect()
    if free_heap() >= size:
        return True
    node.gate.forget_all()
    gc.collect()
    return free_heap() >= size


def drop_history_for(node: "ServingNode", size: int) -> bool:
    """Free the recent changes and printed lines. Returns whether `size` bytes are free.

    This is the last resort, because watches then get `Gone`, and `raftctl logs` misses lines.
    """
    if (node.changes or node.evict) and free_heap() < size:
        if node.evict:
            node.evict()
        node.drop_changes()
        gc.collect()
    return free_heap() >= size


def _evict_code(node) -> None:
    """Unload what clients have caused the node to load. They ask again."""
    node.service.watching = None
    keep_status_code(False)
    unload_idle()
