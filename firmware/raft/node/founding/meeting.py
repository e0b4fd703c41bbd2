"""Decides whether a node exchanges Raft messages with a peer: only if both have one founding."""

from raft.members import MAX_MEMBERS
from raft.node.founding.claims import (
    FRESH,
    LATE,
    LEADING,
    PARTNER,
    UNMARKED,
    VOTING,
    WRITTEN,
    Claim,
    has_joined,
    own_claim,
)
from raft.node.founding.voting import EMPTY, review_vote

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.founding import FoundingNode

FOREIGN_CHECKS = 6  # A refused peer asks again about once per check, and some hellos get lost.


def admit_claim(node: "FoundingNode", peer: int, claim: bytes) -> bool:
    """Act on the peer's claim. Returns whether the two may exchange Raft messages now."""
    own, theirs = own_claim(node), Claim(claim)
    if own.id != theirs.id:
        from raft.node.founding.adoption import consider

        consider(node, own, peer, theirs)
        own = own_claim(node)
    is_same = own.id == theirs.id
    if is_same:
        if own.stage < WRITTEN:
            node.greeter.replies[peer] = EMPTY
        note_present(node, own, peer, theirs)
        _check_age(node, peer, theirs)
        if node.core.doubt and _is_partner(node, peer, theirs):
            node.core.recovery.accept_partner(peer)
    will_adopt = theirs.id in (UNMARKED, own.former) and has_joined(node, own, peer)
    is_foreign = theirs.stage >= WRITTEN and not (is_same or will_adopt)
    note_foreign(node, peer, theirs.stage if is_foreign else 0)
    review_vote(node, own_claim(node).stage)
    # A founder without a vote goes on asking, until it has one or has joined a leader.
    return is_same and not (node.core.recovery.is_new and own.stage == FRESH)


def note_present(node: "FoundingNode", own: Claim, peer: int, theirs: Claim) -> None:
    """Remember that the peer has joined, whom it knows of, and whether an election has begun."""
    members = node.core.members
    absent = [id for id in own.absent if id != peer and id in theirs.absent]
    joined = {id for id in own.joined + theirs.joined + [peer] if id not in members.voters}
    joined = {id for id in joined if len(joined) <= MAX_MEMBERS or id in members.ids}
    is_behind = own.stage == FRESH < theirs.stage
    if own.id != UNMARKED and (absent != own.absent or joined - set(own.joined) or is_behind):
        from raft.node.founding.adoption import save

        own.absent, own.joined = absent, sorted(joined)
        stage = VOTING if is_behind else own.stage
        save(node, own, LATE if node.core.log.last else stage)


def note_foreign(node: "FoundingNode", peer: int, stage: int) -> None:
    """stage: of the peer's log, if that has entries of another founding; else 0."""
    foreign = node.greeter.foreign
    if stage and peer not in foreign and node.core.log.last:
        node.events("foreign", peer=peer)
    has_led = foreign.pop(peer, False)
    if stage:
        foreign[peer] = has_led or stage == LEADING
        node.greeter.foreign_checks = FOREIGN_CHECKS


def _is_partner(node: "FoundingNode", peer: int, theirs: Claim) -> bool:
    """Whether the peer is the only other member, and so has every committed entry.

    One that leads may still count on the lost entries, but soon steps down. One that the
    configuration doesn't list may have been removed by a lost entry.
    """
    return theirs.vouches == PARTNER and theirs.stage != LEADING and peer in node.greeter._places


def _check_age(node: "FoundingNode", peer: int, theirs: Claim) -> None:
    """A log that has less than a peer has seen in it is an older copy."""
    core = node.core
    if (
        core.log.last
        and not core.doubt
        and (core.term, core.log.last) < (theirs.term, theirs.index)
    ):
        core.recovery.distrust_log()
        node.events("old_copy", peer=peer, last=core.log.last)
