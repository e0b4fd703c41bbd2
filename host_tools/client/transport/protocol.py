"""What one client asks nodes, and hears from them: any number of questions at the same time.

It knows whom to believe, and when to ask again, but neither waits nor looks at a clock by itself.
Whoever has it asks (`ask`), hands over each datagram that comes (`hear`), and calls `go_on` when
`wake_at` is there.
"""

# mypy: allow-untyped-calls

import math
import os
import socket
from collections import defaultdict
from collections.abc import Callable, Collection
from dataclasses import replace
from typing import Any

from host_tools.client.finding.discovery import CAUSES, DENIED, Finder
from host_tools.client.finding.hints import Hints
from host_tools.client.finding.resolver import Names
from host_tools.client.reports.membership import Known, Membership
from host_tools.client.reports.status import parsed
from host_tools.client.transport.backoff import MAX_STATUS_WAIT_S, UNMEASURED_S, RoundTrips, Search
from host_tools.client.transport.batcher import Batcher
from host_tools.client.transport.pending import (
    HOPELESS,
    NO_EFFECT,
    OPEN_OUTCOME,
    PROBLEMS,
    UNCHANGED,
    Census,
    ClusterError,
    Each,
    NotCommitted,
    Probe,
    Question,
    Refused,
    Request,
    Steps,
    Unknown,
    Whereabouts,
)
from host_tools.config import cluster as cluster_file
from host_tools.config import keys, secrets_file
from host_tools.config.cluster import AUTO, Member
from host_tools.config.secrets_file import SecretsError
from host_tools.raftlib import access, batches, client_codec, draw, messages

LOOK_UP_S = 5.0  # for all names at the beginning, and between two look-ups of those that are silent
SILENT_S = 1.0  # a node that has replied within this time is taken to be slow, not to have moved
HURRIED_S = 2.0  # a shorter timeout leaves too little time to try the last addresses first
LOST_S = 1.0  # of searching, until a node is asked where the others are: that keeps a board busy
REASK_S = 30.0  # until that is asked again
KEYS_S = 0.02  # between two looks at the file of keys, as long as all calls are answered


class Exchange:
    """timeout: how long to ask (s). leader: the node that is believed to lead; 0: none.

    round_trips: by the kind of request. status_trips: those of statuses, by node.
    busy: how often a leader had too much to do, or nodes knew too many sessions. now: the clock
    (monotonic, s). names: of hosts. hints: where else nodes may be. pid: of the process that may
    use it. quiet_until: when the leader wants the next request, if it has set a pace. renewals: see
    `renew`. It asks once it has been opened. Raises SecretsError.
    """

    def __init__(
        self,
        cluster: cluster_file.Cluster,
        timeout: float,
        now: Callable[[], float],
        randint: Callable[[int, int], int] = draw,
    ) -> None:
        # The file is read again later, when the working directory may be another.
        self.cluster = replace(cluster, path=cluster.path.absolute())
        self.timeout = timeout
        self.now = now
        self._randint = randint
        self.renewals = 0
        self._start()

    def renew(self) -> None:
        """Become another client, which has to be opened. Raises SecretsError.

        After a fork two processes have the same channel and the same sessions. The nodes would take
        the commands of one for copies of the other's, and acknowledge them without any effect.
        """
        if self._is_open:
            self.socket.close()
        self.renewals += 1
        self._start()

    @property
    def is_open(self) -> bool:
        return self._is_open

    def _start(self) -> None:
        cluster = self.cluster
        self.pid = os.getpid()
        self.leader = 0
        self.round_trips: defaultdict[int, RoundTrips] = defaultdict(RoundTrips)
        self.status_trips = defaultdict[int, RoundTrips](lambda: RoundTrips(MAX_STATUS_WAIT_S))
        self.busy = 0
        self.short_statuses: dict[int, dict[str, Any]] = {}  # see `HasExchange`
        self.quiet_until = 0.0
        self.wake_at = math.inf
        self.search = Search(UNMEASURED_S)
        self._turn = self._randint(0, 255)  # of the nodes to be asked who leads
        self._hint = 0  # who leads, as was said last: it may have yet to be found
        self._is_open = False
        self._batcher: Batcher | None = None
        # Where nodes listen to clients
        self._addresses: dict[int, tuple[str, int]] = {}
        self._named: dict[int, tuple[str, int]] = {}  # whose host is a name
        self._ports: dict[int, int] = {}  # of nodes that have to be found
        self.names = Names()
        self._names_due = 0.0
        self.hints = Hints(cluster)
        self._whereabouts_due = 0.0  # 0: nobody was missed yet
        for member in cluster.nodes.values():
            self._note(member)
        self._secrets = secrets_file.path_beside(cluster.path)
        self._read_ns = self._changed_ns()
        self._keys_due = 0.0
        self._caller = self._new_caller()
        self._questions: dict[Question, None] = {}  # in order
        self._numbers: dict[int, Question] = {}  # by those of their datagrams
        self._asides: dict[type[Each], Each] = {}
        self._number = self._randint(0, messages.MAX_NUMBER)
        self._heard: dict[int, float] = {}  # node -> when it has answered anything
        self._seen: dict[int, float] = {}  # the same, with replies to broadcasts

    # For whoever has it

    def has_names(self) -> bool:
        """Whether hosts are names, and have to be looked up."""
        return bool(self._named)

    def look_names_up(self) -> None:
        """Wait for those names. A node whose host isn't known then counts as silent.

        Raises OSError if no host can be found.
        """
        self.names.look_up(host for host, _ in self._named.values())
        self.names.wait(LOOK_UP_S)
        self._take_names()
        if self._named and not (self._addresses or self._ports):
            why = next(iter(self.names.problems.values()), "no name server answers")
            raise OSError(f"{self.cluster.path}: no host of any node can be found: {why}")

    def open(self, own: socket.socket) -> None:
        """own: a UDP socket, which `close` closes."""
        self.socket = own
        self._finder = Finder(self._caller, own, self.cluster.broadcast, self.hints)
        self._finder.ports = self._ports
        self._is_open = True

    def use_batches(self, call_soon: Callable[[Callable[[], None]], object]) -> None:
        """Let requests that are under way together share datagrams. call_soon: the event loop's."""
        self._batcher = Batcher(self._send_batch, call_soon)

    def close(self) -> None:
        """For all that is asked, its time is over."""
        self._is_open = False
        for question in tuple(self._questions):
            self.tell(question, is_over=True)
        self.socket.close()

    def step(self, steps: Steps[Any], question: Question | None) -> Question:
        """Take the next one of them; question: what the last one has asked.

        What this one asks: go on when there is an answer, or none will come. Raises StopIteration
        with the result when that was the last.
        """
        following = steps.send(question.answers.pop(0) if question and question.answers else None)
        if following is not question:
            if question and not question.is_over:
                self.drop(question)
            self.ask(following)
        return following

    def ask(self, question: Question) -> None:
        """Ask it until it is over, or `drop`ped."""
        if not self._is_open:
            raise NotCommitted("the client is closed: use it inside its `with`")
        if question.is_over:
            return
        now = self.now()
        if not self._questions:
            if now >= self._keys_due:
                self._take_new_keys()
            self.search = Search(self.round_trips[question.kind].wait_s)
        question.deadline = question.deadline or now + self.timeout
        self._questions[question] = None
        self._care_for(question, now)

    def under_way(self) -> int:
        """How many questions there are."""
        return len(self._questions)

    def drop(self, question: Question) -> None:
        """Nobody waits for an answer to it any more."""
        if question.is_over or not question.outlives:
            self._forget(question)
        if self._questions.pop(question, self) is not self and not self._questions:
            self.wake_at = math.inf
            while self._asides:
                self._forget(self._asides.popitem()[1])

    def _forget(self, question: Question) -> None:
        while question.numbers:
            self._numbers.pop(question.numbers.popitem()[0], None)

    def go_on(self) -> None:
        """Send again what has had no answer, and end what has had its time."""
        now = self.now()
        self._take_new_keys()
        self.wake_at = math.inf
        for question in tuple(self._questions):
            self._care_for(question, now)

    def _care_for(self, question: Question, now: float) -> None:
        if now >= question.deadline:
            return self.tell(question, is_over=True)
        wake_at = question.go_on(self, now)
        if self.search.probe_at < math.inf:
            if now >= self.search.probe_at:
                self.find(now, self._possible_leaders())
                self._ask_who_leads(now)
                self.search.probed(now, len(self.nodes()))
            wake_at = min(wake_at, self.search.probe_at)
        if wake_at < self.wake_at:
            self.wake_at = wake_at

    def hear(self, data: bytes, sender: tuple[str, int]) -> None:
        """A datagram has come."""
        reply = self._caller.read(data)
        if reply is None:
            return
        node, number, status, hint, result = reply
        if status == messages.STALE:
            if result and self._batcher and self._batcher.on_new_challenge(node):
                # Its batches were refused too, or may have been. So these copies count.
                for question in self._questions:
                    if question.number != number:
                        question.trust()
                self.wake_at = 0.0
            if self._finder.hear(reply, self.now()):
                self._addresses[node] = sender
                self.hints.found(node, sender[0])
                self._seen[node] = self.now()
                if node == self._hint:
                    self.learn(node, node)
                for question in tuple(self._numbers.values()):
                    question.challenged(self, node)
                    question.found(self, node)
            else:
                self._say_again(node, number)
        else:  # from wherever: a machine may answer from another one of its addresses
            self._heard[node] = self._seen[node] = self.now()
            if node == self.leader:
                self._take_pace(int.from_bytes(data[6:8], "little") >> messages.PACE_SHIFT)
            replies = [(number, status, result)]
            if number == batches.BATCH_NUMBER and self._batcher:
                self._batcher.on_reply(node, status)
                replies = batches.parts_in(result) if status == messages.OK else []
            for number, status, result in replies:
                if number in self._numbers:
                    self._numbers[number].hear(self, node, number, status, hint, result)

    def _take_pace(self, pace: int) -> None:
        """With jitter, or the clients of one batch would all come back at the same time."""
        ms = pace * messages.PACE_MS
        self.quiet_until = self.now() + self._randint(ms // 2, 3 * ms // 2) / 1000 if ms else 0.0

    # For questions

    def may_be_replaced_at(self) -> float:
        """From when on a missing reply may mean that another node has been elected."""
        shortest_ms, longest_ms = self.cluster.election_ms
        if self.quiet_until:  # the leader has said that it loses datagrams
            return self.quiet_until + longest_ms / 1000
        return self._heard.get(self.leader, -math.inf) + shortest_ms / 1000

    def give_number(self, question: Question, node: int = 0) -> None:
        """One that no question had before, for what is sent to that node."""
        self._number = (self._number + 1) & messages.MAX_NUMBER
        question.number = self._number
        question.numbers[self._number] = node
        self._numbers[self._number] = question

    def send(self, node: int, question: Question, is_again: bool = False) -> None:
        if node not in self._addresses:
            return  # it has yet to be found
        question.is_new_to.add(node)
        if is_again or len(self._questions) <= 1:
            self._send_copy(node, question)
        elif not self._joins_batch(node, question):
            self._send_uncounted(node, question)

    def _joins_batch(self, node: int, question: Question) -> bool:
        """The only read or write under way never does, whatever else waits, such as a watch."""
        if not self._batcher:
            return False
        for other in reversed(self._questions):  # Calls that wait for their turn are the older.
            if other is not question and other.kind in batches.PART_KINDS:
                return self._batcher.add(node, question, self.now())
        return False

    def tell(self, question: Question, is_over: bool) -> None:
        """There is news of it."""
        if is_over:
            question.is_over = True
            self.drop(question)
        if question.on_news:
            question.on_news()

    def answered_by(self, leader: int, kind: int) -> None:
        self.leader = leader
        if self.search.is_on:
            self.search = Search(self.round_trips[kind].wait_s)

    def gave_way(self, node: int, hint: int) -> None:
        """That node doesn't lead; hint: who does."""
        self._look_up(hint, node)
        if node == self.leader:  # and not one that was asked before another had become known
            self.leader = hint if hint in self._addresses else 0
        self.search.trust()

    def learn(self, leader: int, node: int) -> None:
        """The node says that this one leads."""
        self._hint = leader
        self._look_up(leader, node)
        if leader != self.leader and leader in self._addresses:
            self.leader = leader
            self.search.trust()
            for question in self._questions:
                question.trust()
            self.wake_at = 0.0

    def meet(self, told: Membership) -> None:
        """Learn where members are that the file doesn't know."""
        for member in told.nodes.values():
            if member.id not in self.nodes():
                self._note(member)

    def _note(self, member: Member | Known) -> None:
        if member.host == AUTO:
            self._ports[member.id] = member.client_port
        elif cluster_file.is_address(member.host):
            self._addresses[member.id] = member.host, member.client_port
        elif member.host:
            self._named[member.id] = member.host, member.client_port

    def find(self, now: float, wanted: Collection[int] | None = None) -> None:
        """Ask where those nodes are whose host is "auto", or a name, which may point elsewhere.

        A broadcast takes memory on every board. With `wanted`, one is sent only if one of those
        nodes has yet to be found, or has been silent for long.
        """
        if wanted is None or any(self._may_have_moved(node, now) for node in wanted):
            self._finder.ask(now, self.timeout < HURRIED_S)
            self._ask_whereabouts(now)
        if self._named and now >= self._names_due:
            self._names_due = now + LOOK_UP_S
            self.names.look_up(host for host, _ in self._named.values())
        self._take_names()

    def _ask_whereabouts(self, now: float) -> None:
        """Of the node that was heard last, if others are missing for long."""
        if not self._seen or not self._finder.misses_any:
            return
        if not self._whereabouts_due:
            self._whereabouts_due = now + LOST_S
        elif now >= self._whereabouts_due:
            self._whereabouts_due = now + REASK_S
            self._ask_aside(Whereabouts(max(self._seen, key=self._seen.__getitem__)), now)

    def _is_unfound(self, node: int) -> bool:
        return node in self._ports and node not in self._addresses

    def last_seen(self, node: int) -> float:
        """When it last replied to anything."""
        return self._seen.get(node, -math.inf)

    def _may_have_moved(self, node: int, now: float) -> bool:
        return node not in self._addresses or now - self.last_seen(node) >= SILENT_S

    def _possible_leaders(self) -> Collection[int]:
        if not self.leader:
            return self.nodes()
        if self._hint and self._hint not in self._addresses:
            return (self._hint,)
        return (self.leader,)

    def _take_names(self) -> None:
        for node, (host, port) in self._named.items():
            if host in self.names.found:
                self._addresses[node] = self.names.found[host], port

    def knows_where(self, nodes: Collection[int]) -> bool:
        return all(node in self._addresses for node in nodes)

    def nodes(self) -> set[int]:
        """The nodes that there are, also if it isn't known yet where."""
        return {*self._addresses, *self._named, *self._ports}

    def _ask_who_leads(self, now: float) -> None:
        """All at first, if nobody is known to, and then one after the other, for many clients may
        ask; but not whoever is in question."""
        others = sorted(self.nodes() - {self.leader}) or sorted(self.nodes())
        if others and not (self.search.is_new and not self.leader):
            self._turn += 1
            others = [others[self._turn % len(others)]]
        probe = self._asides.get(Probe)
        if isinstance(probe, Probe) and not self.search.is_new:
            probe.ask(self, others, now)
        else:
            self._ask_aside(Probe(others), now)

    def _look_up(self, member: int, node: int) -> None:
        """Ask the node who that is, if nobody knows."""
        if member and member not in self.nodes():
            self._ask_aside(Census(node), self.now())

    def _ask_aside(self, question: Each, now: float) -> None:
        """One of its own, which ends with those that it is for, or with the next of its kind."""
        if type(question) in self._asides:
            self._forget(self._asides[type(question)])
        self._asides[type(question)] = question
        question.deadline = math.inf
        question.go_on(self, now)

    # Datagrams

    def _say_again(self, node: int, number: int) -> None:
        """What has had no effect, now that the node's challenge is known."""
        question = self._numbers.get(number)
        if question and question.number == number and node in question.is_new_to:
            question.is_new_to.remove(node)
            question.challenged(self, node)
            self._send_copy(node, question)

    def _send_batch(self, node: int, payload: bytes) -> None:
        if self._is_open:
            batch = Question(messages.READ, payload)
            batch.number = batches.BATCH_NUMBER
            self._send_uncounted(node, batch)

    def _send_uncounted(self, node: int, question: Question) -> None:
        """Concurrent first copies don't count as unanswered: that would switch credentials."""
        known = self._caller.knows(node)
        unanswered = known.unanswered
        self._send_copy(node, question)
        known.unanswered = unanswered

    def _send_copy(self, node: int, question: Question) -> None:
        n = self._caller.request(node, question.kind, question.number, question.payload)
        try:
            self.socket.sendto(self._caller.frame(n), self._addresses[node])
        except OSError as e:  # a lost datagram, like any other
            self._finder.note(e)

    def _take_new_keys(self) -> None:
        """A long-lived client must keep working when the key is rotated (key_rotation.py)."""
        self._keys_due = self.now() + KEYS_S
        changed_ns = self._changed_ns()
        if changed_ns == self._read_ns:
            return
        self._read_ns = changed_ns
        try:
            self._caller = self._finder.caller = self._new_caller()
        except SecretsError:
            return  # those that it has may still do

    def _changed_ns(self) -> int:
        try:
            return self._secrets.stat().st_mtime_ns
        except FileNotFoundError:
            return 0

    def _new_caller(self) -> client_codec.Caller:
        own = keys.credentials(self.cluster)
        self.is_owner = own[0].number == access.OWNER
        return client_codec.Caller(own, self._randint, self.cluster.secrecy)

    # What to say if there is no answer

    @property
    def advice(self) -> str:
        """What to see to where no node answers."""
        advice = "check that nodes run where cluster.toml says, with the key of secrets.toml"
        if not self.is_owner:
            advice = "check that nodes run, and have the key that the credential was made from"
        if self._is_open and self._finder.is_denied:
            return DENIED
        return advice if self.knows_where(self._ports) else f"{advice}; {CAUSES}"

    def failure(self, request: Request, outcome: str = OPEN_OUTCOME) -> ClusterError:
        if request.refusal:
            return Refused(request.refusal)
        if request.may_have_effect():
            return Unknown(f"{self.reason(request)}; {outcome}")
        is_hopeless = request.problem in (PROBLEMS[status] for status in HOPELESS)
        return NotCommitted(f"{self.reason(request)}; {UNCHANGED if is_hopeless else NO_EFFECT}")

    def heard(self, since: float) -> list[int]:
        """The nodes that have answered anything."""
        return [node for node, when in self._heard.items() if when >= since]

    def unheard(self) -> str:
        return f"no node has answered within {self.timeout:g} s: {self.advice}"

    def reason(self, request: Request) -> str:
        heard = self.heard(request.asked_at)
        if not heard:
            return self.unheard()
        if request.problem:
            return request.problem
        if self.leader in heard and request.copies > 1:
            return (
                f"node {self.leader} leads, but has not done it within {self.timeout:g} s: "
                "`raftctl members` shows whether it reaches a majority of the voters"
            )
        if self._is_unfound(self._hint):
            return f"node {self._hint} is said to lead, but wasn't found: {CAUSES}"
        count = f"{len(heard)} of {len(self.nodes())} nodes answer"
        if 2 * len(heard) > len(self.nodes()):
            cause = "but know no leader: `raftctl status` shows why, if that lasts"
        else:
            cause = "and a majority of the voters is needed (`raftctl members`)"
        return f"no leader has answered within {self.timeout:g} s: {count}, {cause}"


class HasExchange:
    """What each client shows of its exchange.

    cluster: as its file describes it. timeout: how long a call may take (s). leader: the node that
    is believed to lead; 0: none. advice: what to see to where no node answers. busy_nodes: those
    that replied BUSY when they were last asked for their status or members, each with its leader.
    short_statuses: what the same nodes have sent instead (busy.py).
    """

    def __init__(self, asks: Exchange) -> None:
        self._asks = asks

    @property
    def cluster(self) -> cluster_file.Cluster:
        return self._asks.cluster

    @property
    def timeout(self) -> float:
        return self._asks.timeout

    @timeout.setter
    def timeout(self, seconds: float) -> None:
        self._asks.timeout = seconds

    @property
    def leader(self) -> int:
        return self._asks.leader

    @leader.setter
    def leader(self, node: int) -> None:
        self._asks.leader = node

    @property
    def advice(self) -> str:
        return self._asks.advice

    @property
    def busy_nodes(self) -> dict[int, int]:
        return {node: status.leader for node, status in parsed(self.short_statuses).items()}

    @property
    def short_statuses(self) -> dict[int, dict[str, Any]]:
        return dict(sorted(self._asks.short_statuses.items()))
