"""A cluster in which nothing happens unless the test says so."""

from host_tools.scenarios.entries import command, entries
from host_tools.scenarios.given import check_logs, committed_terms
from host_tools.scenarios.properties import Properties, Read, Violation
from host_tools.scenarios.recording import Recording
from host_tools.scenarios.server import Server
from raft.consensus.notices import NEWS_MS
from raft.consensus.raft import Raft
from raft.consensus.rpc import COMMAND, MAX_NUMBER
from raft.members import MAX_MEMBERS, ROLES, Members, record
from raft.refusals import Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Mapping, Sequence, TypeVar

    from raft.consensus.rpc import Message

    T = TypeVar("T")
    Ids = int | tuple[int, ...]  # () stands for all nodes.

STEP_MS = 10  # of `Scenario.run`
MAX_NODES = 9
MAX_SNAPSHOT_BYTES = 40_000  # A node's flash holds two of them beside its log.
OPTIONS = ("lease", "remove_dead_ms", "least_voters")
NEW_ROLES = ("voter", "standby", "learner", "out")
MAX_DELIVERIES = 10_000  # more than nodes have to exchange while no time passes


class Scenario:
    """The nodes 1 to `nodes`, or the given servers. `scenario[1]` is node 1.

    core: `Raft`, `PlainRaft` or a subclass of your own. seed: of the election timeouts.
    logs: by node, the term of each entry that it starts with. Entry 3 of term 2 is the command
    "3.2". An entry counts as committed if a majority has it, and so does each log that ends in a
    later term. options: `lease`, `remove_dead_ms` and `least_voters` of the core.

    `src` and `dst` of a call are an id or a tuple of ids, and all nodes if they are left out. A
    call that the core refuses raises `raft.refusals.Refused`, and has no effect.
    wire: the messages that are under way, the oldest first. cut: the links (from, to) that lose
    everything. down: the nodes without power.
    Each step raises Violation if it breaks Figure 3, or if a node replies to a read with old data.
    """

    def __init__(
        self, nodes: "int | list[Server]" = 3, core: "type[Raft]" = Raft, seed: int = 1,
        logs: "Mapping[int, Sequence[int]] | None" = None, **options: int,
    ) -> None:  # fmt: skip
        for name in options:
            if name not in OPTIONS:
                raise TypeError("%r is none of the options %s" % (name, ", ".join(OPTIONS)))
        self._core, self._options = core, options
        self.members: dict[int, Server] = {}
        self.wire: list[Message] = []
        self.cut: set[tuple[int, int]] = set()
        self.down: set[int] = set()
        self.properties = Properties()
        self.recording = Recording()
        self._random = seed
        self._writes = 0
        if not isinstance(nodes, list):
            if not (isinstance(nodes, int) and 1 <= nodes <= MAX_NODES):
                raise ValueError("a scenario has 1 to %d nodes, not %r" % (MAX_NODES, nodes))
            voters = tuple(range(1, nodes + 1))
            nodes = [self.new_server(node, voters) for node in voters]
        for server in nodes:
            self.add(server)
        if logs:
            self._give(logs)

    def new_server(self, node: int, founders: "tuple[int, ...]") -> Server:
        return Server(node, founders, self._draw, self._core, **self._options)

    def _give(self, logs: "Mapping[int, Sequence[int]]") -> None:
        """All nodes start in the newest term of any log, so that no term gets a second leader."""
        check_logs(logs)
        terms: dict[int, list[int]] = {node: [] for node in self.members}
        terms.update({self[node].node: list(logs[node]) for node in logs})
        newest = max([0] + [log[-1] for log in terms.values() if log])
        for node in sorted(terms):
            self[node].replace_flash(entries(1, *terms[node]), newest)
        committed = entries(1, *committed_terms(list(terms.values())))
        self.properties.take_as_committed(committed)
        self.recording.clear()
        if committed:
            what = "The given logs imply a commit of entry %d, which no node knows of yet."
            self.recording.note(what % len(committed))

    def _draw(self, low: int, high: int) -> int:
        """`random` would differ between the interpreters."""
        self._random = (self._random * 1103515245 + 12345) & 0x7FFFFFFF
        return low + (self._random >> 8) % (high - low + 1)

    def __getitem__(self, node: int) -> Server:
        if not isinstance(node, int) or node not in self.members:
            raise ValueError("%r is none of the ids %s" % (node, sorted(self.members)))
        return self.members[node]

    def add(self, server: Server) -> Server:
        """Connect a node, in place of any that had its id."""
        self.members[server.node] = server
        server.recording = self.recording
        self.recording.on_start(server)
        return server

    def up(self) -> "list[Server]":
        return [self.members[node] for node in sorted(self.members) if node not in self.down]

    def leader(self) -> "Server | None":
        """The leader of the newest term that has one."""
        leading = [server for server in self.up() if server.core.leading]
        return max(leading, key=lambda server: server.term) if leading else None

    def say(self, caption: str) -> None:
        """Tell whoever watches the recording what the next steps show."""
        self.recording.caption(caption)

    # Nodes

    def write(self, node: int, text: str, session: int = 0) -> int:
        """Propose a command on that node, and return its index. Raises NotLeader.

        A follower forwards a command with a session to its leader before it truncates it.
        """
        if not isinstance(text, str):
            raise TypeError("a command is a text, such as 'x=1', not %r" % (text,))
        if not isinstance(session, int):
            raise TypeError("a session is a number, such as 1, not %r" % (session,))
        self._writes += 1
        core, data = self._running(node).core, command(text, session, self._writes)
        core.pass_time(NEWS_MS)  # In a burst, followers learn of commits later.
        return self._request(node, "write " + text.strip(), lambda: core.propose(COMMAND, data))

    def propose(self, node: int, data: bytes) -> int:
        index = self._running(node).core.propose(COMMAND, data)
        self.work(node)
        return index

    def read(self, node: int) -> Read:
        """Start a linearizable read on that node. Raises NotLeader if it knows no leader."""
        core, read = self._running(node).core, Read(len(self.properties.committed))
        self._request(node, "read", lambda: core.read(read))
        return read

    def change(self, leader: int, nodes: "Ids", role: str, priority: int = 0) -> int:
        """Propose that these nodes get that role, and return the entry's index. Raises Refused.

        A node that doesn't exist yet is started with an empty flash. A non-voter gets only every
        eighth heartbeat, so `run(2000)` lets it catch up.
        """
        ids = (nodes,) if isinstance(nodes, int) else nodes
        if not ids:
            raise ValueError("name the nodes that get the role")
        if role not in NEW_ROLES:
            raise ValueError("%r is none of the roles %s" % (role, ", ".join(NEW_ROLES)))
        if not 0 <= priority <= 255:
            raise ValueError("a priority is from 0 to 255, not %d" % priority)
        core = self._running(leader).core
        members = core.members
        for node in ids:
            if role == "out":
                members = Members(members.without_member(self[node].node))
            elif isinstance(node, int) and 1 <= node <= MAX_MEMBERS:
                members = Members(members.with_member(record(node, ROLES.index(role), priority)))
            else:
                raise ValueError("a scenario's ids are 1 to %d, not %r" % (MAX_MEMBERS, node))
        wish = "remove %s" if role == "out" else "give %s the role " + role
        index = self._request(leader, wish % _named(ids), lambda: core.change(members.data))
        for node in ids:
            if node not in self.members:
                self.add(self.new_server(node, ()))
        return index

    def transfer(self, leader: int, successor: int) -> None:
        """Let that leader start to hand over. Raises Refused."""
        core, wish = self._running(leader).core, "hand over to node %d" % self[successor].node
        self._request(leader, wish, lambda: core.transfer(successor))

    def _request(self, node: int, wish: str, call: "Callable[[], T]") -> "T":
        self.recording.deed("A client asks node %d to %s." % (node, wish))
        try:
            result = call()
        except Refused as e:
            self.recording.deed("Node %d refuses: %s." % (node, e))
            raise
        self.work(node)
        return result

    def crash(self, *nodes: int) -> None:
        """Each keeps only its flash. What it has sent is still under way."""
        for node in nodes:
            self[node].is_down = True
            self.down.add(node)
            self.recording.deed("Node %d crashes." % node)
            self.recording.on_crash(node)

    def restart(self, node: int) -> Server:
        verb = "starts" if self[node].is_down else "crashes, and starts again"
        self.recording.deed("Node %d %s from its flash." % (node, verb))
        self.down.discard(node)
        self[node].start()
        return self[node]

    def wipe(self, node: int, knows: bool = True) -> Server:
        """The node loses its flash, and starts again. If it knows that, it is in doubt."""
        how = "in doubt" if knows else "as if it were new"
        self.recording.deed("Node %d loses its flash, and starts %s." % (self[node].node, how))
        self.down.discard(node)
        self[node].replace_flash(doubt=MAX_NUMBER if knows else 0)
        return self[node]

    def compact(self, node: int, size: int = 0) -> None:
        """Replace the entries that the node has applied by a snapshot of at least `size` bytes."""
        server = self._running(node)
        if not server.applied:
            raise ValueError("node %d has applied nothing that a snapshot could hold" % node)
        if not 0 <= size <= MAX_SNAPSHOT_BYTES:
            raise ValueError("a snapshot has at most %d bytes, not %d" % (MAX_SNAPSHOT_BYTES, size))
        server.compact(size)
        what = "Node %d replaces its log up to entry %d by a snapshot."
        self.recording.deed(what % (node, server.snapshot))
        self.work(node)

    def work(self, node: int) -> None:
        """Carry out what that node's core has decided, and check the properties."""
        server = self[node]
        self.recording.on_links(self.cut)
        server.work()
        for m in server.out:
            self.recording.on_sent(m)
        self.wire.extend(server.out)
        server.out.clear()
        try:
            self.properties.check(server, self.up())
            self._reply_to_reads(server)
        except Violation as e:
            self.recording.caption(str(e))
            raise

    def _reply_to_reads(self, server: Server) -> None:
        for read, index in server.reads:
            if isinstance(read, Read) and read.result is None and index <= len(server.applied):
                read.result = server.committed
                last = "the writes up to " + read.result[-1] if read.result else "no write"
                self.recording.deed("Node %d replies to a read with %s." % (server.node, last))
                self.properties.check_read(server, read)

    def _running(self, node: int) -> Server:
        if self[node].node in self.down:
            raise ValueError("node %d is down: restart it first" % node)
        return self[node]

    # Time

    def timeout(self, *nodes: int) -> None:
        """Let the election timers of these nodes run out, before any other node acts.

        All clocks advance as far as it takes for no follower to protect its leader any more.
        """
        for node in nodes:
            if self._running(node).core.leading:
                raise ValueError("node %d leads, so it has no election timer" % node)
        for node in nodes:
            self[node].core.election_timeout = self[node].core.election_low  # the shortest draw
        cores = [server.core for server in self.up()]
        ms = max([0] + [core.election_low - core.silence_ms for core in cores if not core.leading])
        self.recording.on_time(ms)
        if ms and self.leader():
            self.recording.note("%d ms pass on all nodes, without a heartbeat." % ms)
        for server in self.up():
            server.core.pass_time(ms)
            self.recording.on_step(server, 0)
        for node in nodes:
            self.recording.note("Node %d times out." % node)
            core = self[node].core
            core.election_elapsed = max(core.election_elapsed, core.timeout_ms())
            self._tick(node, 0)

    def tick(self, node: int, ms: int = 0) -> None:
        """Let time pass on that node alone."""
        if ms and not self._running(node).core.leading:  # A leader's time shows in its heartbeats.
            self.recording.note("%d ms pass on node %d alone." % (ms, node))
        self._tick(node, ms)

    def _tick(self, node: int, ms: int) -> None:
        self._running(node).wait(ms)
        self.work(node)

    def run(self, ms: int, until: "Callable[[], object] | None" = None) -> None:
        """Let time pass on all nodes, and deliver each message within STEP_MS."""
        for _ in range(ms // STEP_MS):
            if until and until():
                return
            self.recording.on_time(STEP_MS)
            for server in self.up():
                self._tick(server.node, STEP_MS)
            self.deliver_all()

    def win(self, node: int) -> Server:
        """Let that node win an election. What it sends as the leader stays on the wire."""
        winner = self[node]
        for _ in range(3):  # The first attempts may only teach it a higher term.
            self.timeout(node)
            self.deliver_all(lambda: winner.core.leading)
            if winner.core.leading:
                return winner
        raise AssertionError("node %d was not elected" % node)

    def elect(self, node: int) -> Server:
        """Let that node win an election, and deliver all messages."""
        self.win(node)
        self.deliver_all()
        return self[node]

    def beat(self, node: int, times: int = 1) -> None:
        """Let that leader send its heartbeats, and deliver all messages."""
        for _ in range(times):
            self.tick(node, self[node].core.heartbeat_ms)
            self.deliver_all()

    # The network

    def deliver(self, src: "Ids" = (), dst: "Ids" = ()) -> None:
        """Deliver the messages between these nodes that are under way now, but no reply to them."""
        for m in self.hold(src, dst):
            self.wire.append(m)
            self.deliver_one(-1)

    def lose(self, src: "Ids" = (), dst: "Ids" = ()) -> None:
        lost = self.hold(src, dst)
        for sender in sorted({m.src for m in lost}):
            receivers = _named(sorted({m.dst for m in lost if m.src == sender}))
            self.recording.note("What node %d has sent to %s is lost." % (sender, receivers))
        for m in lost:
            self.recording.on_landed(m, False)

    def hold(self, src: "Ids" = (), dst: "Ids" = ()) -> "list[Message]":
        """Take these messages off the wire, until `release` puts them back."""
        senders, receivers = self._ids(src), self._ids(dst)
        held = [m for m in self.wire if m.src in senders and m.dst in receivers]
        self.wire[:] = [m for m in self.wire if m not in held]
        return held

    def release(self, held: "list[Message]") -> None:
        """A second call duplicates them."""
        self.wire.extend(held)

    def deliver_all(self, until: "Callable[[], object] | None" = None) -> None:
        """Deliver in order, also the replies, until nothing is under way or `until()` is true."""
        for _ in range(MAX_DELIVERIES):
            if not self.wire or until and until():
                return
            self.deliver_one()
        raise AssertionError("the nodes reply to each other for ever")

    def deliver_one(self, i: int = 0, works: bool = True) -> None:
        """Deliver `wire[i]`. Without `works`, its receiver acts on it only at its next step."""
        m = self.wire.pop(i)
        arrives = (m.src, m.dst) not in self.cut and m.dst not in self.down
        self.recording.on_landed(m, arrives)
        if arrives:
            self[m.dst].receive(m)
            if works:
                self.work(m.dst)

    def isolate(self, *nodes: int) -> None:
        """Cut the links between these nodes and all others."""
        for inside in self._ids(nodes):
            for outside in set(self.members) - set(nodes):
                self.cut.update([(inside, outside), (outside, inside)])
        self.recording.deed("Cut off: %s." % _named(self._ids(nodes)))
        self.recording.on_links(self.cut)

    def heal(self) -> None:
        self.cut.clear()
        self.recording.deed("All links are mended.")
        self.recording.on_links(self.cut)

    def _ids(self, ids: "Ids") -> "list[int]":
        named = (ids,) if isinstance(ids, int) else ids
        return [self[node].node for node in named or self.members]


def _named(nodes: "Sequence[int]") -> str:
    *others, last = [str(node) for node in nodes]
    return "nodes %s and %s" % (", ".join(others), last) if others else "node " + last
