"""One node of the search: the shipped code, opened from a hashable state and frozen again."""

from types import SimpleNamespace
from typing import NamedTuple

from raft import config
from raft.consensus.memory_log import MemoryLog
from raft.consensus.raft import Raft
from raft.node.founding import first_id, meeting, voting
from raft.node.founding.claims import MAX_ID, claim_in, is_familiar, own_claim, packed_claim

ID_GAP = 100  # between first ids, so that a renewed id differs from all others


class Project(NamedTuple):
    """What cluster.toml says."""

    listed: tuple
    founders: tuple


class State(NamedTuple):
    """A node between two steps, when it is a follower without a leader."""

    id: int
    project: Project  # as the node has read it
    term: int = 0
    vote: int = 0
    doubt: int = 0
    entries: tuple = ()
    founding: bytes = b""
    # A restart loses the rest.
    is_withheld: bool = False
    admitted: frozenset = frozenset()
    foreign: tuple = ()
    replies: tuple = ()
    left_ids: tuple = ()

    @property
    def claim(self):
        return claim_in(self.founding)


class Node:
    """It has those parts of `raft.node.node.Node` that the founding uses."""

    about = ()
    now = 0  # No time passes in the search: of three nodes, a leader and its peer are a majority.

    def __init__(self, state, rank=0):
        self.id, self.project, self.rank = state.id, state.project, rank
        self.entries, self.admitted = list(state.entries), set(state.admitted)
        self.has_new_incarnation = False
        place = {"host": "", "port": 1, "client_port": 2}
        listed = {*self.project.listed, self.id}
        peers = {id: {**place, "join": id not in self.project.founders} for id in listed}
        self.core = Raft(
            self.id, config.founders(self.id, peers), MemoryLog(self.entries), state.term,
            state.vote, self.draw, doubt=state.doubt,
        )  # fmt: skip
        self.core.recovery.is_new |= state.is_withheld
        self.store = SimpleNamespace(founding=state.founding, save_founding=self._save)
        self.seal = SimpleNamespace(begin=self._end_sessions)
        self.greeter = SimpleNamespace(
            foreign=dict(state.foreign), replies=dict(state.replies), look=lambda: None,
            left_ids=state.left_ids, _places=peers, first_led=(0, 0),
        )  # fmt: skip

    def draw(self, low, high):
        return low + ID_GAP * self.rank if (low, high) == (first_id.MIN_ID, MAX_ID) else low

    def events(self, what, **fields):
        assert what == "foreign", f"node {self.id} reports {what}"

    def _save(self, record):
        self.store.founding = record

    def _end_sessions(self, is_trial):
        self.admitted.clear()
        self.has_new_incarnation = True

    def greet(self, peer):
        """Take the peer's reply to a hello."""
        claim = packed_claim(peer, self.id)
        if is_familiar(self, peer.id, claim) or meeting.admit_claim(self, peer.id, claim):
            self.admitted.add(peer.id)

    def sent(self):
        """Make everything durable, and return the messages."""
        messages = []
        while ready := self.core.ready():
            messages += ready.early + ready.after
            ready.early.clear()  # Otherwise the core would reuse them.
            ready.after.clear()
            self.core.advance()
        return messages

    def frozen(self):
        core, greeter = self.core, self.greeter
        has_vote = core.role_name() not in ("learner", "out")
        assert has_vote == (not voting.no_vote(self)), "the core and the stated rule disagree"
        # Only a founder that has yet to join acts on what its peers have said.
        is_undecided = 0 < own_claim(self).stage < meeting.WRITTEN
        heard = (
            tuple(sorted(d.items())) * is_undecided for d in (greeter.foreign, greeter.replies)
        )
        return State(
            self.id, self.project, core.term, core.vote, core.doubt, tuple(self.entries),
            self.store.founding, core.recovery.is_new, frozenset(self.admitted), *heard,
            greeter.left_ids * is_undecided,
        )  # fmt: skip


def started(state, project, rank):
    """The node after a start with its flash. rank: of a first id among those of the others."""
    node = Node(State(state.id, project, *state[2:7]), rank)
    if not state.entries:
        first_id.prepare(node, not project.founders)
    return node.frozen()
