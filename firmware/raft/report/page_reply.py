"""The last step of a status: it writes a page into the buffer for datagrams, and sends it.

Other turns overwrite that buffer, so the step can't be divided. It takes the most heap, which is
why it has a module of its own: the code that has made the parts (status.py) is freed by then.
"""

from raft.interpreter import WAKES_LATE, ticks_diff
from raft.limits import BESIDE_STATUS_BYTES, RESUME_STATUS_BYTES
from raft.loader import lacks_heap, on_short_heap
from raft.wire.messages import MAX_REPLY, OK, REPLY_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Iterator

    from raft.node import Node
    from raft.server.request import Request

LATE_MS = 10  # by which a tick may be late


def last_steps(
    node: "Node", request: "Request", parts: list, cursor: bytes, reply: "Callable"
) -> "Iterator":
    """Its first step only prepares for a pause, in which it gives way as status.py does."""

    def give_way() -> None:
        if lacks_heap(BESIDE_STATUS_BYTES):
            on_short_heap.clear()
            node.service.unfinished.clear()

    on_short_heap.append(give_way)
    began, half_ms = node.now, node.core.heartbeat_ms // 2
    yield
    # On a board the last step is long, so a heartbeat that is nearly due leaves first.
    while WAKES_LATE and node.core.leading and node.core.due_ms() < half_ms:
        if ticks_diff(node.now, began) >= half_ms + LATE_MS:
            break
        yield
    on_short_heap.clear()
    if not lacks_heap(RESUME_STATUS_BYTES):  # Otherwise the client sends its request again.
        reply(request, OK, _page(node, parts, cursor))


def _page(node: "Node", parts: list, cursor: bytes) -> memoryview:
    room = node.gate.frame(REPLY_BYTES + MAX_REPLY)[REPLY_BYTES:]
    end = 0 if any(cursor) else _write_fixed(node, room)
    # A stale pointer often keeps the previous module, so a small one parts the two largest.
    parts.append(_jobs(node))
    if not end:
        parts.append({"uptime_ms": node.events.uptime()})
    # Imported late, so that in a short heap it takes the place of the code that made the parts.
    from raft.report.pages import packed

    return packed(parts, room, cursor, end)


def _write_fixed(node: "Node", room: memoryview) -> int:
    from raft.report.fixed_fields import write_fixed

    return write_fixed(node, room)


def _jobs(node: "Node") -> dict:
    jobs = getattr(node, "known_jobs", None)  # a node without an app has none
    if not jobs:
        return {}
    from raft.report.job_fields import job_fields

    return job_fields(jobs, node.events.uptime())
