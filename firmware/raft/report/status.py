"""What a node knows of itself. Loaded when somebody asks: a board may do without it."""

import struct

from raft import interpreter
from raft.interpreter import MAY_ADD_MACHINE
from raft.limits import KEEP_STATUS_BYTES
from raft.loader import keep_status_code
from raft.members import DEAD, LEARNER, STANDBY
from raft.report.io_fields import flash_fields, named_fields, udp_fields
from raft.version import STATE_VERSION
from raft.wire.messages import MAX_DATA, MAX_REPLY, REPLY_BYTES, STATUS
from raft.wire.udp import host_of

PEER_BYTES = 9
LEADER_ITSELF = 255
LAST_CHECKSUM = b"\2"  # its position in pages.ORDER, as the third byte of a cursor


def result_for(node, kind: int, request: bytes):
    """Of a STATUS or MEMBERS request. A status lies in the buffer that its reply is sent from."""
    if kind != STATUS:
        return members(node.core)
    request = bytes(request[:3])
    found = parts(node, request[2:] <= LAST_CHECKSUM)
    # Imported late, so that in a short heap it takes the place of the code that made the parts.
    from raft.report.pages import packed

    return packed(found, node.gate.frame(REPLY_BYTES + MAX_REPLY)[REPLY_BYTES:], request)


def status(node):
    """The state of a `Node`, as a dict that JSON can carry."""
    return {name: part[name] for part in parts(node) for name in part}


# In small dicts, by short functions: a fragmented heap has no free piece for large ones.


def parts(node, has_checksums: bool = True) -> list:
    """The same as a list of dicts. The checksums take the longest, so later pages omit them."""
    if interpreter.SMALL_HEAP and interpreter.free_heap() >= KEEP_STATUS_BYTES:
        keep_status_code(True)  # whoever requests a status usually polls
    makers = _raft, _process, flash_fields, udp_fields, _peers, _state, _trouble, _app
    found = [make(node) for make in makers]
    if has_checksums:
        from raft.report.store_fields import store_fields

        found.append(store_fields(node))
    if MAY_ADD_MACHINE and has_checksums:
        from raft.report.machine_fields import machine_fields

        found.append(machine_fields(node))
    return found + [node.about, _jobs(node)] + node.facts


def _raft(node) -> dict:
    core = node.core
    return named_fields(
        "node cluster role term leader commit applied last last_term doubt",
        node.id, node.cluster, core.role_name(), core.term, core.leader, core.commit, node.applied,
        core.log.last, core.log.last_term, core.doubt,
    )  # fmt: skip


def _process(node) -> dict:
    return named_fields(
        "uptime_ms lines_lost heap_free interpreter version keys",
        node.events.uptime(), node.events.lost, interpreter.free_heap(), interpreter.NAME,
        node.VERSION, [key.number for key in node.seal.keys],
    )  # fmt: skip


def _peers(node) -> dict:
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


def _state(node) -> dict:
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


def _trouble(node) -> dict:
    core, found = node.core, {}
    if node.stuck and core.leader and not core.leading and core.goal() > core.commit:
        found["behind"] = core.goal() - core.commit
    if node.stuck and not node.store.has_room(MAX_DATA):
        found["log_full"] = True
    if core._is_new:
        found["empty"] = True
    if core.role_name() in ("learner", "out"):
        from raft.founding.voting import no_vote

        found["no_vote"] = no_vote(node)
    if node.greeter.foreign:
        found["foreign"] = sorted(node.greeter.foreign)
        found["foreign_heard"] = node.greeter.foreign_checks > 0
    return found


def _app(node) -> dict:
    from raft.report.app_fields import app_fields

    return app_fields(node)


def _jobs(node) -> dict:
    jobs = getattr(node, "known_jobs", None)  # a node without an app has none
    if not jobs:
        return {}
    from raft.report.job_fields import job_fields

    return job_fields(jobs, node.events.uptime())


def _roles(core):
    members = core.members
    roles = {"index": core.members_index, "voters": members.voters}
    for name, role in (("standby", STANDBY), ("learners", LEARNER), ("dead", DEAD)):
        roles[name] = [node for node in members.others if members.role(node) == role]
    return roles


def members(core):
    """The configuration, and how its members are, as the answer to MEMBERS carries them (bytes).

    u32 index of the configuration, u8 9, u16 length of the configuration, the configuration
    (members.py); from a leader then, for each member in that order, u8 state (of progress.STATES;
    255: the leader itself), u32 match index, u32 ms since it was heard.
    """
    data = core.members.data
    answer = struct.pack("<IBH", core.members_index, PEER_BYTES, len(data)) + data
    if core.leading:
        for node in core.members.ids:
            peer = core.peers.get(node)
            if peer:
                answer += struct.pack("<BII", peer.state, peer.match, peer.silent)
            else:
                answer += struct.pack("<BII", LEADER_ITSELF, core.log.durable, 0)
    return answer
