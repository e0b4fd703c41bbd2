"""What a node's event leaves out, but its earlier events imply. So a board spends no heap on it."""

from dataclasses import dataclass

from host_tools.device.messages.log_parser import Item
from host_tools.raftlib import ROLES

# After one of these, a leader may become a follower although it has its majority.
OTHER_CAUSES = "boot", "stuck", "old_copy", "learner"


@dataclass
class Hindsight:
    """Follows the lines of one node, in their order."""

    _term: object = None  # None until the node has reported it
    _leads: bool = False  # and has reported no other cause to stop since
    _is_voter: bool = True

    def take(self, item: Item) -> None:
        if item.what in (*ROLES, "stat") and "term" in item.facts:
            self._term = item.facts["term"]
            self._leads = item.facts.get("role", item.what) == "leader"
        elif item.what == "members":
            self._is_voter = str(item.node) in str(item.facts.get("voters")).split(",")
        elif item.what in OTHER_CAUSES or item.kind in ("reset", "port"):
            self._leads = False

    def has_lost_majority(self, item: Item) -> bool:
        """Whether this next line is of a leader whose check of the quorum has failed.

        A leader that hears of another one leaves its term, and a removed one has no vote.
        """
        is_same_term = item.what == "follower" and item.facts.get("term") == self._term
        return is_same_term and self._leads and self._is_voter

    def is_of_present_term(self, item: Item) -> bool:
        """Whether this next line refuses a vote in the node's own term, and so no pre-vote.

        A pre-vote is about a later term, and is otherwise refused as `old_term`.
        """
        reason = item.facts.get("reason")
        is_own_term = item.facts.get("term") == self._term and reason != "old_term"
        return item.what == "vote_refused" and (is_own_term or reason == "already_voted")
