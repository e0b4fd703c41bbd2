"""What a client asks nodes, and what their answers mean."""

# mypy: allow-untyped-calls

from __future__ import annotations

import json
from collections.abc import Callable, Generator, Iterable
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from host_tools.client.reports import membership
from host_tools.client.transport.backoff import MAX_WAIT_S, UNMEASURED_S, Pace
from host_tools.raftlib import messages, requests

if TYPE_CHECKING:
    from host_tools.client.transport.protocol import Exchange

UNCHANGED = "nothing was changed"
NO_EFFECT = f"{UNCHANGED}; try again"
OPEN_OUTCOME = "the command may have taken effect, or may yet: read the key before you go on"

# What a leader complains of -> what that means; and of these, where to ask again is in vain.
PROBLEMS = {
    messages.BUSY: "too many commands wait for commit, or for room in the flash, or a "
    "client's credential sends too many requests",
    messages.STATE_FULL: "the store is full, with no memory left: delete some keys, or see "
    "`raftctl manual limits`",
    messages.BAD: "the leader doesn't understand the request: it runs another version or app",
}
HOPELESS = (messages.STATE_FULL, messages.BAD)

ClusterError = requests.ClusterError
NotCommitted = requests.NotCommitted
Unknown = requests.Unknown

P = ParamSpec("P")
T = TypeVar("T")
# What a client does for one call, as a generator: it yields a question, and is sent the next
# answer to it, or None when there will be none. So it knows nothing of how to wait.
Steps = Generator["Question", Any, T]


class Refused(NotCommitted):
    """The cluster can't do that; it says why, and what to do."""


class Question:
    """Nobody is asked, so there is no answer until its time is over: a pause.

    deadline: until when to ask; 0: for as long as the client's calls may take. answers: those
    that nobody has taken yet. is_over: there will be no more. on_news: called when there is an
    answer, and when it is over. numbers: of its datagrams.
    """

    def __init__(self, kind: int = 0, payload: bytes = b"", deadline: float = 0.0) -> None:
        self.kind = kind
        self.payload = payload
        self.deadline = deadline
        self.answers: list[Any] = []
        self.is_over = False
        self.on_news: Callable[[], None] | None = None
        self.outlives = False  # see Request
        self.numbers: dict[int, int] = {}  # -> the node that was asked; 0: several
        self.number = 0  # the present one
        # Who may say once that the latest datagram had no effect, for want of the node's challenge:
        # a second time would be somebody's who has kept it, and of two copies that were let in one
        # might be refused, as if there were no other.
        self.is_new_to: set[int] = set()

    def go_on(self, asks: Exchange, now: float) -> float:
        """Send what is due; when to go on."""
        return self.deadline

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        """A node has answered."""

    def found(self, asks: Exchange, node: int) -> None:
        """It has become known where that node is."""

    def challenged(self, asks: Exchange, node: int) -> None:
        """That node has sent its challenge, so it runs."""

    def trust(self) -> None:
        """Another leader has become known: it is to be asked at once."""


class Each(Question):
    """To each of some nodes. answers: (node, status, leader, result), as they come.

    insists: ask a node again until it answers with OK. is_repeated: or else it is sent but once.
    """

    def __init__(
        self,
        nodes: Iterable[int],
        kind: int,
        payload: bytes,
        deadline: float = 0.0,
        insists: bool = False,
        is_repeated: bool = True,
    ) -> None:
        super().__init__(kind, payload, deadline)
        self.missing = set(nodes)
        self.is_over = not self.missing
        self._insists = insists
        self._is_repeated = is_repeated
        self._send_at = 0.0
        self._pace: Pace | None = None
        self._began = 0.0
        self._rounds = 0  # of copies sent

    def go_on(self, asks: Exchange, now: float) -> float:
        if now >= self._send_at:
            is_first = self._pace is None
            if self._pace is None:
                self._pace = Pace(self._first_wait_s(asks, now))
                self._began = now
                asks.give_number(self)
            if not is_first or not asks.knows_where(self.missing):
                asks.find(now, self.missing)
            for node in self._due_nodes(now):
                asks.send(node, self, is_again=not is_first)
            self._rounds += 1
            self._pace.sent(now)
            self._send_at = self._pace.send_at if self._is_repeated else self.deadline
        return min(self._send_at, self.deadline)

    def found(self, asks: Exchange, node: int) -> None:
        if node in self.missing:
            asks.send(node, self)

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        if node not in self.missing:
            return
        if status == messages.OK or not self._insists:
            self.missing.remove(node)
            self._measure(asks, node)
        self.answers.append((node, status, hint, result))
        asks.tell(self, is_over=not self.missing)

    def _due_nodes(self, now: float) -> Iterable[int]:
        return self.missing

    def _first_wait_s(self, asks: Exchange, now: float) -> float:
        return asks.round_trips[self.kind].wait_s

    def _measure(self, asks: Exchange, node: int) -> None:
        if not self.missing and self._is_repeated:  # a watch's reply waits for a change
            asks.round_trips[self.kind].add(asks.now() - self._began, self._rounds > 1)


class StatusPage(Each):
    """Requests a page of some nodes' statuses, which can take a board a good part of a second.

    The deadline is for nodes that show no sign of life. A node whose statuses have been measured
    gets twice as long as those have needed, so that one lost datagram doesn't make it look dead.
    Any other gets `patience_s` from its last reply, and so does one that sends its challenge.
    """

    def __init__(
        self,
        nodes: Iterable[int],
        cursor: bytes,
        deadline: float,
        patience_s: float,
        insists: bool = False,
    ) -> None:
        super().__init__(nodes, messages.STATUS, cursor, deadline, insists)
        self._patience_s = patience_s
        self._deadlines: dict[int, float] = {}  # by node
        self._quiet_until: dict[int, float] = {}  # by node: it gets no copy before that

    def challenged(self, asks: Exchange, node: int) -> None:
        if node in self.missing:
            self._deadlines[node] = max(self._deadlines[node], self._began + self._patience_s)
            self._update_deadline(asks)
            # The link works, so a missing reply more likely means that the node is computing it.
            self._quiet_until[node] = asks.now() + min(MAX_WAIT_S, self._patience_s / 4)

    def _due_nodes(self, now: float) -> Iterable[int]:
        return [node for node in self.missing if now >= self._quiet_until.get(node, now)]

    def _first_wait_s(self, asks: Exchange, now: float) -> float:
        waits_s = []
        for node in self.missing:
            if trips := asks.status_trips.get(node):
                until = now + min(2 * trips.wait_s, self._patience_s)
            else:
                until = asks.last_seen(node) + self._patience_s
            self._deadlines[node] = max(self.deadline, until)
            waits_s.append(trips.wait_s if trips else UNMEASURED_S)
        self._update_deadline(asks)
        return min(max(waits_s), (self.deadline - now) / 2)

    def _measure(self, asks: Exchange, node: int) -> None:
        asks.status_trips[node].add(asks.now() - self._began, self._rounds > 1)
        self._update_deadline(asks)

    def _update_deadline(self, asks: Exchange) -> None:
        self.deadline = max((self._deadlines[node] for node in self.missing), default=self.deadline)
        asks.wake_at = min(asks.wake_at, self.deadline)


class Probe(Each):
    """Asks who leads."""

    QUERY = requests.read(requests.get_query(b"?"), messages.LEADER)

    def __init__(self, nodes: Iterable[int]) -> None:
        super().__init__(nodes, messages.READ, self.QUERY)

    def ask(self, asks: Exchange, nodes: Iterable[int], now: float) -> None:
        """These now. What others answer yet is heard as well: it may take them longer."""
        self.missing = set(nodes)
        self._send_at = now
        self.go_on(asks, now)

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        asks.search.heard()
        asks.learn(node if status == messages.OK else hint, node)


class Census(Each):
    """Asks a node who the members are."""

    def __init__(self, node: int) -> None:
        super().__init__((node,), messages.MEMBERS, b"")

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        if status == messages.OK:
            asks.meet(membership.read(node, result))


class Whereabouts(Each):
    """Asks a node for the addresses of the others."""

    def __init__(self, node: int) -> None:
        super().__init__((node,), messages.STATUS, b"")

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        if status == messages.OK:
            for peer, host in json.loads(result).get("hosts", {}).items():
                asks.hints.add(int(peer), host)


class Request(Question):
    """To the leader, whoever that is, until it has answered: what the answer carries (bytes).

    An attempt is what was sent to one node under one number, until the node refuses it. copies:
    sent in this attempt. in_doubt: one of an earlier attempt may have taken effect. problem: what
    the leader has complained of. refusal: why it can't be done. leader: named in the answer.
    outlives: an answer is taken although nobody waits for it any more.
    """

    def __init__(
        self, kind: int, payload: bytes, deadline: float = 0.0, outlives: bool = False
    ) -> None:
        super().__init__(kind, payload, deadline)
        self.outlives = outlives
        self.copies = 0
        self.in_doubt = False
        self.problem = ""
        self.refusal = ""
        self.leader = 0
        self.asked_at = 0.0
        self._began = 0.0  # this attempt
        self._pace: Pace | None = None

    def may_have_effect(self) -> bool:
        return self.in_doubt or self.copies > 0

    def go_on(self, asks: Exchange, now: float) -> float:
        if self._pace is None:
            self._pace = Pace(asks.round_trips[self.kind].wait_s)
            self.asked_at = now
            # A call keeps at least half of its time for the reply.
            self._pace.send_at = min(asks.quiet_until, (now + self.deadline) / 2)
        if not asks.leader:
            asks.search.suspect(now)
            return self.deadline
        if self.copies and self.numbers[self.number] != asks.leader:
            self.in_doubt = True  # the attempt at another node has had no answer
            self.copies = 0
            self._pace.trust()
        if now >= self._pace.send_at:
            if self.copies:
                asks.search.suspect(max(now, asks.may_be_replaced_at()))
            else:
                asks.give_number(self, asks.leader)
                self._began = now
            asks.send(asks.leader, self, is_again=self.copies > 0)
            self.copies += 1
            self._pace.sent(now)
        return min(self._pace.send_at, self.deadline)

    def trust(self) -> None:
        if self._pace:
            self._pace.trust()

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        if self.numbers[number] != node:
            return
        if status == messages.OK:
            self.leader = hint
            self.answers.append(result)
            is_ambiguous = self.copies != 1 or number != self.number
            asks.round_trips[self.kind].add(asks.now() - self._began, is_ambiguous)
            asks.answered_by(node, self.kind)
            asks.tell(self, is_over=True)
        elif number == self.number and self.copies:
            self._refused(asks, node, status, hint)
            if status == messages.REFUSED:
                self.refusal = text(result)
            # A leader that doesn't understand a command can't tell what has become of a copy.
            is_open = status == messages.BAD and self.in_doubt and self.kind != messages.READ
            if self.refusal or status in HOPELESS and not is_open:
                asks.tell(self, is_over=True)

    def _refused(self, asks: Exchange, node: int, status: int, hint: int) -> None:
        """The node has refused one copy. Which settles the attempt only if there was one."""
        assert self._pace
        if status == messages.LOST or self.copies > 1:
            self.in_doubt = True
        self.copies = 0
        self._pace.refused(asks.now())
        self._pace.send_at = max(self._pace.send_at, asks.quiet_until)
        asks.busy += status == messages.BUSY
        self.problem = PROBLEMS.get(status, "")
        if status in (messages.NOT_LEADER, messages.LOST):
            asks.gave_way(node, hint)
            self._pace.redirected()
        asks.wake_at = min(asks.wake_at, self._pace.send_at)


def text(result: bytes) -> str:
    return result.decode("utf-8", "replace")


def as_bytes(given: str | bytes) -> bytes:
    """A key or a value."""
    if type(given) is bytes:
        return given
    if isinstance(given, str):
        return given.encode("utf-8", "surrogateescape")
    try:
        return bytes(memoryview(given))  # unlike bytes(5), refuses what isn't bytes
    except TypeError:
        raise TypeError(f"keys and values are str or bytes, not {type(given).__name__}") from None
