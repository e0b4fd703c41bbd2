"""Gives a node with an empty log the id that it proposes for a founding. Loaded for the start."""

from raft.founding.claims import FRESH, LATE, MAX_ID, claim_in, own_claim, record_of

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.runtime.wiring import Wiring

MIN_ID = 1 << 24  # leaves room for the lower ids of adoption.py
# The first election waits this long for founders that are absent. So nodes that start together
# all have a vote from the beginning, and a peer with entries has the time to reply.
GATHER_MS = 1500


def prepare(node: "Wiring", has_peers: bool) -> None:
    """A node that has taken part in an election keeps its id, so that the founding can go on."""
    core, store = node.core, node.store
    if not (store.founding and core.term):
        stage = FRESH if node.id in core.members.voters else LATE
        claim = claim_in(b"")
        claim.id = node.draw(MIN_ID, MAX_ID)
        claim.absent = [id for id in core.members.ids if id != node.id]
        store.founding = record_of(claim, stage)
        core.put_off_campaign(GATHER_MS if has_peers else 0)
    if own_claim(node).stage == LATE and not core.doubt:
        core.withhold_vote(True)
