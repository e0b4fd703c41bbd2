"""What a node tells of itself by events: what has changed, and how it stands now and then."""

from raft import interpreter
from raft.consensus.state import LEADER, ROLES
from raft.interpreter import HAS_PSRAM


class Teller:
    """Keeps in mind what it has told of `node` last."""

    def __init__(self, node):
        self._node = node
        self._role = self._term = self._leader = None
        self._members = None
        self._is_out = False
        self._faults = 0
        self._doubt = node.core.doubt

    def look(self):
        """Tell what has changed."""
        node = self._node
        core = node.core
        if core.role != self._role or core.term != self._term or core.leader != self._leader:
            self._tell_role(node, core)
        if core.members is not self._members or core.is_out != self._is_out or core.alarm:
            from raft.report.incidents import tell

            tell(node, core, core.members is not self._members, core.is_out != self._is_out)
            self._members = core.members
            self._is_out = core.is_out
            node.review(b"")

    def look_at_flash(self):
        """Tell what has become of it by a write."""
        store, doubt = self._node.store, self._node.core.doubt
        if store.faults != self._faults or doubt != self._doubt:
            from raft.report.incidents import tell_flash

            tell_flash(self._node, store.faults != self._faults)
            self._faults = store.faults
            self._doubt = doubt

    def report(self):
        """Tell how it stands."""
        node = self._node
        core = node.core
        more = {}
        for facts in node.facts:
            more.update(facts)
        node.events(
            "stat", role=core.role_name(), term=core.term, leader=core.leader,
            commit=core.commit, applied=node.applied, last=core.log.last,
            heap=interpreter.free_heap() or 0, **more,
        )  # fmt: skip

    def _tell_role(self, node, core):
        if self._role == LEADER:  # no longer, or in a new term
            node.service.lost_leadership()
        if HAS_PSRAM:
            node.review(b"")  # a new leader's peers get their bounds
        self._role = core.role
        self._term = core.term
        self._leader = core.leader
        facts = {"term": core.term, "last": core.log.last}
        if core.role != LEADER and core.leader:
            facts["leader"] = core.leader
        node.events(ROLES[core.role], **facts)
