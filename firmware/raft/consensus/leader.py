"""Figure 2's rules for leaders: append, replicate, count and commit.

A `Leading` exists for one term of one node's leadership, so the leader's state is new after each
election. It sends in *rounds*: the messages that leave together have one number, which each reply
gives back, so a delayed reply can't pass for a recent one. progress.py has nextIndex and
matchIndex.

A first reading can skip the leader's parts: check_quorum.py, reads.py, membership.py, transfer.py,
non_voters.py, notices.py and cluster_time.py. Sections are those of raft.py.
"""

from raft.consensus import progress, rpc
from raft.consensus.check_quorum import QuorumCheck
from raft.consensus.cluster_time import ClusterTime
from raft.consensus.membership import Reconfiguration
from raft.consensus.non_voters import NonVoters
from raft.consensus.notices import CommitNotices
from raft.consensus.outbox import Twins
from raft.consensus.reads import Leases, ReadQueue
from raft.consensus.transfer import Transfer
from raft.interpreter import MAY_LEASE, SMALL_HEAP
from raft.refusals import Busy, Compacted, HandingOver, TooLong

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer
    from raft.consensus.progress import Progress
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Message


class Leading:
    """The state of `core` as the leader. voters_commit: the highest commit index of its voters."""

    def __init__(self, core: "Raft", voters_commit: int) -> None:
        self.core = core
        self.log = core.log
        self.peers: dict[int, Progress] = {}  # Each other member, by its id.
        self.other_voters: tuple[int, ...] = ()  # The ids of those that vote, in rising order.
        self.own_term_from = self.log.last + 1  # The entries from this index on are of this term.
        self.uncommitted = 0  # The bytes of data in this term's entries after the commit index.
        self.last_round = 0  # The latest round that has left. No reply can have a later one.
        self.is_heartbeat_due = True  # Leaders: on election, send a heartbeat to each server.
        self.has_more = False  # Whether a peer may lack entries that it can be sent now.
        self.clock = 0  # ms since the election. It wraps, so compare times with `ms_since`.
        self.heartbeat_at = 0  # When the last heartbeat left, or a round that did its job.

        self.quorum_check = QuorumCheck(self)
        self.read_queue = ReadQueue(self)
        self.leases = Leases(self)
        self.reconfiguration = Reconfiguration(self)
        self.leadership_transfer = Transfer(self)
        self.non_voters = NonVoters(self)
        self.notices = CommitNotices(self)
        self.cluster_time = ClusterTime(self)
        self.twins = Twins(self)

        self.track_members()
        # Entries of earlier terms commit only together with one of this term (5.4.2), so the
        # leader appends one at once. A cluster's first leader logs the initial members by it.
        if core.members_index:
            self.append(rpc.NOOP, b"")
        else:
            self.append(rpc.CONFIG, core.members.data)
            core.membership.adopt(self.own_term_from, core.members)
        if voters_commit > core.commit:
            self._learn_commit(core.node, voters_commit)

    def track_members(self) -> None:
        """Keep a Progress for each other member. Its nextIndex starts after the last entry."""
        node, members, peers = self.core.node, self.core.members, self.peers
        for other in members.ids:
            if other != node:
                votes = other in members.voters
                if other not in peers:
                    peers[other] = progress.Progress(other, self.log.last + 1)
                    peers[other].heard = votes  # A voter has until the second check to reply.
                peers[other].votes = votes
        for other in list(peers):
            if other not in members.ids:
                del peers[other]
        self.other_voters = tuple([other for other in members.voters if other != node])
        self.non_voters.track(tuple([other for other in members.others if other != node]))

    # Heartbeats

    def tick(self) -> None:
        """Leaders: repeat the heartbeat while idle, to prevent election timeouts (5.2)."""
        if self.quorum_check.is_due() and not self.quorum_check.passes():
            return
        if self.leadership_transfer.target and not self.leadership_transfer.check_deadline():
            return
        if self.ms_since(self.heartbeat_at) >= self.core.heartbeat_ms:
            self.heartbeat_at = self.clock
            self.is_heartbeat_due = True
            if self.leadership_transfer.target:
                self.leadership_transfer.send_timeout_now()
            if MAY_LEASE and self.leases.are_on:
                self.leases.renew()
        elif self.notices.is_held and not self.notices.due_ms():
            self.notices.release()
        if self.non_voters.ids:
            self.non_voters.send_due()

    def due_ms(self) -> int:
        due = max(0, self.core.heartbeat_ms - self.ms_since(self.heartbeat_at))
        return min(due, self.notices.due_ms()) if self.notices.is_held else due

    def ms_since(self, time: int) -> int:
        return (self.clock - time) & rpc.MAX_NUMBER

    # Commands

    def propose(self, kind: int, data: "Buffer") -> int:
        """Leaders: append a client's command (5.3). A proposal that is refused has no effect."""
        core = self.core
        if len(data) > rpc.MAX_DATA:
            raise TooLong("an entry has at most %d bytes, this one %d" % (rpc.MAX_DATA, len(data)))
        if self.leadership_transfer.target:
            raise HandingOver("node %d is about to lead" % self.leadership_transfer.target)
        if kind == rpc.COMMAND and core.admit:
            core.admit(data)
        if self.uncommitted and self.uncommitted + len(data) > core.uncommitted_bytes:
            raise Busy("%d bytes wait for commit: try again" % self.uncommitted)
        if not self.log.has_room(len(data)):
            raise Busy("the flash log is being compacted: try again")
        self.notices.on_proposal()
        self.append(kind, data)
        return self.log.last

    def append(self, kind: int, data: "Buffer") -> None:
        self.uncommitted += len(data)
        self.has_more = True
        self.notices.release()
        self.log.append((self.core.term, kind, data))

    # AppendEntries RPC: the sender

    def send_round(self) -> None:
        """Send each voter the entries that it lacks, or else a heartbeat if one is due."""
        if self.read_queue.pending:
            self.read_queue.assign_round()
        if not (self.is_heartbeat_due or self.notices.is_due or self.has_more):
            return
        idle_kind = rpc.APPEND if self.is_heartbeat_due else self.notices.kind()
        has_sent = False
        for node in self.other_voters:
            has_sent = self.replicate_to(self.peers[node], idle_kind) or has_sent
        self.twins.reset()
        if self.heartbeat_at != self.clock and self._replaces_heartbeat():
            self.heartbeat_at = self.clock
        self.is_heartbeat_due = self.has_more = self.notices.is_due = self.notices.is_held = False
        if has_sent:
            self.last_round += 1
        elif self.read_queue.pending and not self.other_voters:
            self.last_round += 1
            self.read_queue.confirm()  # The only voter is a majority by itself.
        if self.non_voters.paced:
            self.non_voters.send_paced()

    def _replaces_heartbeat(self) -> bool:
        """Whether this round has sent every voter an APPEND, and none of them lacks anything."""
        if self.leases.are_on or self.leadership_transfer.target:
            return False  # These two act on heartbeats.
        if not (self.is_heartbeat_due or self.log.durable < self.log.last):
            return False
        for peer in self.peers.values():  # noqa: SIM110 - A generator would take heap.
            if peer.next <= self.log.last and peer.votes:
                return False
        return True

    def replicate_to(self, peer: "Progress", idle_kind: int) -> bool:
        """Send the peer what it lacks, as a part of the next round. Returns whether anything left.

        idle_kind: what to send if no entry can leave: APPEND, COMMIT, or 0 for nothing.
        """
        if peer.state != progress.SNAPSHOT:
            try:
                return self._send_log(peer, idle_kind)
            except Compacted:
                pass
        return self.core.snapshots.send_to_peer(self, peer, idle_kind == rpc.APPEND)

    def _send_log(self, peer: "Progress", idle_kind: int) -> bool:
        """Leaders: if the last index >= nextIndex, send the entries from nextIndex on (5.3)."""
        has_sent = False
        while peer.next <= self.log.last and peer.may_send():
            self._send_entries(peer)
            has_sent = True
            if SMALL_HEAP and not self.log.has_in_ram(peer.next):
                break  # Entries that are read from flash take heap until the round has left.
        if has_sent or not idle_kind:
            return has_sent
        if idle_kind == rpc.COMMIT and peer.state != progress.REPLICATE:
            return False
        self._send_append(peer, idle_kind, ())
        return True

    def _send_entries(self, peer: "Progress") -> None:
        entries = self.twins.entries_at(peer.next)
        self._send_append(peer, rpc.APPEND, entries)
        peer.sent(peer.next - 1 + len(entries), entries[-1][0])

    def _send_append(self, peer: "Progress", kind: int, entries: "rpc.Entries") -> None:
        """`Outbox.new` sets term, leaderId and leaderCommit.

        The message may leave before the leader's own write ends (dissertation 10.2.1).
        """
        if peer.prev != peer.next - 1:
            peer.prev_term = self.log.term(peer.next - 1)
            peer.prev = peer.next - 1
        m = self.core.outbox.new(self.core.outbox.early, kind, peer.node)
        m.prev_log_index = peer.prev
        m.prev_log_term = peer.prev_term
        m.entries = entries
        m.round = self.last_round + 1
        self.twins.pair(m)

    # AppendEntries RPC: the replies

    def step(self, m: "Message") -> None:
        """Handle a member's message of this term that only a leader acts on."""
        kind = m.kind
        if kind == rpc.APPEND_REPLY or kind == rpc.APPEND_REJECT:
            self.handle_append_reply(m)
        elif kind == rpc.DOUBT_REPLY or kind == rpc.DOUBT_REJECT:
            self.core.recovery.handle_doubt_reply(self, m)
        elif kind == rpc.SNAPSHOT_REPLY:
            self.core.snapshots.handle_chunk_reply(self, m)
        elif kind == rpc.READ_ASK:
            self.read_queue.add(m.read_id, m.src)
        elif kind == rpc.RESCUE:
            self.core.forwarding.forward(m.entries)

    def handle_append_reply(self, m: "Message") -> bool:
        """Returns whether `Raft.ready` may have something new, which it mostly doesn't."""
        core, peer = self.core, self.peers.get(m.src)
        if peer is None or m.round > self.last_round:
            return False
        if not self._note_reply(peer, m):
            return True
        if m.kind == rpc.APPEND_REJECT:
            self.handle_rejection(peer, m)
        elif peer.accepted(m.match_index):  # Leaders: on success, update nextIndex and matchIndex.
            if m.match_index > core.commit:
                self.advance_commit()
            if m.src == self.leadership_transfer.target:
                self.leadership_transfer.send_timeout_now()
        if peer.next <= self.log.last:
            self.send_more(peer)
        has_round = self.has_more or self.notices.is_due or self.is_heartbeat_due
        return has_round or core.outbox.reads or core.outbox.after  # type: ignore[return-value]

    def _note_reply(self, peer: "Progress", m: "Message") -> bool:
        """Take from a reply what Figure 2 doesn't. Returns False if it can't be believed."""
        peer.answered = True
        if peer.doubts and not peer.trusted(m.round):
            return False
        peer.heard = True
        if m.round > peer.acked_round:
            peer.acked_round = m.round
            if self.read_queue.pending:
                self.read_queue.confirm()
        if m.match_index > self.log.last:
            return False
        return m.commit <= self.core.commit or self._learn_commit(m.src, m.commit)

    def handle_rejection(self, peer: "Progress", m: "Message") -> None:
        """Leaders: on an inconsistency, decrement nextIndex and retry (5.3), by whole terms."""
        agreed = self.log.conflict(m.match_index, m.match_term)
        if peer.state == progress.SNAPSHOT and agreed < 0:
            peer.answers()
        elif m.round > peer.floor:
            peer.rejected(agreed + 1, self.last_round)

    def send_more(self, peer: "Progress") -> None:
        """The peer has replied, and still lacks something."""
        if peer.votes or peer.node in self.non_voters.paced:
            self.has_more = True
        else:
            self.non_voters.are_waiting = True

    # Commit

    def advance_commit(self) -> None:
        """Leaders: commit the highest index that a majority has, if it is of this term (5.3)."""
        core = self.core
        ahead: int = self.log.durable > core.commit
        for node in self.other_voters:
            ahead += self.peers[node].match > core.commit
        if ahead < core.members.quorum:
            return  # This quick count spares most replies the sorting below.
        index = core.members.agreed(self._match_of)  # It sorts them, and takes the median.
        # log[index].term == currentTerm. An older entry could still be replaced (5.4.2, Figure 8).
        if index > core.commit and index >= self.own_term_from:
            self._commit_to(index)

    def _match_of(self, node: int) -> int:
        """matchIndex. The leader's own entries count only once they are durable."""
        if node == self.core.node:
            return self.log.durable
        peer = self.peers[node]
        return 0 if peer.doubts else peer.match

    def _learn_commit(self, node: int, index: int) -> bool:
        """Adopt another node's higher commit index. Returns False if that is impossible.

        A follower may know of commits in earlier terms that this leader has missed. By Leader
        Completeness (5.4.3) those entries were in its log when it was elected.
        """
        if index >= self.own_term_from:
            self.core.alarm = (node, index)
            return False
        self._commit_to(index)
        return True

    def _commit_to(self, index: int) -> None:
        core = self.core
        counted = max(core.commit + 1, self.own_term_from)
        while self.uncommitted and counted <= index:
            self.uncommitted -= self.log.data_bytes(counted)
            counted += 1
        core.commit = index
        self.notices.on_commit()
        self.non_voters.on_commit()
        self.reconfiguration.on_commit()
