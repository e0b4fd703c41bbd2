"""The fields of a status that describe a node's store, faults and last election."""

from raft.version import STATE_VERSION
from raft.wire.messages import MAX_DATA

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.report import ReportedNode


def node_fields(node: "ReportedNode") -> list:
    """Return several small dicts, because a fragmented heap has no room for a large one."""
    return [_state(node), _trouble(node), _election(node)]


def _election(node: "ReportedNode") -> dict:
    """The cause is empty if the node has missed the request for votes."""
    reporter = node._reporter
    term, leader, before, at_ms = reporter.election
    request = reporter._progress.get(leader, 0)
    if node.core.leading:
        request = 8 * term + 4 * node.core._is_transfer
    cause = {2 * term: "timeout", 2 * term + 1: "handover"}.get(request // 4, "")
    age_s = (node.events.uptime() - at_ms) // 1000
    return {"election": [term, leader, before, cause, age_s]} if leader else {}


def _state(node: "ReportedNode") -> dict:
    machine = node.sessions.machine.default
    found: dict = {}
    if node.core.overfull_sectors:
        found["overfull"] = True
    elif machine is node.own_kv:
        found["state"] = [machine.used, machine.used + machine.free()]
        found["long_values"] = [machine.outside, machine.flash_bytes]
    elif hasattr(machine, "used"):
        found["state"] = [machine.used, machine.max_bytes]
    if machine is node.own_kv:
        found["room"] = node.own_max_bytes
        found["smallest"] = node.capacities.smallest
        found["state_version"] = [STATE_VERSION, machine.version, machine.outdated]
    return found


def _trouble(node: "ReportedNode") -> dict:
    core = node.core
    found: dict = {}
    if node.stuck and core.leader and not core.leading and core.goal() > core.commit:
        found["behind"] = core.goal() - core.commit
    if node.stuck and not node.store.has_room(MAX_DATA):
        found["log_full"] = True
    if core.recovery.is_new:
        found["empty"] = True
    if core.role_name() in ("learner", "out"):
        from raft.node.founding.voting import no_vote

        found["no_vote"] = no_vote(node)
    if node.greeter.foreign:
        found["foreign"] = sorted(node.greeter.foreign)
        found["foreign_heard"] = node.greeter.foreign_checks > 0
    return found
