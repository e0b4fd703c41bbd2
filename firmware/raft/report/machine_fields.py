"""What a status says about an app's state machines (raft/guarded.py)."""

import sys

from raft.interpreter import IS_CPYTHON
from raft.report.store_fields import PRIME

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node import Node


def machine_fields(node: "Node") -> dict:
    """`machines`: whether one has a problem, the platform, and the checksum of all, or None."""
    guarded = [one for one in node.sessions.machine.each() if hasattr(one, "measure")]
    if not guarded or node.core.overfull_sectors:
        return {}
    sums = [one.measure(None, True) for one in guarded]
    # The suffix keeps this checksum from being compared with the byte sum of version 0.5.0.
    platform = ("cpython" if IS_CPYTHON else sys.platform) + "/2"
    has_problem = any([one.problem for one in guarded])
    return {"machines": [has_problem, platform, None if None in sums else sum(sums) % PRIME]}
