"""What a scenario has done, as the records that the view plays (virtual/trace_records.py).

The records have a time of their own, in which each message takes long enough to be seen. The nodes'
clocks stand still meanwhile.
"""

from host_tools.scenarios.entries import text_of
from host_tools.virtual.trace_records import SHOWN, runs_of, state_of
from raft.consensus.rpc import COMMAND
from raft.interpreter import free_heap
from raft.node.report.reporter import Reporter

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from host_tools.scenarios.server import Server
    from raft.consensus.rpc import Message

SLOW = 10  # times as slow as the nodes' clocks
HOP_MS = 700  # of a message, and of a deed such as a crash
LEAD_IN_MS = 1500  # from a caption to its step, and from that to the next caption
READING_MS = 55  # for each letter of a caption
# Of one part. The last two parts are kept, of this scenario and of the one before. A record takes
# up to 500 bytes, so they take at most half of MicroPython's heap.
MAX_RECORDS = min(10_000, (free_heap() or 1 << 30) // 4000)

_latest: "list[Recording]" = []


def take_latest() -> "list[list]":
    """The records of the scenario that has stepped last since the previous call, if any."""
    return _latest.pop().records() if _latest else []


class Recording:
    def __init__(self) -> None:
        self._now = self._read_at = 0
        self._earlier: list[list] = []
        self._part: list[list] = []
        self._servers: dict[int, Server] = {}
        self._states: dict[int, dict] = {}  # as they were last recorded
        self._flying: dict[Message, list] = {}
        self._down: set[int] = set()
        self._cut: set[tuple[int, int]] = set()
        self._opening = 0  # the records that give the state at the start of the part
        self._add_world()

    def records(self) -> "list[list]":
        return self._earlier + self._part

    def add(self, letter: str, *fields: object) -> list:
        record = [letter, self._now] + list(fields)
        self._part.append(record)
        return record

    def clear(self) -> None:
        """Start from the present state, and drop the steps that have led to it."""
        self._earlier, self._part, self._flying = [], [], {}
        self._add_all()

    def _start_part(self) -> None:
        self._earlier, self._part = self._part, []
        kept_from = self._earlier[0][1]
        self._flying = {m: record for m, record in self._flying.items() if record[1] >= kept_from}
        self.add("b")
        self._add_all()

    def _add_all(self) -> None:
        self._states = {}
        self._add_world()
        for node in sorted(self._servers):
            self._add_state(self._servers[node], 1)
            self.add("n", node, "down" if node in self._down else "up", "", None)
        self._opening = len(self._part)

    # Words

    def caption(self, text: str) -> None:
        if self._read_at:
            self._now = max(self._now + LEAD_IN_MS, self._read_at)
        self.add("a", text, True)
        self._read_at = self._now + READING_MS * len(text)
        self._now += LEAD_IN_MS

    def deed(self, text: str) -> None:
        self._now += HOP_MS
        self.note(text)

    def note(self, text: str) -> None:
        self.add("a", text, False)

    # Nodes

    def on_start(self, server: "Server") -> None:
        self._servers[server.node] = server
        self._states.pop(server.node, None)
        self._down.discard(server.node)
        self.add("n", server.node, "up", "", None)
        self._add_state(server, 1)

    def on_crash(self, node: int) -> None:
        self._down.add(node)
        self.add("n", node, "down", "", None)

    def on_step(self, server: "Server", changed_from: int) -> None:
        _latest[:] = [self]
        self._add_state(server, changed_from)
        if len(self._part) > self._opening + MAX_RECORDS:
            self._start_part()

    def on_time(self, ms: int) -> None:
        self._now += SLOW * ms

    def _add_state(self, server: "Server", changed_from: int) -> None:
        core, known = server.core, self._states.get(server.node, {})
        state = state_of(core)
        state["timer"] = None if core.leading else [core.election_elapsed, core.timeout_ms()]
        changed = {name: state[name] for name in state if known.get(name, "") != state[name]}
        if "snapshot" in changed:
            self._add_log(server, max(state["snapshot"], state["last"] - SHOWN) + 1, True)
        elif changed_from:
            self._add_log(server, changed_from, False)
        if changed:
            self._states[server.node] = state
            self.add("s", server.node, changed)

    def _add_log(self, server: "Server", first: int, begins: bool) -> None:
        entries = server.stored[first - 1 :]
        if begins or server.core.leading or len(self._servers) == 1:
            for index, entry in enumerate(entries, first):
                self.add("e", index, entry[0], text_of(entry), int(entry[1] == COMMAND), 0)
        self.add("l", server.node, first, runs_of([entry[0] for entry in entries]), begins)

    # The network

    def on_links(self, cut: "set[tuple[int, int]]") -> None:
        if cut != self._cut:
            self._cut = set(cut)
            self._add_world()

    def _add_world(self) -> None:
        cuts = [list(pair) for pair in sorted({(min(link), max(link)) for link in self._cut})]
        self.add("w", {"slow": SLOW, "cuts": cuts, "scenario": True})

    def on_sent(self, m: "Message") -> None:
        """The message waits until it lands."""
        self._flying[m] = self.add(
            "m", m.src, m.dst, m.kind, None, m.term, m.index, m.log_term, m.commit, m.ctx,
            [entry[0] for entry in m.entries], 0,
        )  # fmt: skip

    def on_landed(self, m: "Message", has_arrived: bool) -> None:
        if m not in self._flying:  # a copy, or one that a test has made
            self.on_sent(m)
        record = self._flying.pop(m)
        self._now = max(self._now, record[1] + HOP_MS)
        record[5] = self._now - record[1] if has_arrived else -HOP_MS


class Witness(Reporter):
    """A board's reporter of elections, for a node that has nothing but a core."""

    def __init__(self, server: "Server") -> None:
        super().__init__(_Node(server))  # type: ignore[arg-type]
        self._role, self._term, self._leader = server.core.role, server.term, server.core.leader
        self._node.events("boot")

    def on_core_stepped(self) -> None:
        node, core = self._node, self._node.core
        if core.role != self._role or core.term != self._term or core.leader != self._leader:
            self._report_role(node, core)
        self._report_replies(node)
        if core.members is not self._members:
            self._members = core.members
            node.events("members", voters=",".join([str(voter) for voter in core.members.voters]))


class _Node:
    """Stands in for the parts of a node that a reporter calls."""

    def __init__(self, server: "Server") -> None:
        self._server, self.core = server, server.core
        self.events = self.service = self.capacities = self

    def __call__(self, event: str, **fields: object) -> None:
        self._server.recording.add("v", self._server.node, event, fields)

    def uptime(self) -> int:
        return 0

    def on_deposed(self) -> None:
        pass

    def on_node_changed(self) -> None:
        pass
