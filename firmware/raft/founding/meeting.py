"""Decides whether a node exchanges Raft messages with a peer: only if both have one founding."""

from raft.founding.claims import (
    LATE,
    LEADING,
    WRITTEN,
    Claim,
    former_id,
    own_claim,
    record_of,
)


def admit_claim(node, peer: int, claim: bytes) -> bool:
    """Act on the peer's claim. Returns whether the two have the same founding now."""
    own, theirs = own_claim(node), Claim(claim)
    if own.id != theirs.id:
        from raft.founding.adoption import consider

        consider(node, own, peer, theirs)
        own = own_claim(node)
    is_same = own.id == theirs.id
    if is_same:
        node.greeter.survivors.pop(peer, None)
        note_present(node, own, [id for id in own.absent if id != peer and id in theirs.absent])
        _check_age(node, peer, theirs)
    is_foreign = theirs.stage >= WRITTEN and theirs.id not in (own.id, former_id(node, own, peer))
    note_foreign(node, own, peer, theirs.stage if is_foreign else 0)
    return is_same


def note_present(node, own: Claim, absent: list) -> None:
    """absent: those of `own.absent` that still are."""
    if len(absent) < len(own.absent):
        from raft.founding.adoption import save

        save(node, record_of(own.id, own.stage if own.stage < WRITTEN else LATE, absent))


def note_foreign(node, own: Claim, peer: int, stage: int) -> None:
    """stage: of the peer's log, if that has entries of another founding; else 0."""
    foreign = node.greeter.foreign
    if stage and peer not in foreign and own.stage >= WRITTEN:
        node.events("foreign", peer=peer)
    foreign.pop(peer, None)
    if stage:
        foreign[peer] = stage == LEADING
    if LATE < own.stage < WRITTEN and not node.core.term:
        # This founder may have lost a log of that founding, so it must not begin another.
        node.core.withhold_vote(bool(foreign))


def _check_age(node, peer: int, theirs: Claim) -> None:
    """A log that has less than a peer has seen in it is an older copy."""
    core = node.core
    if (
        core.log.last
        and not core.doubt
        and (core.term, core.log.last) < (theirs.term, theirs.index)
    ):
        core.distrust_log()
        node.events("old_copy", peer=peer, last=core.log.last)
