"""Elections: how a node finds out that it has no leader, and becomes one or votes for another.

Sections and figures as in core.py.
"""

from raft.consensus.rpc import MAX_DATA, MAX_NUMBER, OUT, PRE_VOTE, PRE_VOTE_REPLY, VOTE, VOTE_REPLY
from raft.consensus.state import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    NOBODY,
    OTHERS_BEATS,
    PRE_CANDIDATE,
    State,
)

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.rpc import Message


class Voting(State):
    """A node with a vote, if it has one."""

    delay_ms = 0  # added to its election timeout, so that others stand first (storage/replay.py)

    def _patience(self):
        # A leader sends to those without a vote so many times more seldom.
        return self._timeout + self.delay_ms if self._is_voter() else self._timeout * OTHERS_BEATS

    def waited_ms(self) -> int:
        """For how long the election timer has been running."""
        return self._elapsed

    def put_off_campaign(self, ms: int) -> None:
        """Start the election timeout again, after that long."""
        self._elapsed = -ms

    def _is_voter(self):
        if self.node in self.members.voters:
            return True
        # It may be needed until what takes its vote away is committed (dissertation 4.2.2): those
        # who don't hold that entry can't be elected by those who do.
        return self.members_index > self.commit and self.node in self._before[1].voters

    def _follow(self, term, leader):
        """Become (or stay) a follower in `term`. The vote of a term outlives its role."""
        if term != self.term:
            self.term = term
            self.vote = NOBODY
        if self.leading:
            self._waiting += self.leading.waiting_reads()
            self.successor = self.leading.successor
            self.leading = None
            self.peers = {}
            self._told_commit = MAX_NUMBER
        if self.role != FOLLOWER:
            self.role = FOLLOWER
            self._draw_timeout()
        self._lose_leader()
        self.leader = leader

    def _lose_leader(self):
        self.leader = NOBODY
        if self._asked:  # whoever leads next is asked another question
            self._waiting = self._asked + self._waiting
            self._asked = []

    def _campaign(self):
        # First only ask whether it would be elected (dissertation 9.6): a node that was cut
        # off, and would lose, must not raise everybody's term when it comes back.
        self._draw_timeout()
        self._lose_leader()
        if self.node not in self.members.ids and 0 < self.members_index <= self.commit:
            self.is_out = True  # it has the very entry, and nobody speaks to it any more
        if self._may_stand():
            self._stand(PRE_CANDIDATE)
        elif self.term and not self.is_out and not self._is_voter():
            self._answers = {}
            self._ask()  # whether it is a member still

    def _may_stand(self):
        return self._is_voter() and self._has_vote() and not self.is_out and not self.log.installed

    def _stand(self, role, is_sent=False):
        self.role = role
        self._lose_leader()
        self._is_sent = is_sent
        if role == CANDIDATE:
            self.term += 1
            self.vote = self.node
            self._draw_timeout()
        self._known_commit = 0
        self._answers = {self.node: True}
        self._count_votes()
        if self.role == role:
            self._ask()

    def _ask(self):
        self._since_ask = 0
        for peer in self.members.voters:
            if not self._answers.get(peer, False):
                self._ask_for_vote(peer)

    def _ask_for_vote(self, peer):
        m = self.new(self.after, VOTE if self.role == CANDIDATE else PRE_VOTE, peer)
        m.term = self.term + (self.role == PRE_CANDIDATE)
        m.index = self.log.last
        m.log_term = self.log.last_term
        m.ctx = int(self._is_sent)

    def _count_votes(self):
        granted = 0
        for voter in self.members.voters:
            granted += self._answers.get(voter, False)
        if granted >= self.members.quorum:
            if self.role == PRE_CANDIDATE:
                self._stand(CANDIDATE)
            else:
                self._lead()

    def _handle_vote_reply(self, m):
        if m.kind == VOTE_REPLY:
            if self.role != CANDIDATE or m.term != self.term:
                return
        elif self.role != PRE_CANDIDATE or (m.index and m.term != self.term + 1):
            return
        # A later answer may differ from an earlier one; a vote once given stays given.
        if m.index or m.src not in self._answers:
            self._answers[m.src] = m.index != 0
        if m.index and m.commit > self._known_commit:
            self._known_commit = m.commit
        self._count_votes()

    def _handle_transfer(self, m):
        """The leader wants this node to lead: stand, whomever others hear (dissertation 3.10)."""
        # With a full log, or overfull, it would serve nobody, and its leader may not know that.
        can_serve = self.log.has_room(MAX_DATA) and not self.overfull_sectors
        if m.src == self.leader and self._may_stand() and can_serve:
            self._stand(CANDIDATE, True)
            if self.role == CANDIDATE and m.src not in self.members.voters:
                self._ask_for_vote(m.src)  # so that it knows that it leads no more

    def _lead(self):
        """Begin to lead: see core.py."""

    # Who is asked for a vote

    def _hears_leader(self, asking):
        # The minimal election timeout since a leader was heard: by then nobody whom that
        # leader reaches can want another one. The old leader itself may always ask.
        if self.leading:
            return True
        return self._heard not in (NOBODY, asking) and self.silence_ms < self.election_low

    def _up_to_date(self, m):
        """Whether the log described in `m` holds at least what this one holds (5.4.1)."""
        if m.log_term != self.log.last_term:
            return m.log_term > self.log.last_term
        return m.index >= self.log.last

    def _may_elect(self, m):
        if self.doubt and m.src == self.partner:
            # Entries that the partner lacks aren't committed, unless they have removed it.
            return m.src in self.members.voters or self._up_to_date(m)
        return self._up_to_date(m) and self._has_vote()

    def refusal(self, m: "Message") -> str:
        """Why this node refuses that VOTE or PRE_VOTE; empty if it grants it. Nothing changes."""
        is_vote = m.kind == VOTE
        if m.term < self.term + (not is_vote):
            return "old_term"
        is_same_term = m.term == self.term
        if is_same_term and self.vote not in (NOBODY, m.src):
            return "already_voted"
        # Nobody can win a term that has a leader. An earlier leader may still have a lease, unless
        # it has sent this candidate (`ctx`).
        if is_same_term and self.leader or not (is_vote and m.ctx) and self._hears_leader(m.src):
            return "has_leader"
        if self._may_elect(m):
            return ""
        return "no_vote" if self._up_to_date(m) else "older_log"

    def _handle_pre_vote(self, m):
        if self.leader != NOBODY and m.src not in self.members.ids:
            if 0 < self.members_index <= self.commit:
                self.new(self.after, OUT, m.src).index = self.members_index
                return
        if self._hears_leader(m.src):
            return
        granted = not self.refusal(m)
        reply = self.new(self.after, PRE_VOTE_REPLY, m.src)
        reply.term = m.term if granted else self.term
        reply.index = 1 if granted else 0
        if granted and self.role == PRE_CANDIDATE and m.src < self.node and not self._gave_way:
            # Two that ask at once would split the vote: the one with the lower id goes on.
            # Once only, or else one that nobody's answers reach would hold off all others.
            self._gave_way = True
            self.role = FOLLOWER
            self._draw_timeout()

    def _handle_vote(self, m):
        granted = not self.refusal(m)
        if granted:
            self.vote = m.src
            self.role = FOLLOWER  # a pre-candidate that went on would unseat whom it votes for
            self._draw_timeout()
        reply = self.new(self.after, VOTE_REPLY, m.src)
        reply.index = 1 if granted else 0

    def _handle_out(self, m):
        # A committed configuration that lacks it, and that its own isn't later than.
        knows = self.members_index - (self.node not in self.members.ids)
        if m.index > knows and self.role != LEADER:
            self.is_out = True
            self.role = FOLLOWER
            self._lose_leader()
