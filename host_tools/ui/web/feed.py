"""What the view's records say has happened, in sentences. `Story` words the elections."""

import time
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Any

from host_tools import text
from host_tools.device.messages import event_words
from host_tools.device.messages.log_parser import Event, Item, item_of
from host_tools.device.messages.story import EVENTS, HOLD_S, Story
from host_tools.raftlib import messages
from host_tools.ui.web.history import Record

MAX_ENTRIES = 1000  # that are remembered, of all logs and of each
MAX_COMMITS = 5  # that get a line each at one time
SKIPPED = ", without effect: it is a repetition, or its client's session has moved on"


class Feed:
    """on_line(node, sentence, topic): the topic is an event's name, or another word for a colour.

    names_commits: off for nodes at full speed, whose commits nobody could read.
    states: of each node (virtual/trace_records.py). logs: its terms, by index.
    """

    def __init__(self, nodes: int, on_line: Callable[[int, str, str], None]) -> None:
        self.names_commits = True
        self.states: defaultdict[int, dict[str, Any]] = defaultdict(dict)
        self.logs: defaultdict[int, dict[int, int]] = defaultdict(dict)
        self.texts: dict[tuple[int, int], str] = {}  # by index and term, like the next
        self._uncommitted: dict[tuple[int, int], bool] = {}  # commands of clients
        self._asked: dict[tuple[int, int], int] = {}  # by session and number: the leader
        self._skipped: dict[int, bool] = {}  # by index: committed commands without an effect
        self._have_dropped: set[int] = set()  # entries, since their last state
        self._story, self._on_line = Story(nodes), on_line

    def hear(self, items: Iterable[Item] = (), hold_s: float = HOLD_S) -> None:
        """Take any events, and tell those of elections. Call it without any too, for those that
        have waited."""
        for item in self._story.told(items, hold_s):
            if item.what not in EVENTS:
                continue
            words = item.words or event_words.sentence(item.what, item.facts)
            words = words[2:] if words.startswith("it ") else f": {words}"
            self._on_line(item.node or 0, f"Node {item.node}{words}.", item.what)

    def take(self, record: Record) -> None:
        match record:
            case ["s", _, node, changed]:
                self._take_state(node, changed)
            case ["l", _, node, first, runs, begins]:
                self._take_log(node, first, runs, begins)
            case ["e", _, index, term, words, session, number] if (index, term) not in self.texts:
                _remember(self.texts, (index, term), words)
                if session:
                    _remember(self._uncommitted, (index, term), True)
                    self._take_command(index, term, (session, number))
            case ["x", _, index]:
                _remember(self._skipped, index, True)
            case ["m", _, node, leader, messages.RESCUE, _, term, *_, terms, _]:
                if min(terms, default=term) < term:  # or else it is the node's own, new command
                    self._asked.clear()  # The leader's copy then isn't a client's.
                    line = f"Node {node} forwards an uncommitted write, which node {leader} may"
                    self._on_line(node, f"{line} yet commit.", "drop")

    def _take_command(self, index: int, term: int, identity: tuple[int, int]) -> None:
        leader = next((n for n, state in self.states.items() if _leads(state, term)), 0)
        if not (leader and identity[1]):
            return
        if (earlier := self._asked.get(identity, leader)) != leader:
            line = (
                f"The client has had no reply from node {earlier}, and asks node {leader} again: "
                f"{self._named(index, term)}. No cut stops a client."
            )
            self._on_line(leader, line, "deed")
        _remember(self._asked, identity, leader)

    def _take_state(self, node: int, changed: dict[str, Any]) -> None:
        before = self.states[node]
        state = self.states[node] = before | changed
        if changed.get("role") == "out" != before.get("role", "out"):
            self._on_line(node, f"Node {node} is no member any more.", "members")
        if "commit" not in before:  # What was committed earlier is no news.
            for index, term in self.logs[node].items():
                if index <= state.get("commit", 0):
                    self._uncommitted.pop((index, term), None)
        leads, has_dropped = state.get("role") == "leader", node in self._have_dropped
        self._have_dropped.discard(node)
        if "commit" not in before:
            return
        if leads:
            self._take_commits(node, before["commit"] + 1, state["commit"])
        # A change holds where it is in the log, and only until that entry is dropped.
        if state.get("voters") != before.get("voters") and (leads or has_dropped):
            voters = text.nodes(state["voters"])
            self._on_line(node, f"Node {node} now counts {voters} as the voters.", "members")

    def _take_commits(self, node: int, first: int, last: int) -> None:
        indexes = range(max(first, last - MAX_ENTRIES), last + 1)
        entries = [(index, self.logs[node].get(index, 0)) for index in indexes]
        names = [
            self._named(*entry) + SKIPPED * (entry[0] in self._skipped)
            for entry in entries
            if self._uncommitted.pop(entry, False) and self.names_commits
        ]
        for name in names if len(names) <= MAX_COMMITS else [f"entries {first} to {last}"]:
            self._on_line(node, f"Node {node} commits {name}.", "commit")

    def _take_log(self, node: int, first: int, runs: list[int], begins: bool) -> None:
        log = self.logs[node]
        last = self.states[node].get("last", first)
        if begins and not runs and first > last + 1:
            self._on_line(
                node, f"Node {node} gets a snapshot, up to entry {first - 1}.", "snapshot"
            )
        elif not begins and first in log:
            dropped = self._named(first, log[first]) + " and all after it" * (first + 1 in log)
            self._on_line(node, f"Node {node} drops {dropped}.", "drop")
            self._have_dropped.add(node)
        while log and (begins or next(reversed(log)) >= first):
            log.popitem()
        terms = [
            term for term, count in zip(runs[::2], runs[1::2], strict=True) for _ in range(count)
        ]
        for index, term in enumerate(terms, first):
            _remember(log, index, term)

    def _named(self, index: int, term: int) -> str:
        words = self.texts.get((index, term))
        return f"entry {index}" + (f" ({words})" if words else "")


def narrated(records: list[Record]) -> tuple[list[Record], Feed]:
    """A scenario's records with the feed's lines in place of its events, and the feed."""
    told: list[Record] = []
    events: list[Item] = []
    at = 0
    nodes = len({record[2] for record in records if record[0] == "n"})
    feed = Feed(nodes, lambda *line: told.append(["p", at, *line]))
    for record in records:
        if record[0] == "v":
            at, node, what, fields = record[1:]
            texts = {name: str(value) for name, value in fields.items()}
            events.append(item_of(Event(node, at, what, texts), time.time()))
            continue
        if events:  # of one step, and so in order
            feed.hear(events, hold_s=0)
            events = []
        at = record[1]
        told.append(record)
        feed.take(record)
    feed.hear(events, hold_s=0)
    return told, feed


def _leads(state: dict[str, Any], term: int) -> bool:
    return state.get("role") == "leader" and state.get("term") == term


def _remember(known: dict[Any, Any], key: object, value: object) -> None:
    known[key] = value
    if len(known) > MAX_ENTRIES:
        del known[next(iter(known))]
