"""A leader that is heard but gets nothing done gives way. Loaded when `Node.stuck` grows.

Check-quorum only notices a leader whose heartbeats fail. Its log may also be full, or its link may
lose the long datagrams that carry entries.
"""

from raft.consensus.rpc import MAX_DATA


def give_way(node) -> None:
    core, leading = node.core, node.core.leading
    fit = sorted([peer.node for peer in leading.peers.values() if peer.votes and peer.is_fit()])
    if leading.leadership_transfer.target or len(fit) < core.members.quorum:
        return  # the others can't do without this node
    cause = "no_commit" if node.store.has_room(MAX_DATA) else "log_full"
    if core.commit == core.log.last:
        # To each in turn. One whose log is full too ignores that, which costs no entry.
        leading.leadership_transfer.start(fit[node.stuck % len(fit)])
    elif node.stuck & node.stuck - 1:
        return  # ever more seldom: the followers may be the cause, and elections fill their logs
    else:
        core.give_way()  # no transfer: a successor would first need the entries that don't arrive
        core.postpone_election(2 * core.election_high)  # The others campaign first.
    node.events("stuck", cause=cause)
