"""Answers the query STEADY: since when the cluster's time has run without a gap.

It stands still while there is no leader, so only the ages of later events are true.

    query    STEADY, the key of a schedule's lock
    answer   u32 the cluster's time, u32 its first second that is wholly after this node's last
             outage, u32 the lock's ttl_s, or 0 if this node's app doesn't have it
"""

import struct

from raft.state.sessions import OUTAGE_MS

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.server import ServingNode


def steady_times(node: "ServingNode", key: bytes) -> bytes:
    time = node.sessions.time
    is_out = node._stale_ms > OUTAGE_MS  # until the next tick notes the end of that outage
    job = (getattr(node, "known_jobs", None) or {}).get(key)
    # An outage ends the leader's term, so the first term has had none.
    since = (time if is_out else node.outage_time) + 1 if node.core.term > 1 else 0
    return struct.pack("<III", time, since, job.ttl_s if job else 0)
