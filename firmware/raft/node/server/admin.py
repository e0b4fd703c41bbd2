"""An administrator's orders, such as changes of members and leader. Loaded when one arrives.

An order, behind the header of a client's ADMIN frame:

    ADD       u8 1, a member's record (members.py) as STANDBY or LEARNER; of one that is a
              member already, priority and place are changed, and its role stays
    REMOVE    u8 2, u8 id
    PROMOTE   u8 3, u8 id: a learner is to become a voter as soon as it has caught up
    TRANSFER  u8 4, u8 id of the next leader, 0: whoever is fit
    RECOVER   u8 5, u8 id, ...: to a node without a leader: go on with these members alone
    UPDATE    u8 6, ...: to a board, of the cluster's owner: see board/ota/update.py
    RESERVE   u8 7, an announcement (table.py) for a node that is about to be added
    COMPACT   u8 8: to any node: write a snapshot, so that a start replays no earlier state
    RESTORE   u8 9, what a WRITE carries: as that, but a full store takes it too. The sender has
              checked that every member can hold the result (host_tools/ops/backup/restore.py)
"""

from raft.loader import keep
from raft.members import DEAD, LEARNER, RECORD_BYTES, STANDBY, VOTER, Members, is_valid
from raft.node.server.request import TRANSFERRING
from raft.refusals import HandingOver, NotLeader, Refused
from raft.state.sessions import ANNOUNCEMENT_BYTES
from raft.wire.messages import BAD, BUSY, COMMAND, OK
from raft.wire.udp import AUTO

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.server.request import Request
    from raft.node.server.service import Service

ADD = 1
REMOVE = 2
PROMOTE = 3
TRANSFER = 4
RECOVER = 5
UPDATE = 6
RESERVE = 7
COMPACT = 8
RESTORE = 9

RESTORE_BYTES = 1 << 28  # more than a store's numbers can gain


class Senseless(Exception):
    """These bytes are no order."""


def advance(service: "Service", request: "Request", order: bytes, is_loaded: bool) -> bool:
    """An order's first turn only loads this code. Returns False for a copy of one that waits."""
    for waiting in service.pending + list(service.writes.values()):
        if waiting.copy_key == request.copy_key:
            return False
    keep(__name__, not is_loaded)
    if is_loaded:
        service.has_begun = True
        serve(service, service.node.core, request, order)
    return True


def serve(service, core, request, order):
    """Do what a client's `order` says, and answer, or let `service` do so when that is due."""
    if order == bytes((COMPACT,)):
        service.node.compaction.wanted = service.node.applied
        return service.reply(request, OK)
    if order[:1] == bytes((RESTORE,)):
        return _restore(service, request, order[1:])
    if _repeats_recovery(service.node, order):  # The first one is answered when it is applied.
        return core.members_index <= service.node.applied and service.reply(request, OK)
    members = core.members.ids
    try:
        index = execute(core, order)
    except Senseless:
        return service.reply(request, BAD)
    except HandingOver:
        return service.reply(request, BUSY)
    except Refused as e:
        return service.refuse(request, e)
    if order[0] == RECOVER:
        _found_again(service.node, members != core.members.ids)
    if order[0] == ADD:
        service.node.capacities.on_member_added()
    if core.leading and core.leading.leadership_transfer.target:
        service.hold(request, TRANSFERRING)
    elif index <= service.node.applied:
        service.reply(request, OK)
    elif index in service.writes:
        service.reply(request, BUSY)  # somebody else waits for the same
    else:
        service.wait_for(index, request)


def _restore(service: "Service", request: "Request", command: bytes) -> None:
    kv = service.node.own_kv
    kv.max_bytes += RESTORE_BYTES
    try:
        service._write(request, command)
    finally:
        kv.max_bytes -= RESTORE_BYTES
    if request in service.pending:  # It would be proposed later, as an ordinary write.
        service.pending.remove(request)
        service.reply(request, BUSY)


def _repeats_recovery(node, order: bytes) -> bool:
    """Whether the order is a copy of the RECOVER by which this node leads."""
    core = node.core
    is_same = order[:1] == bytes((RECOVER,)) and tuple(sorted(order[1:])) == core.members.ids
    return is_same and bool(core.leading) and node.capacities.recovered_term == core.term


def _found_again(node, has_left_out: bool) -> None:
    from raft.node.founding.adoption import refound

    if has_left_out:  # Else it repeats a recovery, whose id the survivors may not have yet.
        refound(node)
    from raft.node.capacity.publisher import on_recovered

    on_recovered(node)


def execute(core, order):
    """Do what `order` (bytes) says; returns the index of the entry to wait for, or 0: none.

    Raises Senseless, and what `Core.change`, `transfer` and `recover` raise.
    """
    op, rest = order[0] if order else 0, order[1:]
    if op == RECOVER and rest:
        return _recover(core, rest)
    if op == UPDATE:  # or else the node has taken it
        raise Refused("only boards take updates, and only from who has the cluster's key")
    if (ADD <= op <= TRANSFER or op == RESERVE) and not core.leading:
        raise NotLeader
    if (
        op == RESERVE
        and len(rest) == ANNOUNCEMENT_BYTES
        and rest[:4] == bytes(4)
        and rest[7] == 255
    ):
        return core.leading.propose(COMMAND, rest)
    if op == ADD and is_valid(rest) and len(rest) == RECORD_BYTES + rest[7]:
        return _add(core, rest)
    if len(rest) != 1 or not REMOVE <= op <= TRANSFER:
        raise Senseless
    return _execute_for(core, op, rest[0])


def _execute_for(core, op: int, node: int) -> int:
    """REMOVE, PROMOTE or TRANSFER."""
    if op == TRANSFER:
        if node in core.peers and core.peers[node].is_overfull:
            raise Refused("node %d is overfull, and can't lead: see `raftctl status`" % node)
        if node != core.node:
            core.transfer(node)
        return 0
    members = core.members
    if op == REMOVE:
        return _change(core, members.without_member(node))
    role = members.role(node)
    if not role:
        raise Refused("node %d is no member: add it first" % node)
    return _change(core, members.with_role(node, STANDBY) if role != VOTER else members.data)


def _change(core, data):
    if data == core.members.data:
        return core.members_index  # as it is, or is about to be
    return core.change(data)


def _add(core, record):
    members = core.members
    role = members.role(record[0])
    if role:
        record = record[:1] + bytes((role,)) + record[2:]
    elif record[1] not in (STANDBY, LEARNER):
        raise Senseless
    if not all([32 < character < 127 for character in record[RECORD_BYTES:]]):
        raise Refused("its host is no address, no name and not %s" % AUTO)
    data = members.with_member(record)
    if not is_valid(data):
        raise Refused("the configuration is full: remove a member, or give shorter hosts")
    return _change(core, data)


def _recover(core, survivors):
    members = core.members
    if core.node not in survivors:
        raise Refused("node %d would not be one of these itself: ask a survivor" % core.node)
    for node in members.ids:
        if node not in survivors:
            members = Members(members.without_member(node))
        elif members.role(node) in (STANDBY, DEAD):
            members = Members(members.with_role(node, VOTER))
    if not members.voters or len(members.ids) != len(survivors):
        raise Refused("not all of these nodes are members, or none of them is a voter")
    core.recover(members.data)
    return core.members_index
