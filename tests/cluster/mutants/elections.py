"""Mistakes in who votes for whom, and who is elected by that."""

from raft.consensus.constants import CANDIDATE, FOLLOWER, NOBODY
from raft.consensus.raft import Raft
from raft.wire.messages import PRE_VOTE_REPLY, VOTE_REPLY, Message
from tests.cluster.mutants.mutant import Mutant


class VoteErasedAtStepDown(Raft):
    """Who ceases to stand or to lead forgets whom it has voted for in this term."""

    def become_follower(self, term: int, leader: int, keeps_timer: bool = False) -> None:
        was = self.role
        super().become_follower(term, leader, keeps_timer)
        if was != FOLLOWER:
            self.vote = NOBODY


class TwoVotesInATerm(Raft):
    """A node votes for whoever asks, and may do so twice in a term."""

    def _handle_request_vote(self, m: Message) -> None:
        first, self.vote = self.vote, NOBODY
        super()._handle_request_vote(m)
        self.vote = self.vote or first  # Forgetting a vote is another mutant's mistake.


class PreVotesCounted(Raft):
    """Answers to a pre-vote are counted as votes.

    canonical/raft#196
    """

    def _handle_vote_reply(self, m: Message) -> None:
        if m.kind == PRE_VOTE_REPLY and self.role == CANDIDATE:
            m.kind = VOTE_REPLY
        super()._handle_vote_reply(m)


class PreVoteClearsTheVote(Raft):
    """Who asks for pre-votes forgets whom it has voted for in this term.

    canonical/raft#196
    """

    def become_pre_candidate(self) -> None:
        self.vote = NOBODY
        super().become_pre_candidate()


class LongerLogIsNewerLog(Raft):
    """Of two logs the longer one is taken for the newer one.

    openraft a48a3282
    """

    def _is_up_to_date(self, m: Message) -> bool:
        return bool(m.last_log_index >= self.log.last)


class HalfIsAMajority(Raft):
    """Half of the votes are enough to lead."""

    def _count_votes(self) -> bool:
        granted = sum(voter in self._votes for voter in self.members.voters)
        if self.role == CANDIDATE and granted * 2 >= len(self.members.voters):
            self.become_leader(self._voters_commit)
            return True
        return super()._count_votes()


class SilentToEarlierTerms(Raft):
    """Messages of an earlier term aren't answered: who is ahead is never led again.

    etcd-io/etcd#8501
    """

    def _reject_stale(self, m: Message) -> None:
        pass


class LaggingTermsAreNotRaised(Raft):
    """The higher term in a refused pre-vote is overlooked: who lags behind is never elected.

    canonical/raft#279
    """

    def step(self, m: Message) -> bool:
        if m.kind == PRE_VOTE_REPLY and m.term > self.term and not m.granted:
            return True
        return super().step(m)


MUTANTS = [
    Mutant(VoteErasedAtStepDown, is_of_ten=True),
    Mutant(TwoVotesInATerm, is_of_ten=True),
    Mutant(PreVotesCounted, is_of_ten=True),
    Mutant(PreVoteClearsTheVote),
    Mutant(LongerLogIsNewerLog, is_of_ten=True),
    Mutant(HalfIsAMajority),
    Mutant(SilentToEarlierTerms),
    Mutant(LaggingTermsAreNotRaised),
]
