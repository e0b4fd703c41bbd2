"""A node's roles, its default timings, and its margins. Figure 2's State is in raft.py."""

from raft.consensus.rpc import ENTRY_HEADER_BYTES
from raft.interpreter import SMALL_HEAP

FOLLOWER = 0
PRE_CANDIDATE = 1
CANDIDATE = 2
LEADER = 3
ROLES = ("follower", "precandidate", "candidate", "leader")

NOBODY = 0  # in place of a node's id

HEARTBEAT_MS = 50
ELECTION_MS = (150, 300)
OTHERS_BEATS = 8  # A member without a vote gets one of so many heartbeats.

# What an entry counts in a datagram beside its data. In a board's heap there are 100 bytes around
# each, and a follower takes in two datagrams of them at a time.
ENTRY_ROOM = 64 if SMALL_HEAP else ENTRY_HEADER_BYTES
# The sectors of flash that a follower keeps free for terms and votes. The leader keeps more,
# because it may have needed fewer for the same log.
FOLLOWER_RESERVE = 1
