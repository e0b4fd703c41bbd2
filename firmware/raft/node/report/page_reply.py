"""The last turn of a status: it begins a page in the buffer for datagrams, and pages.py ends it.

Other turns overwrite that buffer, so this one can't be divided. It takes the most heap, which is
why it has a module of its own: the code that has made the parts (status.py) is freed by then.
"""

from raft.interpreter import SMALL_HEAP, WAKES_LATE, ticks_diff
from raft.wire.messages import MAX_REPLY, REPLY_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Generator

    from raft.node.report import ReportedNode

LATE_MS = 10  # by which a tick may be late


def last_steps(node: "ReportedNode", parts: list, cursor: bytes) -> "Generator[None, None, tuple]":
    """Wait for a new turn. Returns the arguments for `pages.packed`."""
    began, half_ms = node.now, node.core.heartbeat_ms // 2
    if SMALL_HEAP or WAKES_LATE:
        yield
    # On a board the last turn is long, so a heartbeat that is nearly due leaves first.
    while WAKES_LATE and node.core.leading and node.core.due_ms() < half_ms:
        if ticks_diff(node.now, began) >= half_ms + LATE_MS:
            break
        yield
    return _begin_page(node, parts, cursor)


def _begin_page(node: "ReportedNode", parts: list, cursor: bytes) -> tuple:
    room = node.gate.frame(REPLY_BYTES + MAX_REPLY)[REPLY_BYTES:]
    end = 0 if any(cursor) else _write_fixed(node, room)
    # A stale pointer often keeps the previous module, so a small one parts the two largest.
    parts.append(_jobs(node))
    if not end:
        parts.append({"uptime_ms": node.events.uptime()})
    return parts, room, cursor, end


def _write_fixed(node: "ReportedNode", room: memoryview) -> int:
    from raft.node.report.fixed_fields import write_fixed

    return write_fixed(node, room)


def _jobs(node: "ReportedNode") -> dict:
    jobs = getattr(node, "known_jobs", None)  # a node without an app has none
    if not jobs:
        return {}
    from raft.node.report.job_fields import job_fields

    return job_fields(jobs, node.events.uptime())
