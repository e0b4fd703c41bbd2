"""What the servers run: the shipped core, and for comparison Raft as in the paper's figure 2."""

from raft.consensus.raft import Raft


class Observed(Raft):
    """The shipped core. campaigns: how often its election timeout has passed."""

    campaigns = 0

    def _campaign(self) -> None:
        self.campaigns += 1
        super()._campaign()


class Plain(Observed):
    """Whose timeout passes begins a term and asks for votes: it asks no pre-votes first."""

    def become_pre_candidate(self) -> None:
        self.become_candidate()
