"""Gives a node with an empty log the id that it proposes for a founding. Loaded for the start."""

from raft.node.founding.claims import FRESH, LATE, MAX_ID, claim_in, own_claim, record_of
from raft.node.founding.voting import AWAITED, review_vote

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.founding import FoundingNode

MIN_ID = 1 << 24  # leaves room for the lower ids of adoption.py


def prepare(node: "FoundingNode", cluster_exists: bool) -> None:
    """A founder's id is durable before a peer hears it, so only the loss of its log loses it."""
    core, store = node.core, node.store
    is_founder = node.id in core.members.voters
    was_founder = claim_in(store.founding).stage != LATE
    # The library makes a founder of each address, so there a node remembers that it met a leader.
    is_kept = store.founding and (core.term or "library" in node.about and not was_founder)
    if not (is_kept or is_founder and was_founder):
        claim = claim_in(b"")
        claim.id = node.draw(MIN_ID, MAX_ID)
        claim.absent = [id for id in core.members.ids if id != node.id]
        store.founding = record_of(claim, FRESH if is_founder else LATE)
        if is_founder and claim.absent:
            store.save_founding(store.founding)
    if cluster_exists:
        node.greeter.replies = {id: AWAITED for id in core.members.voters if id != node.id}
    review_vote(node, own_claim(node).stage)
