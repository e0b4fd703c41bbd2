"""Tells elections, for the monitor, the demo, the view and scenarios: in order, with the counts.

Each port has its own delay, so the line of a new leader can arrive before the votes that made it
one. A line therefore waits a moment for its cause, and the lines of one port keep their order.
"""

import math
import time
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from host_tools.device.messages.event_words import LOST_MAJORITY, REFUSED_VOTE, sentence, worded
from host_tools.device.messages.hindsight import Hindsight
from host_tools.device.messages.log_parser import Item

HOLD_S = 1.0  # the longest wait, since the cause may be on a board that isn't watched
MAX_CAMPAIGNS = 256  # that are remembered
STEPS = "precandidate", "candidate", "voted", "vote_refused", "leader", "follower"
EVENTS = (*STEPS, "no_winner")  # all that a node reports of elections


def is_deposed(role: str, fields: Mapping[str, Any], term: int) -> bool:
    """Whether a node has last reported to lead, before the election of that term.

    Its role is then unknown until it reports again.
    """
    return role == "leader" and fields.get("term", term) < term


class Waiting(NamedTuple):
    item: Item
    since: float
    is_of_present_term: bool  # see `Hindsight`


@dataclass
class Campaign:
    """What has been shown of one node's attempt to lead one term."""

    has_asked: bool = False
    voters: int = 0  # their number, which the node reports when it stands
    votes: set[int | None] = field(default_factory=set)
    has_won: bool = False


class Story:
    """watched: the number of boards."""

    def __init__(self, watched: int, clock: Callable[[], float] = time.monotonic) -> None:
        self._watched, self._clock = watched, clock
        self._queues: defaultdict[str, deque[Waiting]] = defaultdict(deque)
        self._campaigns: defaultdict[tuple[object, object], Campaign] = defaultdict(Campaign)
        self._hindsights: defaultdict[str, Hindsight] = defaultdict(Hindsight)
        self._voters: dict[object, list[str]] = {}  # by node, as it has last reported them
        self._shown_at = -math.inf

    def told(self, items: Iterable[Item], hold_s: float = HOLD_S) -> list[Item]:
        """Take these, and return all that can be shown by now."""
        now, ready = self._clock(), []
        for item in items:
            if not item.is_aside:
                self._queues[item.port].append(self._waiting(item, now))
        while queue := self._next(now - hold_s):
            waiting = queue.popleft()
            if not (self._is_between_steps(waiting.item) and _has_step(queue)):
                ready.append(self._shown(waiting))
        return ready

    def _waiting(self, item: Item, now: float) -> Waiting:
        hindsight = self._hindsights[item.port]
        if hindsight.has_lost_majority(item):
            item = replace(item, words=worded(LOST_MAJORITY, item.facts))
        waiting = Waiting(item, now, hindsight.is_of_present_term(item))
        hindsight.take(item)
        return waiting

    def _next(self, given_up: float) -> deque[Waiting] | None:
        """The queue whose first line is due. given_up: what came by then waits no longer."""
        queues = sorted(filter(None, self._queues.values()), key=lambda one: one[0].item.at)
        if ready := next((one for one in queues if self._is_ready(one)), None):
            return ready
        # The earliest step goes first, since the others may be waiting for it.
        late = [one for one in queues if one[0].since <= given_up]
        return min(late, key=lambda one: _place(one[0].item), default=None)

    def _is_ready(self, queue: deque[Waiting]) -> bool:
        item = queue[0].item
        if self._is_between_steps(item):
            return _has_step(list(queue)[1:])
        if not (campaign := self._campaign_of(item)):
            return True
        match item.what:
            case "vote_refused" if queue[0].is_of_present_term:
                return item.facts["candidate"] in campaign.votes  # It has stood by then.
            case "vote_refused":
                return campaign.has_asked
            case "voted":
                return item.facts["candidate"] in campaign.votes
            case "leader":
                return 2 * len(campaign.votes) > (campaign.voters or self._watched)
            case "follower":
                return campaign.has_won
        return True

    def _is_between_steps(self, item: Item) -> bool:
        """Whether it says that a board has no leader, unless that board has just resigned."""
        if item.what != "follower" or item.facts.get("leader") or not _is_step(item):
            return False
        return not self._campaigns.get((item.node, item.facts["term"]), Campaign()).has_won

    def _campaign_of(self, item: Item) -> Campaign | None:
        if not (_is_step(item) or item.what == "stat" and "term" in item.facts):
            return None
        facts = item.facts
        is_own = item.what in ("precandidate", "candidate", "leader")
        node = item.node if is_own else facts.get("candidate") or facts.get("leader")
        if len(self._campaigns) > MAX_CAMPAIGNS:
            del self._campaigns[next(iter(self._campaigns))]
        # A pre-candidate asks about the term after its own.
        term = facts["term"] + 1 if item.what == "precandidate" else facts["term"]
        return self._campaigns[node, term] if node else None

    def _shown(self, waiting: Waiting) -> Item:
        """Note the line as shown, and add the count to a vote."""
        item = waiting.item
        words, campaign = item.words, self._campaign_of(item)
        if item.what == "members":
            self._voters[item.node] = str(item.facts.get("voters")).split(",")
        if campaign and item.what == "voted" and self._is_no_voter(item, campaign):
            words = f"it votes for node {item.facts['candidate']}, but isn't one of its voters"
        elif campaign:
            campaign.has_asked |= item.what in ("precandidate", "candidate")
            campaign.has_won |= item.what in ("leader", "follower", "stat")
            if item.what in ("candidate", "voted"):
                voters = item.facts.get("voters")
                campaign.voters = voters if isinstance(voters, int) else campaign.voters
                campaign.votes |= {item.node, item.facts.get("candidate", item.node)}
                words = self._with_count(item, campaign)
            elif waiting.is_of_present_term and item.facts["candidate"] in campaign.votes:
                words = worded(REFUSED_VOTE, item.facts)
        # A line that has waited gets the time of the one above it, unless the clock was set back.
        is_held = 0 < self._shown_at - item.at < 2 * HOLD_S
        self._shown_at = self._shown_at if is_held else item.at
        return replace(item, at=self._shown_at, words=words)

    def _is_no_voter(self, item: Item, campaign: Campaign) -> bool:
        """A successor also asks the leader that was removed, so that it learns of the new term."""
        voters = self._voters.get(item.facts["candidate"], [])
        return 0 < len(voters) == campaign.voters and str(item.node) not in voters

    def _with_count(self, item: Item, campaign: Campaign) -> str:
        votes = f"{len(campaign.votes)} of {campaign.voters} votes"
        if item.what == "candidate":
            stands = sentence(item.what, item.facts)
            return f"{stands}, with {votes}" if campaign.voters else stands
        if not campaign.voters:
            votes = f"at least {len(campaign.votes)} votes"
        elif self._watched < campaign.voters:
            votes = f"at least {votes}"
        return f"it votes for node {item.facts['candidate']}, which now has {votes}"


def _is_step(item: Item) -> bool:
    """An app's own event of the same name isn't one, and neither is a garbled line."""
    numbers = ("term", "candidate") if item.what.startswith("vote") else ("term",)
    return item.what in STEPS and all(isinstance(item.facts.get(one), int) for one in numbers)


def _has_step(queue: Iterable[Waiting]) -> bool:
    return any(_is_step(one.item) for one in queue)


def _place(item: Item) -> tuple[int, int]:
    """Of a step, in the course of elections."""
    return item.facts["term"], STEPS.index(item.what)
