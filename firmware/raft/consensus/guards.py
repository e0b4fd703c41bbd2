"""Refuses the calls of a driver that would be unsafe. A refused call has no effect.

`core.Core` calls these checks.
"""

from raft.consensus.rpc import COMMAND, MAX_DATA, NOOP, SNAPSHOT
from raft.members import Members, is_valid
from raft.refusals import Busy, Refused, TooLong

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer
    from raft.consensus.core import Core
    from raft.consensus.rpc import Message


class OutOfTurn(Busy):
    """The call came between `ready` and `advance`, or `advance` came without a Ready."""


def check_turn(core: "Core") -> None:
    """`advance` takes the whole log for durable, so nothing may change while a Ready is open."""
    if core.is_ready_open:
        raise OutOfTurn("a Ready is being carried out: repeat this call after advance()")
    if not 1 <= core.node <= 254:
        raise ValueError("a node's id is from 1 to 254, not %r" % core.node)
    if core.term < core.log.last_term and not core.doubt:
        raise ValueError("the log is newer than the term: pass Core the durable term and vote")


def open_ready(core: "Core") -> None:
    core.is_ready_open = True
    for m in core.outbox.early:
        if m.kind == SNAPSHOT and not m.data:  # In a small heap the core leaves this to the driver.
            m.data = bytes(core.log.snapshot_chunk(m.offset))


def close_ready(core: "Core") -> None:
    if not core.is_ready_open:
        raise OutOfTurn("no Ready is being carried out: call advance() once for each")
    core.is_ready_open = False
    # The driver may still have these messages in a queue, so the core must not reuse them.
    core.outbox.early.clear()
    core.outbox.after.clear()


def check_time(elapsed_ms: int) -> None:
    """A clock that is set back would extend a lease."""
    if not isinstance(elapsed_ms, int) or elapsed_ms < 0:
        raise ValueError("elapsed time is an int of 0 ms or more, not %r" % elapsed_ms)


def check_message(core: "Core", m: "Message") -> None:
    """A vote for another node would count for this one."""
    check_turn(core)
    if m.dst != core.node:
        raise Refused("this message is for node %d, not for node %d" % (m.dst, core.node))


def checked_entry(core: "Core", kind: int, data: "Buffer") -> bytes:
    """Returns the data as bytes, because the caller may reuse its buffer."""
    check_turn(core)
    if kind not in (COMMAND, NOOP):
        raise Refused("propose a COMMAND or a NOOP; members are changed with change()")
    if not isinstance(data, (bytes, bytearray, memoryview)):
        raise TypeError("an entry's data are bytes, not %s" % type(data).__name__)
    if len(data) > MAX_DATA:
        raise TooLong("an entry has at most %d bytes, this one %d" % (MAX_DATA, len(data)))
    return bytes(data)


def checked_submission(core: "Core", data: "Buffer") -> bytes:
    data = checked_entry(core, COMMAND, data)
    if not core.log.may_repeat(data):
        raise Refused("this log can't recognize a repeated command: call propose() on the leader")
    return data


def checked_change(core: "Core", data: "Buffer") -> bytes:
    """A new node can't vote until a leader has brought it up to date, so none may depend on it."""
    members = _checked_members(core, data)
    leading = core.as_leader()
    for node in members.voters:
        if node in core.members.voters or node == core.node:
            continue
        peer = leading.peers.get(node)
        if peer is None:
            raise Refused("add node %d as a STANDBY: it gets a vote when it has caught up" % node)
        if peer.doubts or peer.match < max(leading.own_term_from, leading.reconfiguration.settled):
            raise Busy("node %d can't vote before it has caught up: try again" % node)
    return members.data


def checked_recovery(core: "Core", data: "Buffer") -> bytes:
    members = _checked_members(core, data)
    if core.node not in members.voters or set(members.voters) - set(core.members.ids):
        raise Refused("the voters after a recovery are this node and other present members")
    return members.data


def _checked_members(core: "Core", data: "Buffer") -> Members:
    data = checked_entry(core, COMMAND, data)
    if not is_valid(data):
        raise Refused("these bytes are no configuration: see raft/members.py")
    return Members(data)
