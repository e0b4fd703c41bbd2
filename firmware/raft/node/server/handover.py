"""Hands leadership to another voter because the app can't do a leader's work on this one."""

from raft.refusals import Refused


def hand_over(node, task: str) -> bool:
    """Whether a transfer has begun. task: the name of the one that fails here.

    The successor is the next voter by id, so that each gets its turn. The task may bring it down,
    so a majority has to be left without it. One with a lower priority would only hand back.
    """
    core = node.core
    members = core.members
    fit = [peer for peer in members.voters if peer in core.peers and core.peers[peer].is_fit()]
    if not core.leading or len(fit) < members.quorum:
        return False
    fit = [peer for peer in fit if not core.peers[peer].is_overfull]
    fit = [peer for peer in fit if members.priority(peer) >= members.priority(node.id)]
    if not fit:
        return False
    successor = min([peer for peer in fit if peer > node.id] or fit)
    try:
        core.transfer(successor)  # the node's next tick sends it
    except Refused:
        return False  # another one is under way
    node.events("handover", task=task, to=successor)
    return True
