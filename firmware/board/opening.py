"""Opens a board's node on its flash. Loaded for the start only."""

from board.storage import identity
from board.storage.flash import raft_partition


def open_node(node) -> None:
    """Raises what `Node.open` does."""
    node.open(getattr(node, "log_device", None) or raft_partition(), identity)
    identity.restore_commit(node)
