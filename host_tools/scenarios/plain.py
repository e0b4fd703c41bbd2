"""The elections of the paper, without the dissertation's additions."""

from raft.consensus.raft import Raft


class PlainRaft(Raft):
    """It stands without a pre-vote, and votes even while it has a leader."""

    def become_pre_candidate(self) -> None:
        self.become_candidate()

    def _has_leader(self, candidate: int) -> bool:
        return False
