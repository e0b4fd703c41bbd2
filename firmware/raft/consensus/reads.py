"""Linearizable reads (dissertation 6.4), leases, and the age of a stale read.

A read must reflect every command that was committed before it began. The leader notes its commit
index, the *read index*, and confirms that it still leads by a round that a majority acknowledges.
The read is answered once that index is applied. Any other node asks the leader for a read index.
"""

from raft.consensus.constants import NOBODY
from raft.consensus.rpc import MAX_NUMBER, READ_ASK, READ_REPLY
from raft.interpreter import MAY_LEASE
from raft.refusals import NotLeader

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Message

LEASE = 3, 4  # A lease's share of the minimum election timeout.

# The places in a pending read. The origin is the node that has asked, or NOBODY for the leader's
# own driver. The round is 0 until one is assigned, together with the read index.
TOKEN, INDEX, ROUND, ORIGIN = 0, 1, 2, 3


class ReadRequests:
    """Any node's reads. A follower has at most one request under way, for all that have waited."""

    def __init__(self, core: "Raft") -> None:
        self.core = core
        self.waiting: list = []  # The tokens of the reads that no request covers yet.
        self.sent: list = []  # Those that the request covers. It is empty without a leader.
        self.last_id = 0  # The id of that request.

    def add(self, token: object) -> None:
        if self.core.leading:
            self.core.leading.read_queue.add(token, NOBODY)
        elif self.core.leader == NOBODY:
            raise NotLeader("node %d knows no leader" % self.core.node)
        else:
            self.waiting.append(token)

    def start_request(self) -> None:
        if not self.sent and self.core.leader != NOBODY:
            self.sent, self.waiting = self.waiting, []
            # The ids start at random, because replies from before a restart may still arrive.
            self.last_id = (self.last_id or self.core.draw(1, MAX_NUMBER)) % MAX_NUMBER + 1
            self.request()

    def request(self) -> None:
        self.core.request_elapsed = 0
        self.core.send_to(self.core.leader, READ_ASK).read_id = self.last_id

    def handle_reply(self, m: "Message") -> None:
        if m.src == self.core.leader and m.read_id == self.last_id:
            for token in self.sent:
                self.core.outbox.reads.append((token, m.confirmed_index))
            self.sent = []

    def withdraw(self) -> None:
        """The leader is lost, so the next one gets a new request."""
        if self.sent:
            self.waiting = self.sent + self.waiting
            self.sent = []

    def pass_to(self, leading: "Leading") -> None:
        """The node has become the leader."""
        for token in self.waiting:
            leading.read_queue.add(token, NOBODY)
        self.waiting.clear()

    def drop(self) -> None:
        self.waiting = []
        self.sent = []

    def age_ms(self) -> int:
        """See `Core.age_ms`."""
        core = self.core
        if core.leading:
            return core.leading.read_queue.age_ms()
        # A leader knows what is committed only once an entry of its own term is.
        if core.leader_commit > core.commit or core.log.term(core.commit) != core.leader_term:
            return MAX_NUMBER
        # That leader may have been deposed, which it notices by its second check of the quorum.
        return min(core.silence_ms + 2 * (core.election_high + core.heartbeat_ms), MAX_NUMBER)


class ReadQueue:
    """The reads that wait for the leader's confirmation."""

    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self.pending: list[list] = []  # The oldest is first. Each other node has at most one.

    def add(self, token: object, origin: int) -> None:
        """The token of another node's read is the id of its request."""
        if MAY_LEASE and self.leading.leases.is_held():
            return self._reply(token, self.leading.core.commit, origin)
        if origin:
            if [token, origin] in [[read[TOKEN], read[ORIGIN]] for read in self.pending]:
                return  # The node has repeated its request.
            self.pending = [read for read in self.pending if read[ORIGIN] != origin]
        self.pending.append([token, 0, 0, origin])

    def assign_round(self) -> None:
        """Give the new reads their read index, and make the next round confirm them."""
        commit = self.leading.core.commit
        # Until an entry of its own term is committed, a leader doesn't know the commit index.
        if self.pending[-1][ROUND] == 0 and commit >= self.leading.own_term_from:
            for read in self.pending:
                if read[ROUND] == 0:
                    read[INDEX] = commit
                    read[ROUND] = self.leading.last_round + 1
            self.leading.is_heartbeat_due = True

    def confirm(self) -> None:
        confirmed = self.leading.core.members.agreed(self.round_of)
        while self.pending and 0 < self.pending[0][ROUND] <= confirmed:
            token, index, _, origin = self.pending.pop(0)
            self._reply(token, index, origin)

    def round_of(self, node: int) -> int:
        """The latest round that a voter has acknowledged, as far as its replies count."""
        if node == self.leading.core.node:
            return self.leading.last_round
        peer = self.leading.peers[node]
        return 0 if peer.doubts else peer.acked_round

    def _reply(self, token: object, index: int, origin: int) -> None:
        if not origin:
            self.leading.core.outbox.reads.append((token, index))
            return
        self.leading.notices.release()  # That node has to learn that the index is committed.
        m = self.leading.core.send_to(origin, READ_REPLY)
        m.confirmed_index = index
        m.read_id = token  # type: ignore[assignment]

    def own_tokens(self) -> list:
        return [read[TOKEN] for read in self.pending if not read[ORIGIN]]

    def age_ms(self) -> int:
        leading = self.leading
        if leading.core.commit < leading.own_term_from:
            return MAX_NUMBER
        if MAY_LEASE and leading.leases.is_held() or not leading.other_voters:
            return 0
        return leading.ms_since(leading.quorum_check.last_at) + leading.quorum_check.interval_ms


class Leases:
    """Lets the leader answer reads without a round (dissertation 6.4.1).

    A follower elects no other leader within the minimum election timeout after it has received a
    round. A lease is shorter than that, so a follower's clock may run a third faster.
    """

    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self.are_on = leading.core.lease  # A transfer turns them off for the rest of the term.
        if MAY_LEASE:
            self._probe = 0  # The round whose acknowledgement will give the next lease, or 0.
            self._probe_at = 0  # When that round left.
            self._has_end = False  # Whether `_ends_at` is recent, and so hasn't wrapped.
            self._ends_at = 0

    def is_held(self) -> bool:
        """Whether no other node can lead just now, and the commit index is known."""
        if not self.are_on or self.leading.core.commit < self.leading.own_term_from:
            return False
        self._extend()
        left_ms = (self._ends_at - self.leading.clock) & MAX_NUMBER
        return self._has_end and left_ms <= self._length_ms()

    def renew(self) -> None:
        """A heartbeat is about to leave."""
        self._extend()
        if not self.is_held():
            self._has_end = False
        if not self._probe:
            self._probe = self.leading.last_round + 1
            self._probe_at = self.leading.clock

    def _extend(self) -> None:
        leading = self.leading
        if self._probe and leading.core.members.agreed(leading.read_queue.round_of) >= self._probe:
            self._probe = 0
            self._has_end = True
            self._ends_at = (self._probe_at + self._length_ms()) & MAX_NUMBER

    def _length_ms(self) -> int:
        share, of = LEASE
        return self.leading.core.election_low * share // of
