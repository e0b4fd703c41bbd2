"""Answers the query STEADY: since when the cluster's time has run without a gap.

It stands still while there is no leader, so only the ages of later events are true.

    answer   u32 the cluster's time, u32 that time at the end of this node's last outage
"""

import struct

from raft.fsm.sessions import OUTAGE_MS

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.runtime.wiring import Wiring


def steady_times(node: "Wiring") -> bytes:
    time = node.sessions.time
    is_out = node._stale_ms > OUTAGE_MS  # until the next tick notes the end of that outage
    return struct.pack("<II", time, time if is_out else node.outage_time)
