"""A leader logs the cluster's table (table.py), so that all members have the same one.

Each leader logs its own table as the data of a no-op, early in its term and whenever a peer has
restarted, because only the leader adds the members' versions. That replaces every node's table. A
member that then misses its record announces it again.

The first such table also gives the cluster its *epoch*: four bytes, of which 30 bits are random. It
tells the cluster from one that is founded later, or recovered, and uses the same log indexes. The
highest bit is always set, so that no translated session id is a log index. The next is 0 in a new
epoch, but may be set in a stored one.
"""

from raft.consensus.rpc import COMMAND, NOOP
from raft.node.capacity.table import (
    EPOCH_ID,
    RECORD_BYTES,
    UNLOGGED_VERSION,
    VERSION_ID,
    epoch_in,
    logged_version,
    record_in,
    shown_version,
    table_of,
    with_record,
)
from raft.refusals import Refused
from raft.state.kv import TABLE
from raft.wire.seal import ON_TRIAL

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.capacity import CapacityNode


def publish(node: "CapacityNode") -> bool:
    """Whether the table was logged. The node leads, and has applied all earlier terms."""
    leading, table = node.core.leading, _latest(node)
    if not epoch_in(table):
        table = _with_epoch(node, table)
    try:
        leading.propose(NOOP, TABLE + _with_versions(node, table))
    except Refused:
        return False
    node.capacities.published_term = node.core.term
    return True


def on_recovered(node: "CapacityNode") -> None:
    """Start a new epoch. Call it right after `Raft.recover`, so that both share one write."""
    node.capacities.recovered_term = node.core.term
    if node.sessions.machine.default is node.own_kv:
        node.capacities.epoch = b""
        node.core.leading.append(NOOP, TABLE + _with_epoch(node, table_of(node.own_kv)))


def _latest(node: "CapacityNode") -> bytes:
    """The table as it will be when the whole log is applied."""
    log, table = node.core.log, table_of(node.own_kv)
    for index in range(node.applied + 1, log.last + 1):
        _, kind, data = log.entry(index)
        if kind == NOOP and data:
            table = data[len(TABLE) :]
        elif kind == COMMAND and record_in(data):
            table = with_record(table, record_in(data))
    return table


def _with_versions(node: "CapacityNode", table: bytes) -> bytes:
    """A member that wasn't met keeps its version, and one on trial doesn't raise it."""
    records = b""
    for member in node.core.members.ids:
        version = shown_version(node, member)
        met = node.seal if member == node.id else node.seal.sessions.get(member)
        if not met or met.incarnation[-1] & ON_TRIAL:
            version = min(version, logged_version(table, member))
        if version > UNLOGGED_VERSION:
            records += bytes((version, VERSION_ID, member, 0, 0))
    for at in range(0, len(table), RECORD_BYTES):
        if table[at + 1] != VERSION_ID:
            records += table[at : at + RECORD_BYTES]
    return records


def _with_epoch(node: "CapacityNode", table: bytes) -> bytes:
    draw = node.draw
    last = 0x80 | draw(0, 63)
    return with_record(table, bytes((draw(0, 255), EPOCH_ID, draw(0, 255), draw(0, 255), last)))
