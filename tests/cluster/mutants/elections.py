"""Mistakes in who votes for whom, and who is elected by that."""

from raft.consensus.core import CANDIDATE, FOLLOWER, NOBODY, PRE_CANDIDATE, Raft
from raft.wire.messages import PRE_VOTE_REPLY, VOTE_REPLY, Message
from tests.cluster.mutants.mutant import Mutant


class VoteErasedAtStepDown(Raft):
    """Who ceases to stand or to lead forgets whom it has voted for in this term."""

    def _follow(self, term: int, leader: int) -> None:
        was = self.role
        super()._follow(term, leader)
        if was != FOLLOWER:
            self.vote = NOBODY


class TwoVotesInATerm(Raft):
    """A node votes for whoever asks, and may do so twice in a term."""

    def _handle_vote(self, m: Message) -> None:
        first, self.vote = self.vote, NOBODY
        super()._handle_vote(m)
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

    def _stand(self, role: int, is_sent: bool = False) -> None:
        if role == PRE_CANDIDATE:
            self.vote = NOBODY
        super()._stand(role, is_sent)


class LongerLogIsNewerLog(Raft):
    """Of two logs the longer one is taken for the newer one.

    openraft a48a3282
    """

    def _up_to_date(self, m: Message) -> bool:
        return bool(m.index >= self.log.last)


class HalfIsAMajority(Raft):
    """Half of the votes are enough to lead."""

    def _count_votes(self) -> None:
        granted = sum(self._answers.get(voter, False) for voter in self.members.voters)
        if self.role == CANDIDATE and granted * 2 >= len(self.members.voters):
            self._lead()
        else:
            super()._count_votes()


class SilentToEarlierTerms(Raft):
    """Messages of an earlier term aren't answered: who is ahead is never led again.

    etcd-io/etcd#8501
    """

    def _answer_old(self, m: Message) -> None:
        pass


class LaggingTermsAreNotRaised(Raft):
    """The higher term in a refused pre-vote is overlooked: who lags behind is never elected.

    canonical/raft#279
    """

    def _heeds(self, m: Message) -> bool:
        if m.kind == PRE_VOTE_REPLY and m.term > self.term and not m.index:
            return False
        return bool(super()._heeds(m))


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
