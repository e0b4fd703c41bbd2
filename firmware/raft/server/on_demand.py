"""Loads the code that reviews the cluster's capacity, if the heap has room for it."""

from raft.interpreter import SMALL_HEAP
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
    review(node, data, _publish_table)


def _publish_table(node) -> bool:
    from raft.server.publisher import publish

    return publish(node)
