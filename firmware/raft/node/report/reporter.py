"""Notices what has changed in the core and the flash log, and reports it by events.

A board adds these fields to the event `stat`:

- gc: the garbage collections that the node has started. gc_ms: the longest.
- idf_free: the free bytes of the radio's memory. idf_min: their lowest. idf_taken: what Python's
  heap has taken beyond its plan. released: 1 if Bluetooth's memory is released.
- healed: the cause of a restart by itself.
- espnow: the peers that it reaches by ESP-NOW, on `channel`.
- blocked, blocked_ms: the task and the time of the longest stall.
- blamed: the task that is suspected. `cause`, `left_out` and `retry_s` are as in that event.
"""

from raft import interpreter
from raft.consensus.constants import CANDIDATE, LEADER, PRE_CANDIDATE, ROLES
from raft.consensus.rpc import VOTE
from raft.interpreter import HAS_PSRAM

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Message
    from raft.node.report import ReportedNode


class Reporter:
    """Owns what was last reported of a node. It also passes each change on to the other owners."""

    def __init__(self, node: "ReportedNode") -> None:
        self._node = node
        self._role = self._term = self._leader = -1
        self._members: object = None
        self._is_out = False
        self._faults = 0
        self._doubt = node.core.doubt
        self._waited_ms = 0
        self.election = 0, 0, 0, 0  # the last that was won: term, winner, previous leader, uptime
        self._replies: tuple = ()  # to report, each as (candidate, term, the reason for a refusal)
        self._progress: dict[int, int] = {}  # by candidate: how far its last reported request got

    def before_tick(self) -> None:
        """A tick that starts an election also resets the timer."""
        self._waited_ms = self._node.core.election_elapsed

    def on_vote_request(self, m: "Message") -> None:
        """Call it before the core's step. The report waits until the reply is durable and sent."""
        reason = self._node.core.refusal(m)
        # Within a term, a candidate can get from a refused pre-vote to a refused vote to a vote.
        # Anything else is a retry. node_fields.py takes an election's cause from this number.
        progress = 8 * m.term + 4 * m.is_transfer + (m.kind == VOTE) + (not reason)
        if (reason or m.kind == VOTE) and progress > self._progress.get(m.src, 0):
            self._progress[m.src] = progress
            self._replies += ((m.src, m.term, reason),)

    def on_core_stepped(self) -> None:
        node = self._node
        core = node.core
        if core.role != self._role or core.term != self._term or core.leader != self._leader:
            self._report_role(node, core)
        if self._replies:
            self._report_replies(node)
        if core.members is not self._members or core.is_out != self._is_out or core.alarm:
            from raft.node.report.incidents import tell

            tell(node, core, core.members is not self._members, core.is_out != self._is_out)
            self._members = core.members
            self._is_out = core.is_out
            node.capacities.on_node_changed()

    def on_flash_written(self) -> None:
        store, doubt = self._node.store, self._node.core.doubt
        if store.faults != self._faults or doubt != self._doubt:
            from raft.node.report.incidents import tell_flash

            tell_flash(self._node, store.faults != self._faults)
            self._faults = store.faults
            self._doubt = doubt

    def on_report_due(self) -> None:
        node = self._node
        core = node.core
        more = {}
        for fields in node.facts:
            more.update(fields)
        node.events(
            "stat", role=core.role_name(), term=core.term, leader=core.leader,
            commit=core.commit, applied=node.applied, last=core.log.last,
            heap=interpreter.free_heap() or 0, vote=core.vote, **more,
        )  # fmt: skip

    def _report_replies(self, node: "ReportedNode") -> None:
        for candidate, term, reason in self._replies:
            if reason:
                node.events("vote_refused", candidate=candidate, term=term, reason=reason)
            else:
                node.events("voted", candidate=candidate, term=term)
        self._replies = ()

    def _report_role(self, node: "ReportedNode", core: "Raft") -> None:
        if self._role == CANDIDATE and not (core.leader and core.term == self._term):
            node.events("no_winner", term=self._term)
        if self._role == LEADER:  # It leads no longer, or in a new term.
            node.service.on_deposed()
        if HAS_PSRAM:
            node.capacities.on_node_changed()  # A new leader's peers get their bounds.
        self._role = core.role
        self._term = core.term
        self._leader = core.leader
        if core.leader and core.term != self.election[0]:
            self.election = core.term, core.leader, self.election[1], node.events.uptime()
        fields = {"term": core.term, "last": core.log.last}
        if core.role == PRE_CANDIDATE:
            fields["timeout_ms"] = self._waited_ms
        elif core.role == CANDIDATE:
            fields["voters"] = len(core.members.voters)
            if core._is_transfer:
                fields["handover"] = core.last_leader
        elif core.role != LEADER and core.leader:
            fields["leader"] = core.leader
        node.events(ROLES[core.role], **fields)
