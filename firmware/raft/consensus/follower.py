"""What a follower does: it takes in its leader's entries and snapshots, and asks it for reads.

Sections and figures as in core.py.
"""

from raft.consensus.election import Voting
from raft.consensus.rpc import (
    APPEND,
    APPEND_REJECT,
    APPEND_REPLY,
    COMMAND,
    COMMIT,
    CONFIG,
    DOUBT_REJECT,
    DOUBT_REPLY,
    ENTRIES_BYTES,
    MAX_NUMBER,
    PRE_VOTE,
    PRE_VOTE_REPLY,
    READ_ASK,
    RESCUE,
    SNAPSHOT,
    SNAPSHOT_REPLY,
    VOTE,
    VOTE_REPLY,
)
from raft.consensus.state import ENTRY_ROOM, FOLLOWER, LEADER, NOBODY
from raft.interpreter import SMALL_HEAP
from raft.members import Members

# Sectors of flash that a follower keeps for terms and votes: less than the leader does, which
# may have used fewer for the same log.
FOLLOWER_RESERVE = 1


class Following(Voting):
    """A node and its leader."""

    def _answer_old(self, m):
        # A leader or candidate of an older term learns of the newer one from the answer, or
        # else a node whose term has run ahead could never be led again (etcd#8501).
        if m.kind in (APPEND, COMMIT, SNAPSHOT):
            # Answers no round: the asker may lead this term by now, and count its rounds anew.
            self._reject(m)
        elif m.kind == PRE_VOTE:
            self.new(self.after, PRE_VOTE_REPLY, m.src)
        elif m.kind == VOTE:
            self.new(self.after, VOTE_REPLY, m.src)

    def _hears_from_leader(self, m):
        """Follow the leader that has sent `m`; False if that can't be."""
        if self.role == LEADER:
            self.alarm = (m.src, m.commit)  # two leaders in one term
            return False
        if self.role != FOLLOWER or self.leader != m.src:
            self._follow(m.term, m.src)
            self._heard = m.src
            self._gave_way = self.is_out = False
            self.successor = NOBODY
        self._elapsed = self.silence_ms = 0
        self._told_commit = m.commit
        self._told_term = m.term
        if self._is_new:
            # This leader's log reaches beyond the entry that counts this node in: until all that
            # is here, too, it is in doubt. What else the message says comes again.
            self._doubt_number = self._doubt_number or self._draw(1, MAX_NUMBER)
            self.doubt = max(1, self.doubt, m.index)
            if self.members.ids:
                # A founder may have lost a log. Only a later commit shows that this leader hasn't
                # been replaced with the help of that log.
                self.doubt = max(self.doubt, m.index + 1, m.commit + 1)
            # A doubt that is durable already, as after a wipe, brings no save that would end this.
            self._is_new = self.doubt > self._saved_doubt
            return False
        return True

    def hears_again(self, m):
        """Whether a heartbeat (an APPEND without entries) says nothing new.

        All that it wants then is an APPEND_REPLY with the same index, which may leave at once.
        """
        log = self.log
        if m.src != self.leader or m.term != self.term:
            return False
        if m.index != log.last or m.log_term != log.last_term or m.commit != self.commit:
            return False
        is_unwritten = log.durable != log.last or log.installed  # a snapshot counts in both
        if is_unwritten or self.doubt or self._is_unsaved() or self._is_new:
            return False
        self._elapsed = self.silence_ms = 0
        self._told_commit = m.commit
        self._told_term = m.term
        return True

    def _handle_append(self, m):
        if not self._hears_from_leader(m):
            return
        log = self.log
        if m.index < self.commit:
            # Old news: all up to the commit index is known to match.
            self._accept(m, self.commit)
            return
        if not log.matches(m.index, m.log_term):
            reply = self._reject(m)
            # Up to the commit index all is known to match.
            reply.index = max(self.commit, log.conflict(m.index, m.log_term))
            reply.log_term = log.term(reply.index)
            reply.ctx = m.ctx
            return
        last_new = self._take_entries(m) if m.entries else m.index
        if m.commit > self.commit and last_new > self.commit:
            self._know_commit(min(m.commit, last_new))
        # An answer that there was no room at all would only bring the same again, at once.
        if last_new > m.index or not m.entries:
            self._accept(m, last_new)

    def _take_entries(self, m):
        """What is new of them; returns the index of the last one that there was room for."""
        index = m.index
        i = 0
        while i < len(m.entries) and self._take_entry(index + 1, m.entries[i]):
            index += 1
            i += 1
        return index

    def _take_entry(self, index, entry):
        """Returns whether the log has it."""
        log = self.log
        if index <= log.last and log.term(index) == entry[0]:
            return True
        if not log.has_room(len(entry[2]), FOLLOWER_RESERVE):
            return False  # others may make the majority
        if index <= log.last:
            # Only here does a follower drop entries: at a real conflict (5.3). With
            # datagrams, "all after prev" would drop what a later append brought.
            self._rescue(index)
            log.truncate(index)
            if index <= self.members_index:
                self.members_index, self.members = self._before
        log.append(entry)
        if entry[1] == CONFIG:
            self.adopt(index, Members(entry[2]))
        return True

    def _reject(self, m):
        return self._answer(m.src, APPEND_REJECT, DOUBT_REJECT)

    def _accept(self, m, index):
        if m.kind != COMMIT:
            reply = self._answer(m.src, APPEND_REPLY, DOUBT_REPLY)
            reply.index = index
            reply.ctx = m.ctx

    def _know_commit(self, index):
        self.commit = index
        # A leader that has had so much committed without a node in doubt holds all that it may
        # ever have acknowledged. So does a partner's log, up to its own term and its commit index.
        if index >= self.doubt or (
            self.partner and index >= self._told_commit and self.log.last_term == self.term
        ):
            self.doubt = 0

    def _handle_snapshot(self, m):
        """InstallSnapshot (section 7), piece by piece in order."""
        if not self._hears_from_leader(m):
            return
        log = self.log
        # An overfull node has the entries, and needs the state that they lead to.
        if m.index <= (log.snapshot().index if self.overfull_sectors else self.commit):
            self._accept(m, self.commit)
            return
        if log.installed:
            return  # first that one has to be durable
        log.offered = m.index
        coming = self._coming_of(m)
        if coming and m.offset == coming.next:
            if not self._can_take(m):
                return
            if not log.receive_chunk(m.data):
                coming = None  # from the beginning once more
            elif log.installed:
                self._accept_snapshot(m)
                return
        self._tell_held(m, coming.next if coming else 0)

    def _coming_of(self, m):
        """The snapshot that a piece belongs to, if its first one has come; else None."""
        log = self.log
        coming = log.coming
        if coming is None or (
            coming.index != m.index or coming.term != m.log_term
            or coming.size != m.size or coming.crc != m.crc
        ):  # fmt: skip
            if m.offset:
                return None
            log.expect_snapshot(m.index, m.log_term, m.size, m.crc)
        return log.coming

    def _can_take(self, m) -> bool:
        """Whether the next piece of a snapshot may be added now."""
        log = self.log
        if not log.has_room_for_chunk(m, FOLLOWER_RESERVE - self.overfull_sectors):
            return False
        # Entries that were acknowledged just now have to be durable before the last piece.
        return m.offset + len(m.data) < m.size or log.durable >= log.last

    def _accept_snapshot(self, m) -> None:
        if not self.log.keeps:
            self.members_index = 0  # what was behind is gone; see `_take_members`
        self._know_commit(max(m.index, self.commit))
        self._accept(m, m.index)

    def lose_uncommitted(self, doubt: int) -> None:
        """The store has dropped the entries behind the commit index, and is in doubt about them.

        As after damage to the flash, the node has no vote until it has caught up (write_out.py).
        """
        self.doubt = self._saved_doubt = doubt
        self.partner = NOBODY
        self._doubt_number = self._draw(1, MAX_NUMBER)
        self.log.restart_behind(self.log.snapshot())
        self.members_index = 0
        self._take_members()

    def withhold_vote(self, is_withheld: bool) -> None:
        """Set whether a node with an empty log has no vote until it has caught up."""
        self._is_new = is_withheld
        if is_withheld:
            self._follow(self.term, NOBODY)

    def distrust_log(self) -> None:
        """The log is an older copy, so the node may have lost any vote and any entry."""
        self.doubt = MAX_NUMBER
        self.partner = NOBODY
        self._doubt_number = self._draw(1, MAX_NUMBER)
        self._follow(self.term, NOBODY)

    def durable_at(self, peer: int) -> tuple:
        """(term, index) that the peer is known to have had in its flash."""
        if peer in self.peers and self.peers[peer].match:
            return self.term, self.peers[peer].match
        if peer == self._heard and self._told_commit < MAX_NUMBER:
            return self._told_term, self._told_commit
        # The vote of a node that has none now may stem from another founding.
        return self.term if peer == self.vote and self._has_vote() else 0, 0

    def _tell_held(self, m, held: int) -> None:
        reply = self.new(self.after, SNAPSHOT_REPLY, m.src)
        reply.index = m.index
        reply.log_term = held
        reply.ctx = m.ctx

    def _handle_trust(self, m):
        # The leader has made sure that no lost vote can count (`Leading._vouch`), and `m.index`
        # covers every entry that this node may have acknowledged.
        if not self.doubt or m.ctx != self._doubt_number:
            return
        if m.src == self.leader and m.index <= self.log.durable:
            self.doubt = 0
            if self.vote == NOBODY:
                self.vote = m.src

    # What it asks its leader for

    def _ask_for_reads(self):
        self._since_ask = 0
        self.new(self.after, READ_ASK, self.leader).ctx = self._question

    def _handle_read_reply(self, m):
        if m.src == self.leader and m.ctx == self._question:
            for token in self._asked:
                self.reads.append((token, m.index))
            self._asked = []

    def _rescue(self, index):
        """Hand the commands from `index` on, which are about to be dropped, to the leader.

        Only those of a client session: it makes sure that none is applied twice.
        """
        # In a small heap, a long command that is dropped before it is written has no data left.
        last = self.log.durable if SMALL_HEAP else self.log.last
        while index <= last:
            entries = self.log.slice(index, ENTRIES_BYTES, ENTRY_ROOM)[: last + 1 - index]
            index += len(entries)
            saved = [e for e in entries if e[1] == COMMAND and self.log.may_repeat(e[2])]
            if saved:
                self._hand_on(saved)

    def _hand_on(self, entries):
        if self.leading:
            self.leading.rescue(entries)
        elif self.leader != NOBODY:
            self.new(self.after, RESCUE, self.leader).entries = entries
