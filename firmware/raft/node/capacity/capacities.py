"""The resident part of this package: its state, and the events that call for a review."""

from raft.node.capacity.causes import APPLIED, CHANGED, EMPTIED, TICK

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.capacity import CapacityNode
    from raft.node.capacity.overfull import Relief

NO_EPOCH = b"\0\0\0\0"  # A node with another machine in the store's place has no table.
PUBLISH_TICKS = 3  # A new leader serves its clients before it loads the code to log the table.


class Capacities:
    """What a node knows from the cluster's table (table.py). Only this package assigns to it."""

    # These exist once the node has been overfull: see `overfull.wait`.
    overfull_ticks: int
    announce_at: int
    led_ticks: int
    offers: int

    def __init__(self, node: "CapacityNode", has_table: bool) -> None:
        self._node = node
        self.epoch = b"" if has_table else NO_EPOCH  # four bytes, once it is known (publisher.py)
        self.smallest: int = node.id  # the member whose capacity is the store's limit
        self.published_term = 0  # A leader logs the table unless this is its term.
        self.recovered_term = 0  # the term in which `raftctl recover` has made this node lead
        self.review_in = 0  # A review is due when the ticks count this down to 0.
        self.review_above = 0  # It is also due when the store takes more bytes than this.
        self.relief: "Relief | None" = None  # the snapshot that it is sending to overfull members

    def on_tick(self) -> None:
        core = self._node.core
        if core.leading and self.published_term != core.term:
            self.review_in = min(self.review_in or PUBLISH_TICKS, PUBLISH_TICKS)
        if self.review_in and core.leader and not self._node._has_backlog:
            self.review_in -= 1
            if not self.review_in:
                self._review(TICK)

    def on_entry_applied(self, data: bytes) -> None:
        """Call it if the entry may concern the table, or the store exceeds `review_above`."""
        self._review(APPLIED, data)

    def on_node_changed(self) -> None:
        """The node has another role or other members, or has restored a snapshot."""
        self._review(CHANGED)

    def on_peer_started(self, peer: int, version: int) -> None:
        """The peer may have another version now."""
        kv = self._node.own_kv
        self.published_term = 0
        if version < kv.version:
            kv.version, kv.outdated = version, peer
            self.review_in = 1

    def on_member_added(self) -> None:
        """The table lacks the new member's version."""
        self.published_term = 0

    def on_trial_ended(self) -> None:
        """The node may now announce all that its version can do."""
        self.published_term = 0
        self.review_in = 1

    def _review(self, cause: int, data: bytes = b"") -> None:
        """Load review.py and run it. data: of the entry, if the cause is APPLIED."""
        node = self._node
        try:
            from raft.node.capacity.review import review
        except MemoryError:
            if node.counted() <= node.own_max_bytes:
                raise
            node.own_kv.reset()
            return self._review(EMPTIED)
        review(node, cause, data)
