"""Sheds load when a small heap is short: peers and the log go before clients.

An ESP32 raises no MemoryError when its heap is full. It takes its radio's memory instead, and never
gives that back. So whoever loads code asks here first; raft/limits.py says for how much.
"""

import gc

from raft.interpreter import forget, free_heap


def make_room(node, size: int) -> bool:
    """Free `size` bytes of heap, with the least harm to clients; whether they are free."""
    if free_heap() < size:
        gc.collect()
        if free_heap() < size:
            _evict_code(node)
            gc.collect()
            if free_heap() < size:
                node.gate.forget_all()
                gc.collect()
    return free_heap() >= size


def _evict_code(node) -> None:
    """Unload what clients have caused the node to load. They ask again."""
    if node.evict:
        node.evict()
    node.service.told, node.service.watching = (0,), None
    forget("raft.server", "status")
    forget("raft.server", "watchers")
    if not node.app_watches:
        node.changes = node.sessions.machine.default.on_change = None
        forget("raft.fsm", "changes")
