"""Encodes the reply to a MEMBERS request."""

import struct

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.raft import Raft

PEER_BYTES = 9
LEADER_ITSELF = 255


def members(core: "Raft") -> bytes:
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
