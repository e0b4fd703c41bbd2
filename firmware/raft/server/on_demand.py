"""Loads the code that a node seldom needs, and unloads it again where the heap is small."""

from raft.interpreter import SMALL_HEAP, forget, unload
from raft.limits import REVIEW_BYTES
from raft.server.memory import make_room

DEFER_TICKS = 10  # of a review for which the heap has no room


def review_capacity(node, data) -> None:
    """See `review` in capacity.py."""
    is_loaded = node.core.leading and node.relief
    if SMALL_HEAP and not is_loaded and not make_room(node, REVIEW_BYTES) and data is None:
        if node.compaction.writer or node.service.writes:  # these will free their memory
            node.review_in = DEFER_TICKS
            return
    try:
        from raft.server.capacity import review
    except MemoryError:
        if node.counted() <= node.own_max_bytes:
            raise
        node.own_kv.reset()
        node.review(False)
        return
    if not review(node, data, _publish_table) and SMALL_HEAP:
        unload("raft.server", "capacity")


def _publish_table(node) -> bool:
    from raft.server.publisher import publish

    return publish(node)


def unload_snapshot_code(core) -> None:
    if not core.log.coming:
        forget("raft.consensus", "snapshot_in")
        forget("raft.storage", "write_out")
    if not any([peer.snapshot for peer in core.peers.values()]):
        forget("raft.consensus", "snapshot_out")
