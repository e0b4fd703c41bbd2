"""What a node knows of itself. Loaded when somebody asks: a board may do without it."""

from raft import interpreter
from raft.interpreter import MAY_ADD_MACHINE
from raft.limits import KEEP_STATUS_BYTES
from raft.loader import keep_status_code
from raft.wire.messages import MAX_REPLY, REPLY_BYTES, STATUS

LAST_CHECKSUM = b"\2"  # its position in pages.ORDER, as the third byte of a cursor


def result_for(node, kind: int, request: bytes):
    """Of a STATUS or MEMBERS request. A status lies in the buffer that its reply is sent from."""
    if kind != STATUS:
        from raft.report.member_states import members

        return members(node.core)
    request = bytes(request[:3])
    found = parts(node, request[2:] <= LAST_CHECKSUM)  # It overwrites `room`, so it comes first.
    room = node.gate.frame(REPLY_BYTES + MAX_REPLY)[REPLY_BYTES:]
    end = 0 if any(request) else _write_fixed(node, room)
    found.append(_jobs(node))
    if not end:
        found.append({"uptime_ms": node.events.uptime()})
    # Imported late, so that in a short heap it takes the place of the code that made the parts.
    from raft.report.pages import packed

    return packed(found, room, request, end)


def status(node):
    """The state of a `Node`, as a dict that JSON can carry."""
    found = parts(node) + [_jobs(node)]
    from raft.report.fixed_fields import fixed_fields

    return {name: part[name] for part in fixed_fields(node) + found for name in part}


def parts(node, has_checksums: bool = True) -> list:
    """Dicts with all but the fixed fields and the jobs. Later pages omit the slow checksums."""
    if interpreter.SMALL_HEAP and interpreter.free_heap() >= KEEP_STATUS_BYTES:
        keep_status_code(True)  # whoever requests a status usually polls
    found = _node(node) + [_peers(node), _app(node)]
    if has_checksums:
        found.append(_store(node))
    if MAY_ADD_MACHINE and has_checksums:
        found.append(_machines(node))
    return found + [node.about] + node.facts


# Each module is imported in a function of its own, so a short heap holds only one at a time.
# A stale pointer on the stack often keeps the previous one, so large and small ones alternate.
# Now and then it keeps one until the reply is complete, so the largest one sets the peak.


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
