"""The cases in which a node takes the id of another founding."""

from raft.founding.claims import (
    FRESH,
    LATE,
    LEADING,
    MAX_ID,
    UNMARKED,
    WRITTEN,
    Claim,
    own_claim,
    record_of,
)

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.runtime.wiring import Wiring

MAX_STEP = 1 << 16  # by which an id falls when founders begin again


def consider(node: "Wiring", own: Claim, peer: int, theirs: Claim) -> None:
    """The peer has another founding. Join that if it is safe."""
    core = node.core
    if own.stage >= WRITTEN:
        if theirs.vouches and own.id in (UNMARKED, theirs.former):
            _adopt(node, theirs, LATE)
    elif theirs.stage == LEADING:
        if not core.leader:
            core.withhold_vote(True)
            _adopt(node, theirs, LATE)
    elif own.stage != LATE and LATE < theirs.stage < WRITTEN and not node.greeter.foreign:
        # The candidate that it has voted for may have won, unless that is this peer.
        if core.vote in (0, node.id, peer):
            _agree(node, own, peer, theirs)


def _agree(node: "Wiring", own: Claim, peer: int, theirs: Claim) -> None:
    """Founders with empty logs settle on one id: that of the later stage, or else the lower one.

    A founder that has lost an id may have lost entries with it, so the others begin again with a
    lower one. After an election they can't, because some node may have entries with their id.
    """
    if (theirs.stage, -theirs.id) > (own.stage, -own.id):
        if node.id in theirs.absent or not _may_renew(theirs):
            _adopt(node, theirs, theirs.stage)
    elif _may_renew(own) and peer not in own.absent and peer in node.core.members.ids:
        own.id, own.absent = max(1, own.id - node.draw(1, MAX_STEP)), node.core.members.ids
        _adopt(node, own, FRESH)


def _may_renew(claim: Claim) -> bool:
    return claim.stage == FRESH and claim.id != UNMARKED


def refound(node: "Wiring") -> None:
    """Call it right after `Core.recover`, so that the nodes that were left out become foreign."""
    own = own_claim(node)
    own.id, own.former = node.draw(1, MAX_ID), own.id
    own.joined = list(node.core.members.others)
    _adopt(node, own, LATE)


def _adopt(node: "Wiring", claim: Claim, stage: int) -> None:
    """A new incarnation ends all sessions, so each peer is checked against the new id."""
    claim.absent = [id for id in claim.absent if id != node.id]
    save(node, claim, stage)
    if not node.core.log.last:
        node.core.give_way()  # The votes that it has collected are of the other founding.
    node.greeter.foreign.clear()
    node.seal.begin("trial" in node.about)
    node.greeter.look()


def save(node: "Wiring", claim: Claim, stage: int) -> None:
    """Make that the record of the node's founding."""
    try:
        node.store.save_founding(record_of(claim, stage))
    except MemoryError as e:  # The service would drop the hello, and go on with half a write.
        raise RuntimeError(repr(e))
    if not (node.core.term or claim.absent):
        node.core.put_off_campaign(0)  # All founders have gathered: see first_id.py.
