"""A *claim* is what a node says about its log in the reply to a hello, little endian:

    offset  size  what
    0       1     1 if the requester is known to have joined this founding; PARTNER if it is
                  also the only other member
    1       4     a term that the requester has had in its flash
    5       4     an index that its log has reached in that term
    9       4     the id of the founding; UNMARKED for a log that a version before 0.5.0 has begun
    13      4     the id before the last `recover`, or UNMARKED
    17      1     the stage of the log
    18      1     n
    19      n     the ids of the founders that aren't known to have joined
    19 + n        the ids of the nodes that have joined while they weren't voters

The part from offset 9 on is also the record in the flash, `Store.founding`.
"""

import struct

from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.founding import FoundingNode

UNMARKED = 0
MAX_ID = (1 << 30) - 1
PARTNER = 2

# The stages of a log. The stored one counts only while the log is empty.
LATE = 0  # The node has no vote, and waits for a leader.
FRESH = 1
VOTING = 2  # An election has begun in this founding.
WRITTEN = 3  # The log has entries, or the founding had some when this node joined it.
LEADING = 4

_RECORD_AT, _ABSENT_AT = 9, 19


class Claim:
    def __init__(self, data: bytes) -> None:
        self.vouches, self.term, self.index = struct.unpack_from("<BII", data)
        self.id, self.former, self.stage, count = struct.unpack_from("<IIBB", data, _RECORD_AT)
        self.absent = list(data[_ABSENT_AT : _ABSENT_AT + count])
        self.joined = list(data[_ABSENT_AT + count :])


def record_of(claim: Claim, stage: int) -> bytes:
    head = struct.pack("<IIBB", claim.id, claim.former, stage, len(claim.absent))
    return head + bytes(claim.absent + claim.joined)


def claim_in(record: bytes) -> Claim:
    """A log that was begun before 0.5.0 has an empty record."""
    return Claim(bytes(_RECORD_AT) + record if record else bytes(_ABSENT_AT))


def own_claim(node: "FoundingNode") -> Claim:
    core, claim = node.core, claim_in(node.store.founding)
    if core.log.last:
        claim.stage = LEADING if core.leading else WRITTEN
    elif core.doubt:
        claim.stage = LATE
    elif core.term and claim.stage == FRESH and not core.recovery.is_new:
        claim.stage = VOTING
    return claim


def packed_claim(node: "FoundingNode", peer: int) -> bytes:
    own, core = own_claim(node), node.core
    vouches = int(has_joined(node, own, peer))
    if vouches and not core.doubt and len(core.members.ids) == len(core.members.voters) == 2:
        vouches = PARTNER
    head = struct.pack("<BII", vouches, *core.recovery.durable_at(peer))
    return head + record_of(own, own.stage)


def is_familiar(node: "FoundingNode", peer: int, claim: bytes) -> bool:
    """Whether meeting.py would admit that peer and record nothing, as after an ordinary restart.

    A short heap may have no room for the code of that module.
    """
    own, theirs, core = own_claim(node), Claim(claim), node.core
    is_same = (
        record_of(own, WRITTEN) == record_of(theirs, WRITTEN)
        and has_joined(node, own, peer)
        and peer not in node.greeter.foreign
        and not (core.doubt and theirs.vouches == PARTNER)
        and (core.term, core.log.last) >= (theirs.term, theirs.index)
    )
    keep(__name__, not is_same)  # Otherwise meeting.py would load a second copy.
    return is_same


def has_joined(node: "FoundingNode", own: Claim, peer: int) -> bool:
    """Whether that member is known to have taken part in this founding.

    Its log may still lack the id: a version before 0.5.0 has dropped that, or `recover` has changed
    it. A voter that is no founder has got its vote by catching up.
    """
    members = node.core.members
    is_known = peer in members.voters or peer in members.others and peer in own.joined
    return is_known and peer not in own.absent and node.core.log.last > 0
