"""Puts elections together from the events of all nodes, which arrive in any order."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from host_tools import text
from host_tools.device.event_words import sentence

MAX_TERMS = 64  # that are remembered


class Line(NamedTuple):
    """A line of the demonstration. at: monotonic s. node: who prints it; None for the demo itself.

    topic: an event's name, or another word by which a terminal chooses the colour.
    """

    at: float
    node: int | None
    text: str
    topic: str = ""


@dataclass
class _Term:
    leader: int = 0
    steps: dict[tuple[int, str], Line] = field(default_factory=dict)  # by node and role
    votes: defaultdict[int, dict[int, float]] = field(default_factory=lambda: defaultdict(dict))


class Elections:
    """Counts the votes of each term, for the demo and the monitor."""

    def __init__(self, voters: int) -> None:
        self.count = 0  # that were won
        self.voters = voters  # Each candidate reports their present number.
        self._terms: defaultdict[int, _Term] = defaultdict(_Term)
        self._described = 0  # the last term that was

    def take(self, node: int, event: str, fields: Mapping[str, Any], at: float) -> None:
        """An app's own event of the same name is ignored, and so is a garbled one."""
        numbers = {name: int(value) for name, value in fields.items() if str(value).isdecimal()}
        if "term" not in numbers:
            return
        if event == "voted" and "candidate" in numbers:
            self._terms[numbers["term"]].votes[numbers["candidate"]][node] = at
        elif event in ("precandidate", "candidate", "leader"):
            # A pre-candidate asks about the term after its own.
            term = self._terms[numbers["term"] + (event == "precandidate")]
            term.steps[node, event] = Line(at, node, sentence(event, fields), event)
            self.voters = numbers.get("voters", self.voters)
            if event == "leader":
                term.leader = node
                self.count += 1
        if len(self._terms) > MAX_TERMS:
            del self._terms[next(iter(self._terms))]

    def tally(self, term: int, candidate: int) -> str:
        """A sentence on the votes that have arrived for that candidate; empty if none has."""
        votes = self._terms.get(term, _Term()).votes[candidate]
        if not votes:
            return ""
        return (
            f"{text.nodes(sorted(votes))} vote{'s' * (len(votes) == 1)} for node {candidate}, "
            f"which now has {len(votes) + 1} of {self.voters} votes"
        )

    def describe(self, since: float = 0) -> list[Line]:
        """The newest election that was won, once, in at most five lines.

        It is empty until a majority's votes have arrived.

        since: earlier steps are left out. A node that keeps asking for votes reports that once.
        """
        won = sorted(n for n, term in self._terms.items() if term.leader and n > self._described)
        if not won:
            return []
        number, term = won[-1], self._terms[won[-1]]
        votes = term.votes[term.leader]
        if 2 * (len(votes) + 1) <= self.voters:
            return []
        keys = (term.leader, "precandidate"), (term.leader, "candidate")
        victory = term.steps[term.leader, "leader"]
        tally = self.tally(number, term.leader)
        lines = [step for key in keys if (step := term.steps.get(key)) and step.at >= since]
        lines += [Line(min(max(votes.values()), victory.at), None, tally, "voted"), victory]
        if skipped := number - self._described - 1:
            terms = f"term {number - 1}" if skipped == 1 else f"{skipped} terms"
            outcome = "had no lasting leader" if won[:-1] else "ended without a leader"
            lines.insert(0, Line(lines[0].at, None, f"{terms} {outcome}", "voted"))
        self._described = number
        return lines
