"""A cluster in which nothing happens unless the test says so."""

from host_tools.scenarios.entries import command
from host_tools.scenarios.properties import Properties, Violation
from host_tools.scenarios.recording import Recording
from host_tools.scenarios.server import Server
from raft.consensus.notices import NEWS_MS
from raft.consensus.raft import Raft
from raft.consensus.rpc import COMMAND

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft.consensus.rpc import Message

    Ids = int | tuple[int, ...]  # () stands for all nodes.

STEP_MS = 10  # of `Scenario.run`
MAX_NODES = 9
MAX_DELIVERIES = 10_000  # more than nodes have to exchange while no time passes


class Scenario:
    """The nodes 1 to `nodes`, or the given servers. `scenario[1]` is node 1.

    core: `Raft`, `PlainRaft` or a subclass of your own. seed: of the election timeouts.
    wire: the messages that are under way, the oldest first. cut: the links (from, to) that lose
    everything. down: the nodes without power. Each step raises Violation if it breaks Figure 3.
    """

    def __init__(
        self, nodes: "int | list[Server]" = 3, core: "type[Raft]" = Raft, seed: int = 1
    ) -> None:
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
            nodes = [Server(node, voters, self._draw, core) for node in voters]
        for server in nodes:
            self.add(server)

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
        self._writes += 1
        self._running(node).core.pass_time(NEWS_MS)  # In a burst, followers learn of commits later.
        self.recording.deed("A client asks node %d to write %s." % (node, text.strip()))
        return self.propose(node, command(text, session, self._writes))

    def propose(self, node: int, data: bytes) -> int:
        index = self._running(node).core.propose(COMMAND, data)
        self.work(node)
        return index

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

    def compact(self, node: int) -> None:
        """Replace the node's whole log, which must be applied, by a snapshot."""
        self._running(node).compact()
        self[node].forget()
        self.recording.deed("Node %d replaces its log by a snapshot." % node)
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
        except Violation as e:
            self.recording.add("a", str(e), True)
            raise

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
        cores = [server.core for server in self.up()]
        ms = max([0] + [core.election_low - core.silence_ms for core in cores if not core.leading])
        self.recording.on_time(ms)
        for server in self.up():
            server.core.pass_time(ms)
            self.recording.on_step(server, 0)
        for node in nodes:
            self.recording.add("a", "Node %d times out." % node, False)
            core = self[node].core
            core.election_elapsed = max(core.election_elapsed, core.timeout_ms())
            self.tick(node)

    def tick(self, node: int, ms: int = 0) -> None:
        """Let time pass on that node alone."""
        self._running(node).wait(ms)
        self.work(node)

    def run(self, ms: int, until: "Callable[[], object] | None" = None) -> None:
        """Let time pass on all nodes, and deliver each message within STEP_MS."""
        for _ in range(ms // STEP_MS):
            if until and until():
                return
            self.recording.on_time(STEP_MS)
            for server in self.up():
                self.tick(server.node, STEP_MS)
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

    def beat(self, node: int) -> None:
        """Let that leader send its heartbeats, and deliver all messages."""
        self.tick(node, self[node].core.heartbeat_ms)
        self.deliver_all()

    # The network

    def deliver(self, src: "Ids" = (), dst: "Ids" = ()) -> None:
        """Deliver the messages between these nodes that are under way now, but no reply to them."""
        for m in self.hold(src, dst):
            self.wire.append(m)
            self.deliver_one(-1)

    def lose(self, src: "Ids" = (), dst: "Ids" = ()) -> None:
        for m in self.hold(src, dst):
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
        self.recording.deed("Cut off: %s." % ", ".join(["node %d" % node for node in nodes]))
        self.recording.on_links(self.cut)

    def heal(self) -> None:
        self.cut.clear()
        self.recording.deed("All links are mended.")
        self.recording.on_links(self.cut)

    def _ids(self, ids: "Ids") -> "list[int]":
        named = (ids,) if isinstance(ids, int) else ids
        return [self[node].node for node in named or self.members]
