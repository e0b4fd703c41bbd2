"""Sheds load when a small heap is short: peers and the log go before clients.

An ESP32 raises no MemoryError when its heap is full. It takes its radio's memory instead, and never
gives that back. So whoever loads code asks here first; raft/limits.py says for how much.
"""

import gc
import sys

from raft.interpreter import SMALL_HEAP, free_heap
from raft.limits import CLIENT_CODE_BYTES
from raft.loader import keep_status_code, unload_idle


def make_room(node, size: int) -> bool:
    """Free `size` bytes of heap, with the least harm to clients; whether they are free."""
    if free_heap() < size:
        unload_idle()
        gc.collect()
        if free_heap() < size:
            _evict_code(node)
            gc.collect()
            if free_heap() < size:
                node.gate.forget_all()
                gc.collect()
    return free_heap() >= size


def has_room_for_status(node) -> bool:
    """Whether its code is loaded, or can be. node_fields.py is the first part to be unloaded."""
    return (
        not SMALL_HEAP
        or "raft.report.node_fields" in sys.modules
        or make_room(node, CLIENT_CODE_BYTES)
    )


def _evict_code(node) -> None:
    """Unload what clients have caused the node to load. They ask again."""
    if node.evict:
        node.evict()
    node.service.watching = None
    keep_status_code(False)
    node.drop_changes()
    unload_idle()
