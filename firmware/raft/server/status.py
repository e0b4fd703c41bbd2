"""What a node knows of itself. Loaded when somebody asks: a board may do without it."""

import json
import struct

from raft import interpreter
from raft.members import DEAD, LEARNER, STANDBY
from raft.wire.messages import MAX_REPLY, REPLY_BYTES, STATUS
from raft.wire.udp import host_of

PEER_BYTES = 9
LEADER_ITSELF = 255
# `stat` events have these too.
SPARABLE = "gc", "gc_ms", "blocked_ms", "blocked", "left_out", "retry_s", "espnow", "channel"


def result_for(node, kind: int):
    """Of a STATUS or MEMBERS request. A status lies in the buffer that its reply is sent from."""
    if kind != STATUS:
        return members(node.core)
    return packed(status(node), node.gate.frame(REPLY_BYTES + MAX_REPLY)[REPLY_BYTES:])


def status(node):
    """The state of a `Node`, as a dict that JSON can carry."""
    core, store = node.core, node.store
    found = {
        "node": node.id,
        "cluster": node.cluster,
        "role": core.role_name(),
        "term": core.term,
        "leader": core.leader,
        "commit": core.commit,
        "applied": node.applied,
        "last": core.log.last,
        "last_term": core.log.last_term,
        "uptime_ms": node.events.uptime(),
        "lines_lost": node.events.lost,
        "heap_free": interpreter.free_heap(),
        "interpreter": interpreter.NAME,
        "version": node.VERSION,
        "doubt": core.doubt,
        "keys": [key.number for key in node.seal.keys],
        "flash": {
            "sectors": store.sectors,
            "used": store.used_sectors(),
            "left_out": len(store.bad),
            "snapshot": store.snapshot.index,
            "snapshot_bytes": store.snapshot.size,
            "written": store.newest + 1,
            "entries": node.appended,
            "erases": store.erases,
            "late_erases": store.late_erases,
            "programs": store.programs,
            "pages": store.pages,
            "bytes": store.bytes,
        },
        "udp": {
            "received": node.endpoint.received,
            "sent": node.endpoint.sent,
            "dropped": node.dropped + node.service.dropped + node.greeter.forged,
            "errors": node.endpoint.errors + node.service.endpoint.errors,
            "forged": node.codec.forged + node.gate.forged + node.greeter.forged,
            "repeated": node.codec.repeated + node.gate.repeated,
            "strangers": node.codec.strangers + node.gate.strangers,
            "limited": node.gate.limited,
        },
        "out": core.is_out,
        "members": _roles(core),
        "silent": {
            str(peer): core.peers[peer].silent
            for peer in core.members.voters
            if peer in core.peers and core.peers[peer].silent >= node.dead_ms
        },
    }
    # For clients that broadcasts don't reach.
    found["hosts"] = {
        str(peer): host_of(at) for peer, at in node.clients.items() if at and peer != node.id
    }
    machine = node.sessions.machine.default
    if core.overfull_sectors:
        found["overfull"] = True
    elif hasattr(machine, "used"):  # the key-value store
        found["state"] = [machine.used, machine.max_bytes]
    if machine is node.own_kv:
        found["room"] = node.own_max_bytes
        found["smallest"] = node.smallest
    for facts in [node.about] + node.facts:
        found.update(facts)
    return found


def packed(found, room):
    """A status as JSON: the first part of `room`, a memoryview of MAX_REPLY bytes.

    It is written fact by fact, because a fragmented heap has no free piece for the whole text.
    """
    end = 0
    for name in found:
        fact = json.dumps({name: found[name]}, separators=(",", ":")).encode()
        if end + len(fact) > len(room):
            return packed(_shortened(found), room)
        room[end : end + len(fact)] = fact
        if end:
            room[end] = 44  # a comma, in place of the two braces between the facts
        end += len(fact) - 1
    return room[: end + 1]


def _shortened(found):
    """With one fact fewer. Without all of these, the longest status fits into a datagram."""
    if found["hosts"]:
        return dict(found, hosts={})
    if found["silent"]:  # of a board among thirty; MEMBERS tells it, too
        return dict(found, silent={})
    for name in SPARABLE:
        if name in found:
            del found[name]
            return found
    raise ValueError("the status doesn't fit into a datagram")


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
