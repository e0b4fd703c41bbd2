"""The rare reasons to keep a command out of the log. Loaded when `Service.check` suspects one."""

from raft.fsm.machines import EXPIRING
from raft.kv import CAS, is_expected, value_at
from raft.limits import LAST_INDEX
from raft.refusals import Busy, Refused
from raft.values.counters import parse_lock


def check(node, payload, at: int) -> None:
    """Raises Refused. at: where the store's command would begin in the payload."""
    if node.core.log.last >= LAST_INDEX:
        raise Refused("the log has reached its last index: `raftctl status` says what to do")
    command, expires = payload[at:], bytes(payload[: len(EXPIRING)]) == EXPIRING
    if payload[0] and not expires or not value_at(command):
        return  # it is for a machine of the app's
    head = bytes(command[1 : 2 + command[1]])
    if node.own_kv.locks[head] <= node.sessions.time:
        _check_unapplied(node, head)
    elif expires or not _keeps_holder(command, node.own_kv.get(head)):
        raise Refused(
            "that key is a lock that is held, and a write would let a second holder in: use "
            "another key"
        )


def _check_unapplied(node, head: bytes) -> None:
    """The lock is free, unless an entry under way takes it. A blob doesn't show its key."""
    log = node.core.log
    for index in range(node.applied + 1, log.last + 1):
        data = log.entry(index)[2] if log.has_in_ram(index) else None
        if type(data) is not bytes or head in data:
            raise Busy("that key is a lock that may just be taken: try again")


def _keeps_holder(command, old: bytes) -> bool:
    """Whether it has no effect, or only raises the fencing number, as an import does."""
    at = value_at(command)
    if command[0] == CAS and not is_expected(bytes(command[2 + command[1] : at]), old):
        return True
    before, after = parse_lock(old), parse_lock(bytes(command[at : at + 64]))
    return bool(after) and after[1:] == before[1:] and after[0] >= before[0]
