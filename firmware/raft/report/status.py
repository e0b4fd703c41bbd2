"""What a node knows of itself. Loaded when somebody asks: a board may do without it.

An import takes a board a good part of a heartbeat. So a status is made in steps, of which each
loads one module, and other work may run between two. Fields that are only meaningful together are
therefore read in the same step.
"""

from raft import interpreter
from raft.interpreter import MAY_ADD_MACHINE, WAKES_LATE, sleep_ms, ticks_diff
from raft.limits import KEEP_STATUS_BYTES
from raft.loader import keep_status_code
from raft.wire.messages import MAX_REPLY, OK, REPLY_BYTES, STATUS

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Iterator

    from raft.node import Node
    from raft.server.request import Request

LATE_MS = 10  # by which a tick may be late
LAST_CHECKSUM = b"\2"  # its position in pages.ORDER, as the third byte of a cursor


def reply_steps(
    node: "Node", request: "Request", kind: int, cursor: bytes, reply: "Callable"
) -> "Iterator":
    """See `Service.report`. It yields at the end of each turn."""
    if kind != STATUS:
        reply(request, OK, _members(node))
        return
    parts: list = []
    yield from _in_turns(node, _add_parts(node, parts, cursor[2:] <= LAST_CHECKSUM))
    if WAKES_LATE and node.core.leading:
        yield from _after_heartbeat(node)
    reply(request, OK, _page(node, parts, cursor))


def status(node):
    """The state of a `Node`, as a dict that JSON can carry."""
    parts = []
    for _ in _add_parts(node, parts):
        pass
    return _merged(node, parts)


async def status_in_turns(node: "Node") -> dict:
    """The same, over several turns of the event loop if it takes long."""
    parts: list = []
    await sleep_ms(0)
    for _ in _in_turns(node, _add_parts(node, parts)):
        await sleep_ms(0)
    await sleep_ms(0)
    return _merged(node, parts)


def _merged(node: "Node", parts: list) -> dict:
    from raft.report.fixed_fields import fixed_fields

    return {name: part[name] for part in fixed_fields(node) + parts for name in part}


def brief(node: "Node") -> dict:
    """Only the fields that the owner's page shows of a board."""
    fields = _peers(node)
    fields.update(_jobs(node))
    fields.update(node.about)
    fields.update({"node": node.id, "role": node.core.role_name(), "leader": node.core.leader})
    return fields


def _in_turns(node: "Node", steps: "Iterator") -> "Iterator":
    """Take the steps, and yield when the node's tick is due or a turn has had half a heartbeat."""
    began = node.now
    for _ in steps:
        node.pass_time()
        if ticks_diff(node.now, began) >= node.core.heartbeat_ms // 2 or not node.core.due_ms():
            yield
            began = node.now


def _add_parts(node: "Node", parts: list, has_checksums: bool = True) -> "Iterator":
    """Steps that append dicts with all but the fixed fields. Later pages omit the checksums."""
    if interpreter.SMALL_HEAP and interpreter.free_heap() >= KEEP_STATUS_BYTES:
        keep_status_code(True)  # whoever requests a status usually polls
    if has_checksums:  # This comes first, so that all nodes tend to have it of the same index.
        parts.append(_store(node))
        yield
    for make in _peers, _jobs, _app:
        parts.append(make(node))
        yield
    parts.append({"applied": node.applied})  # the index of the machines' checksum
    if MAY_ADD_MACHINE and has_checksums:
        parts.append(_machines(node))
        yield
    parts += _node(node) + [node.about] + node.facts


def _after_heartbeat(node: "Node") -> "Iterator":
    """On a board the last step is the longest, so it gets a turn that no heartbeat waits for."""
    began, half_ms = node.now, node.core.heartbeat_ms // 2
    yield
    while node.core.due_ms() < half_ms and ticks_diff(node.now, began) < half_ms + LATE_MS:
        yield


def _page(node: "Node", parts: list, cursor: bytes) -> memoryview:
    """One step, since it lies in the buffer for datagrams, which other turns overwrite."""
    room = node.gate.frame(REPLY_BYTES + MAX_REPLY)[REPLY_BYTES:]
    end = 0 if any(cursor) else _write_fixed(node, room)
    if not end:
        parts.append({"uptime_ms": node.events.uptime()})
    # Imported late, so that in a short heap it takes the place of the code that made the parts.
    from raft.report.pages import packed

    return packed(parts, room, cursor, end)


# Each module is imported in a function of its own, so a short heap holds only one at a time.
# A stale pointer on the stack often keeps the previous one, so large and small ones alternate.
# Now and then it keeps one until the reply is complete, so the largest one sets the peak.


def _members(node: "Node") -> bytes:
    from raft.report.member_states import members

    return members(node.core)


def _node(node) -> list:
    from raft.report.node_fields import node_fields

    return node_fields(node)


def _peers(node) -> dict:
    from raft.report.peer_fields import peer_fields

    return peer_fields(node)


def _write_fixed(node, room: memoryview) -> int:
    from raft.report.fixed_fields import write_fixed

    return write_fixed(node, room)


def _store(node) -> dict:
    from raft.report.store_fields import store_fields

    return store_fields(node)


def _machines(node) -> dict:
    from raft.report.machine_fields import machine_fields

    return machine_fields(node)


def _app(node) -> dict:
    from raft.report.app_fields import app_fields

    return app_fields(node)


def _jobs(node) -> dict:
    jobs = getattr(node, "known_jobs", None)  # a node without an app has none
    if not jobs:
        return {}
    from raft.report.job_fields import job_fields

    return job_fields(jobs, node.events.uptime())
