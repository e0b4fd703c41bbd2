"""What a node knows of itself. Loaded when somebody asks: a board may do without it.

An import takes a board a good part of a heartbeat. So a status is made in steps, of which each
loads one module, and other work may run between two. Fields that are only meaningful together are
therefore read in the same step.

Between two turns a status holds its code and its parts, until the heap's gate evicts it.
"""

from raft.heap_gate import STATUS as ACTIVITY
from raft.heap_gate import footprints
from raft.interpreter import (
    MAY_ADD_MACHINE,
    SMALL_HEAP,
    SPARED_BYTES,
    free_heap,
    sleep_ms,
    ticks_diff,
)
from raft.loader import ALL, keep
from raft.wire.messages import OK, STATUS

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Generator, Iterable, Iterator

    from raft.node.report import ReportedNode

LAST_CHECKSUM = b"\3"  # the position of `uncompared` in pages.ORDER, as the third byte of a cursor


def first_steps(
    node: "ReportedNode", request: object, kind: int, cursor: bytes, reply: "Callable"
) -> "Generator[None, None, Iterable]":
    """See `Service.report`. It yields at the end of each turn, and returns the remaining steps."""
    if kind != STATUS:
        reply(request, OK, _members(node))
        return ()
    parts: list = []
    yield from _in_turns(node, parts, cursor[2:] <= LAST_CHECKSUM)
    from raft.node.report.page_reply import last_steps

    return last_steps(node, parts, cursor)


def status(node):
    """The state of a `Node`, as a dict that JSON can carry."""
    parts = []
    for _ in _add_parts(node, parts):
        pass
    return _merged(node, parts)


async def status_in_turns(node: "ReportedNode") -> dict:
    """The same, over several turns of the event loop."""
    parts: list = []
    await sleep_ms(0)
    for _ in _in_turns(node, parts, True):
        await sleep_ms(0)
    return _merged(node, parts)


def _merged(node: "ReportedNode", parts: list) -> dict:
    parts.append(_jobs(node))
    from raft.node.report.fixed_fields import fixed_fields

    return {name: part[name] for part in fixed_fields(node) + parts for name in part}


def brief(node: "ReportedNode") -> dict:
    """Only the fields that the owner's page shows of a board."""
    fields = _peers(node)
    fields.update(_jobs(node))
    fields.update(node.about)
    fields.update({"node": node.id, "role": node.core.role_name(), "leader": node.core.leader})
    return fields


def _in_turns(node: "ReportedNode", parts: list, has_checksums: bool) -> "Iterator":
    """Add the parts, and pause when the node's tick is due or a turn has had half a heartbeat."""
    began = node.now
    for _ in _add_parts(node, parts, has_checksums):
        node.pass_time()
        if ticks_diff(node.now, began) >= node.core.heartbeat_ms // 2 or not node.core.due_ms():
            yield
            began = node.now


def _add_parts(node: "ReportedNode", parts: list, has_checksums: bool = True) -> "Iterator":
    """Steps that add all but the fixed fields and the jobs. Later pages omit the checksums."""
    if SMALL_HEAP and free_heap() >= SPARED_BYTES + footprints[ACTIVITY]:
        keep(ALL)  # Whoever requests a status usually polls.
    if has_checksums:  # This comes first, so that all nodes tend to have it of the same index.
        parts.append(_store(node))
        yield
    for make in _peers, _app:
        parts.append(make(node))
        yield
    parts.append({"applied": node.applied})  # the index of the machines' checksum
    if MAY_ADD_MACHINE and has_checksums:
        parts.append(_machines(node))
        yield
    parts += _node(node) + [node.about] + node.facts


# Each module is imported in a function of its own, so a short heap holds only one at a time.
# A stale pointer on the stack often keeps the previous one, so large and small ones alternate.
# Now and then it keeps one until the reply is complete, so the largest one sets the peak.


def _members(node: "ReportedNode") -> bytes:
    from raft.node.report.member_states import members

    return members(node.core)


def _node(node) -> list:
    from raft.node.report.node_fields import node_fields

    return node_fields(node)


def _peers(node) -> dict:
    from raft.node.report.peer_fields import peer_fields

    return peer_fields(node)


def _store(node) -> dict:
    from raft.node.report.store_fields import store_fields

    return store_fields(node)


def _machines(node) -> dict:
    from raft.node.report.machine_fields import machine_fields

    return machine_fields(node)


def _app(node) -> dict:
    from raft.node.report.app_fields import app_fields

    return app_fields(node)


def _jobs(node) -> dict:
    jobs = getattr(node, "known_jobs", None)  # a node without an app has none
    if not jobs:
        return {}
    from raft.node.report.job_fields import job_fields

    return job_fields(jobs, node.events.uptime())
