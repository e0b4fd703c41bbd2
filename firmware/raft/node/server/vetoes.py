"""The rare reasons to keep a command out of the log. Loaded when `Service.check` suspects one."""

import json

from raft.limits import LAST_INDEX
from raft.refusals import Refused
from raft.state.counters import parse_lock
from raft.state.job_keys import HISTORY_PREFIX, HOLD_PREFIX, smallest_sizes
from raft.state.kv import ADD, CAS, MAX_KEY, is_expected, value_at
from raft.state.machines import EXPIRING

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.server import ServingNode

MAX_NUMBER = 999_000_000  # A fencing number has nine digits, and must be able to go on.
SIZES = smallest_sizes()


def check(node, payload, at: int) -> None:
    """Raises Refused. at: where the store's command would begin in the payload."""
    if node.core.log.last >= LAST_INDEX:
        raise Refused("the log has reached its last index: `raftctl status` says what to do")
    command, expires = memoryview(payload)[at:], bytes(payload[: len(EXPIRING)]) == EXPIRING
    at = value_at(command)
    if payload[0] and not expires or not at:
        return  # it is for a machine of the app's
    head = bytes(command[1 : 2 + command[1]])
    parts = head[1:].split(b"/")
    if _is_lock(node, head[1:]):
        if command[0] != CAS or not _keeps_lock(command, at, node.own_kv.get(head)):
            raise Refused(
                "that key is a lock, which a write would break: use another key, or control its "
                "job with `raftctl jobs`; if no app has it any more, delete it and _hold/NAME"
            )
    elif len(parts) > 1 and parts[0] + b"/" in SIZES and _is_lock(node, parts[-1]):
        if expires or command[0] == ADD or not _is_record(parts[0] + b"/", bytes(command[at:])):
            raise Refused("the boards keep a job's record at that key: use another key")


def _is_lock(node: "ServingNode", key: bytes) -> bool:
    """A job's lock is one before its first use too, and after its key was deleted."""
    kv, holds = node.own_kv, (HOLD_PREFIX + key)[:MAX_KEY]
    if bytes((len(key),)) + key in kv.locks or key in (getattr(node, "known_jobs", None) or ()):
        return True
    return _is_record(HOLD_PREFIX, kv.get(bytes((len(holds),)) + holds) or b"")


def _keeps_lock(command: memoryview, at: int, old: "bytes | None") -> bool:
    """Whether that CAS has no effect, or only raises the fencing number, as an import does."""
    before, after = parse_lock(old) or (0, b"", 0), parse_lock(bytes(command[at : at + 64]))
    if not after or after[0] > MAX_NUMBER:
        return False
    if not is_expected(bytes(command[2 + command[1] : at]), old):
        return True
    return after[0] >= before[0] and (after[1:] == before[1:] or after[2] == before[2] == 0)


def _is_record(prefix: bytes, value: bytes) -> bool:
    """Each begins with the number of its format. All but the history are padded lists."""
    try:
        number = value[0] if prefix == HISTORY_PREFIX else json.loads(value)[0]
        return len(value) >= SIZES[prefix] and 0 < number < 9
    except (LookupError, RuntimeError, TypeError, ValueError):
        return False
