"""What a leader sends: new entries, heartbeats, the news of a commit, and snapshots.

Sections and figures as in core.py.
"""

from raft.consensus.progress import REPLICATE
from raft.consensus.progress import SNAPSHOT as SENDING_SNAPSHOT
from raft.consensus.reads import Reads
from raft.consensus.rpc import APPEND, COMMIT, ENTRIES_BYTES, SNAPSHOT
from raft.consensus.state import ENTRY_ROOM
from raft.interpreter import SMALL_HEAP
from raft.refusals import Compacted

# Members without a vote get what is committed, a few at a time, so that thirty of them are no
# burden for a leader, and their answers no flood; and heartbeats more seldom (upkeep.py).
OTHERS_PACE_MS = 10

# While commands come one upon the other, the news of a commit waits so long for the next append to
# ride on: as many commands must have come within that time of a commit before.
NEWS_MS = 10
STREAM = 2


class Sending(Reads):
    """Sends to each peer what it lacks."""

    # The ids of the non-voters whose replies set their pace (upkeep.py). It is a class attribute,
    # so that a cluster without non-voters spends no heap on it.
    _paced: tuple = ()

    def __init__(self, core):
        super().__init__(core)
        self.others_wait = False
        self.successor = 0
        self._voters = self._others = ()  # of the peers: `peers` has the interpreter's order
        self._turn = 0  # of the others: who was sent to last
        self._sent_at = 0  # when the last heartbeat left, or what stands for one
        self._moved_at = 0  # when the commit index moved last
        self._stream = 0  # commands in a row that came just after a commit; at most STREAM
        self._more = False  # there may be entries to send
        self._first = None  # message of this round: those that say the same are its twins

    def send_round(self):
        """Messages to all voters: new entries, a heartbeat, or the news of a commit.

        Those to the non-voters that are catching up come last.
        """
        if self._reads:
            self._number_reads()
        if not (self._must_send or self._news or self._more):
            return
        self._first = None
        used = False
        for node in self._voters:
            used = self._send_round_to(self.peers[node]) or used
        self._first = None
        if self._sent_at != self.clock and self._stands_for_heartbeat():
            self._sent_at = self.clock
        self._must_send = self._news = self._held_news = self._more = False
        if used:
            self.round += 1
        elif self._reads and not self._voters:
            self.round += 1
            self._confirm_reads()
        if self._paced:
            from raft.consensus.upkeep import send_to_paced

            send_to_paced(self)

    def _stands_for_heartbeat(self):
        """Whether this round has asked all voters for an answer, and none of them lacks anything.

        Leases are renewed with heartbeats, and a successor is told again: those need their own.
        """
        last = self.log.last
        if self._gives_leases or self.successor or not (self._must_send or self.log.durable < last):
            return False
        for peer in self.peers.values():  # noqa: SIM110 - a generator takes heap
            if peer.next <= last and peer.votes:
                return False
        return True

    def _follows_commit(self):
        """A command has come: does one come upon the other?"""
        if self._since(self._moved_at) >= NEWS_MS:
            self._stream = 0
        elif self._stream < STREAM:
            self._stream += 1

    def _tell_commit(self):
        """The commit index has moved: all peers are to hear of that."""
        self._moved_at = self.clock
        if self._stream < STREAM:
            self._news = True
        else:
            self._held_news = True

    # What follows up to `_entries_at` is on the path of every write: as small as in seal.py.

    def _send_round_to(self, peer):
        if peer.prev == peer.next - 1 and self.log.has_in_ram(peer.next):
            return self._send_to(peer, self.round + 1, self._must_send, self._news)
        return self._send_to_who_is_behind(peer, self.round + 1, self._must_send, self._news)

    def _send_to(self, peer, number, must, news):
        """What this peer lacks; else a heartbeat or the news. Returns whether any has left.

        Raises Compacted if what it lacks has left the log.
        """
        if peer.state == SENDING_SNAPSHOT:
            return self._go_on_with_snapshot(peer, number, must)
        if peer.next <= self.log.last and self._send_entries(peer, number):
            return True
        if not must and not (news and peer.state == REPLICATE):
            return False
        self._append_to(peer, APPEND if must else COMMIT, number)
        return True

    def _send_entries(self, peer, number):
        sent = False
        while peer.next <= self.log.last and peer.may_send():
            self._send_some(peer, number)
            sent = True
            if SMALL_HEAP and not self.log.has_in_ram(peer.next):
                break  # what comes from flash takes room until all messages have left
        return sent

    def _send_some(self, peer, number):
        entries = self._entries_at(peer.next)
        self._append_to(peer, APPEND, number, entries)
        peer.sent(peer.next - 1 + len(entries), entries[-1][0])

    def _append_to(self, peer, kind, number, entries=()):
        if peer.prev != peer.next - 1 and peer.state != SENDING_SNAPSHOT:
            peer.prev_term = self.log.term(peer.next - 1)
            peer.prev = peer.next - 1
        m = self.core.new(self.core.early, kind, peer.node)
        m.ctx = number
        m.entries = entries
        if peer.state == SENDING_SNAPSHOT:
            m.index = peer.snapshot.index
            m.log_term = peer.snapshot.term
        else:
            m.index = peer.prev
            m.log_term = peer.prev_term
        self._pair(m)

    def _pair(self, m):
        """Find out whether another peer is told the same."""
        first = self._first
        if first and first.index == m.index and first.entries is m.entries and first.kind == m.kind:
            m.twin = first
        else:
            self._first = m

    def _entries_at(self, index):
        """What goes into one datagram; mostly another peer lacks the same."""
        first = self._first
        if first and first.entries and first.index == index - 1:
            return first.entries
        return self.log.slice(index, ENTRIES_BYTES, ENTRY_ROOM)

    # Who is behind, or has no vote

    def _send_to_who_is_behind(self, peer, number, must, news):
        try:
            return self._send_to(peer, number, must, news)
        except Compacted:
            return self._go_on_with_snapshot(peer, number, must)

    def _go_on_with_snapshot(self, peer, number: int, must: bool) -> bool:
        from raft.consensus.snapshot_out import send

        return send(self, peer, number, must)

    def _send_snapshot(self, peer, number, must):
        """Pieces of it, and heartbeats."""
        peer.start_install(self.log.snapshot())  # the first one, or a newer one
        if must and (self._sent_at == self.clock or not peer.votes):
            peer.snapshot_beat()
        sent = self._send_pieces(peer, number)
        if must:
            self._append_to(peer, APPEND, number)
        return sent or must

    def _send_pieces(self, peer, number):
        sent = False
        snapshot = peer.snapshot
        core = self.core
        while peer.may_send_piece():
            m = core.new(core.early, SNAPSHOT, peer.node)
            m.index = snapshot.index
            m.log_term = snapshot.term
            m.ctx = number
            m.offset = peer.offset
            m.size = snapshot.size
            m.crc = snapshot.crc
            if SMALL_HEAP:  # it may have no room for a copy: the driver reads it as it leaves
                peer.offset += len(self.log.snapshot_chunk(peer.offset))
            else:
                m.data = self.log.snapshot_chunk(peer.offset)
                peer.offset += len(m.data)
            sent = True
        return sent
