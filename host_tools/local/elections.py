"""Puts elections together from the events of all nodes, which arrive in any order."""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple

from host_tools import text
from host_tools.device.event_words import sentence
from host_tools.device.log_parser import Event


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
    """Describes an election in at most five lines, however many nodes took part."""

    def __init__(self, voters: int) -> None:
        self.count = 0  # that were won
        self._voters = voters
        self._terms: defaultdict[int, _Term] = defaultdict(_Term)
        self._described = 0  # the last term that was

    def take(self, event: Event, at: float) -> None:
        if event.what == "voted":
            votes = self._terms[int(event.facts["term"])].votes
            votes[int(event.facts["candidate"])][event.node] = at
        elif event.what in ("precandidate", "candidate", "leader"):
            # A pre-candidate asks about the term after its own.
            term = self._terms[int(event.facts["term"]) + (event.what == "precandidate")]
            words = sentence(event.what, event.facts)
            term.steps[event.node, event.what] = Line(at, event.node, words, event.what)
            if event.what == "leader":
                term.leader = event.node
                self.count += 1

    def describe(self, since: float = 0) -> list[Line]:
        """The newest election that was won, once. Empty until a majority's votes have arrived.

        since: earlier steps are left out. A node that keeps asking for votes reports that once.
        """
        won = sorted(n for n, term in self._terms.items() if term.leader and n > self._described)
        if not won:
            return []
        number, term = won[-1], self._terms[won[-1]]
        votes = term.votes[term.leader]
        if 2 * (len(votes) + 1) <= self._voters:
            return []
        keys = (term.leader, "precandidate"), (term.leader, "candidate")
        victory = term.steps[term.leader, "leader"]
        tally = (
            f"{text.nodes(sorted(votes))} vote{'s' * (len(votes) == 1)} for node {term.leader}, "
            f"which now has {len(votes) + 1} of {self._voters} votes"
        )
        lines = [step for key in keys if (step := term.steps.get(key)) and step.at >= since]
        lines += [Line(min(max(votes.values()), victory.at), None, tally, "voted"), victory]
        if skipped := number - self._described - 1:
            terms = f"term {number - 1}" if skipped == 1 else f"{skipped} terms"
            outcome = "had no lasting leader" if won[:-1] else "ended without a leader"
            lines.insert(0, Line(lines[0].at, None, f"{terms} {outcome}", "voted"))
        self._described = number
        return lines
