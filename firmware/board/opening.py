"""Opens a board's node on its flash. Loaded for the start only."""

from board.storage import identity
from board.storage.flash import raft_partition


def open_node(node, tasks) -> None:
    """Raises what `Node.open` does."""
    postponed: list = []
    node.open(getattr(node, "log_device", None) or raft_partition(), identity, postponed)
    identity.restore_commit(node)
    if postponed:
        from board.supervision.last_repair import LastRepair

        tasks.parts.append(LastRepair(tasks, node, postponed[0].carry_out))
