"""The fields of a status that describe the cluster's members."""

from raft.members import DEAD, LEARNER, STANDBY
from raft.wire.udp import host_of

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.raft import Raft
    from raft.node.report import ReportedNode


def peer_fields(node: "ReportedNode") -> dict:
    core = node.core
    return {
        "out": core.is_out,
        "members": _roles(core),
        "silent": {
            str(peer): core.peers[peer].silent
            for peer in core.members.voters
            if peer in core.peers and core.peers[peer].silent >= node.dead_ms
        },
        # For clients that broadcasts don't reach.
        "hosts": {
            str(peer): host_of(at) for peer, at in node.clients.items() if at and peer != node.id
        },
    }


def _roles(core: "Raft") -> dict:
    members = core.members
    roles = {"index": core.members_index, "voters": members.voters}
    for name, role in (("standby", STANDBY), ("learners", LEARNER), ("dead", DEAD)):
        roles[name] = [node for node in members.others if members.role(node) == role]
    return roles
