"""Judges a peer of a version before 0.5.0, whose hellos have no claim, by its Raft messages.

A cluster that a version before 0.5.0 has founded has the id 0. Such versions send no id, so a later
founding admits their nodes only if those have joined it before, or if a pre-vote shows an empty
log.
"""

from raft.consensus.rpc import APPEND, PRE_VOTE, PRE_VOTE_REPLY, VOTE
from raft.founding.claims import FRESH, LEADING, UNMARKED, WRITTEN, claim_in, has_joined, own_claim
from raft.founding.meeting import compare, note_foreign, note_present
from raft.wire.messages import HEADER_BYTES, HIDDEN

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node import Node
    from raft.wire.seal import Key, Session


def admit_earlier(node: "Node", key: "Key", peer: int, incarnation: bytes) -> bool:
    """Whether the peer is known to belong to this founding. If it isn't, it gets a `Screen`."""
    own, sessions = own_claim(node), node.seal.sessions
    if own.id == UNMARKED or has_joined(node, own, peer):
        _let_in(node, peer)
        return True
    if node.seal.meet(key, peer, incarnation):
        sessions[peer] = Screen(node, peer, sessions[peer])
    if not hasattr(sessions[peer], "screened"):
        return True
    if node.core.leader:
        for other in sessions:  # Any of them may have seen the peer join.
            node.greeter.ask_later(other)
        _probe(node, peer)
    return False


def _probe(node: "Node", peer: int) -> None:
    """A new node is silent, but it answers a pre-vote, which changes nothing, in term 0."""
    sessions, probe = node.seal.sessions, node.core.outbox.new([], PRE_VOTE, peer)
    screen = sessions[peer]
    probe.term, sessions[peer] = 1, screen.screened
    try:
        node._send([probe])
    finally:
        sessions[peer] = screen


def _let_in(node: "Node", peer: int) -> None:
    own, session = own_claim(node), node.seal.sessions.get(peer)
    note_present(node, own, peer, own)
    note_foreign(node, peer, 0)
    if session and hasattr(session, "screened"):
        node.seal.sessions[peer] = session.screened
        node.met(peer, session.incarnation)


class Screen:
    """Takes the place of a session. It reads the peer's frames, and lets none pass either way."""

    hides = None
    sent = key_number = 0

    def __init__(self, node: "Node", peer: int, session: "Session") -> None:
        self.screened = session
        self.incarnation = session.incarnation
        self._node, self._peer, self._stage = node, peer, 0

    def close(self, buf: bytearray, view: memoryview, n: int) -> int:
        return 0

    def was_there(self, frame: memoryview, n: int) -> bool:
        return self.screened.was_there(frame, n)

    def open(self, frame: memoryview, n: int) -> bool:
        if not self.screened.open(frame, n):
            return False
        self._node.codec.repeated -= 1  # The codec will count this sound frame as a replay.
        stage = _stage_in(frame)
        if stage and stage != self._stage:
            claim = claim_in(b"")
            claim.stage = self._stage = stage
            if compare(self._node, self._peer, claim) or stage == FRESH:
                _let_in(self._node, self._peer)
        return False


def _stage_in(frame: memoryview) -> int:
    """Of the sender's log; 0 if this frame doesn't tell."""
    if frame[1] == PRE_VOTE_REPLY:  # Only a node with an empty log grants the probe.
        is_empty = frame[HEADER_BYTES + 4] or not any(frame[HEADER_BYTES : HEADER_BYTES + 4])
        return FRESH if is_empty else 0
    if frame[1] in (PRE_VOTE, VOTE):
        return WRITTEN if any(frame[HEADER_BYTES + 4 : HEADER_BYTES + 8]) else FRESH
    return LEADING if frame[1] & ~HIDDEN == APPEND else 0
