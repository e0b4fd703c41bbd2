"""Says whether a node may vote, and why not (design/raft.md, "Who may vote")."""

# The linker replaces constants. Any other name would nest a third import within a hello, and a
# short heap would load that module a second time.
from raft.node.founding.claims import FRESH, LATE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.founding import FoundingNode

# What a node with an empty log has learnt from a peer, in `Greeter.replies`
AWAITED = 0  # The cluster exists, so this voter has to reply before it can be founded afresh.
EMPTY = 1  # The peer knows of no entries that this node could have lost.
NOT_MET = 2  # Its founding has entries, and has never met an earlier log of this founder.
MET = 3  # Its founding may have entries, and may have relied on a log of this node.


def why_no_vote(is_out: bool, doubt: int, stage: int, replies: list, is_voter: bool) -> str:
    """The reason, or an empty string if the node may vote."""
    if is_out:
        return "removed"
    if doubt:
        return "untrusted"
    if stage == LATE or stage == FRESH and MET in replies:
        return "empty"
    if stage == FRESH and NOT_MET in replies:
        return "late"
    if stage == FRESH and AWAITED in replies:
        return "cluster_exists"
    return "" if is_voter else "not_voter"


def no_vote(node: "FoundingNode") -> str:
    from raft.node.founding.claims import own_claim

    return _no_vote_at(node, own_claim(node).stage)


def _no_vote_at(node: "FoundingNode", stage: int) -> str:
    core, replies = node.core, list(node.greeter.replies.values())
    is_voter = node.id in core.members.voters
    return why_no_vote(core.is_out, core.doubt, stage, replies, is_voter)


def review_vote(node: "FoundingNode", stage: int) -> None:
    """Apply the rule to an empty log. The core applies it to all others."""
    if not (node.core.log.last or node.core.doubt):
        node.core.recovery.withhold_vote(_no_vote_at(node, stage) != "")
