"""A *claim* is what a node says about its log in the reply to a hello, little endian:

    offset  size  what
    0       4     the id of an earlier founding that the requester may exchange for this one
    4       4     a term that the requester has had in its flash
    8       4     an index that its log has reached in that term
    12      4     the id of the founding; UNMARKED for a log that a version before 0.5.0 has begun
    16      1     the stage of the log
    17      n     the ids of the founders that aren't known to have joined this founding

The part from offset 12 on is also the record in the flash, `Store.founding`.
"""

import struct

from raft.consensus.rpc import MAX_NUMBER
from raft.members import STANDBY

UNMARKED = 0
NO_ID = MAX_NUMBER

# The stages of a log. In the first three it is empty, and only those are stored.
LATE = 0  # The node has no vote, and waits for a leader.
FRESH = 1
VOTING = 2  # An election has begun in this founding.
WRITTEN = 3
LEADING = 4

_FORMAT = "<IIIIB"
_ABSENT_AT = 17


class Claim:
    def __init__(self, data: bytes) -> None:
        self.former, self.term, self.index, self.id, self.stage = struct.unpack_from(_FORMAT, data)
        self.absent = data[_ABSENT_AT:]


def record_of(id: int, stage: int, absent) -> bytes:
    return struct.pack("<IB", id, stage) + bytes(absent)


def plain_claim(record: bytes) -> bytes:
    """The claim of a node with that record that knows nothing of the requester."""
    return struct.pack("<III", NO_ID, 0, 0) + (record or record_of(UNMARKED, LATE, b""))


def own_claim(node) -> Claim:
    core, claim = node.core, Claim(plain_claim(node.store.founding))
    if core.log.last:
        claim.stage = LEADING if core.leading else WRITTEN
    elif core.doubt:
        claim.stage = LATE
    elif core.term and claim.stage == FRESH:
        claim.stage = VOTING
    return claim


def packed_claim(node, peer: int) -> bytes:
    own = own_claim(node)
    head = struct.pack("<III", former_id(node, own, peer), *node.core.durable_at(peer))
    return head + record_of(own.id, own.stage, own.absent)


def former_id(node, own: Claim, peer: int) -> int:
    """The other id under which the peer may hold a log of this node's cluster, or NO_ID.

    A survivor has the id from before `recover`. A member that has taken part loses its id when an
    earlier version compacts its log.
    """
    if own.stage < WRITTEN or peer in own.absent or node.core.members.role(peer) in (0, STANDBY):
        return NO_ID
    return node.greeter.survivors.get(peer, UNMARKED)
