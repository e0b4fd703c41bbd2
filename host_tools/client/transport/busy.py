"""Nodes that reply BUSY to a request for their status or their members.

Such a node runs and votes. Its short status has `leader`. Unless the node limits the client's
rate, it also has FIELDS and `voters`. Fields that a whole status has too mean the same there.
`used` is the store's size in bytes, and `outside` the part that may stay in flash.

`jobs` works beside such nodes, and so do `add`, `remove`, `replace` and `deploy` if the short
status is enough for them. `members`, `export` and `import` exit with 3 if the leader is busy, and
`key finish`, `recover` and `selftest` refuse.
"""

import struct
from collections.abc import Iterable
from typing import Any

from host_tools import text
from host_tools.client.reports.status import NO_STATUS, AnyStatuses, Status, parsed
from host_tools.client.transport.pending import NotCommitted
from host_tools.raftlib import LEARNER, ROLES, messages

FIELDS = "role", "term", "commit", "applied", "last", "doubt", "used", "outside"
HEAP_REMEDY = "delete keys or make the app smaller (`raftctl manual limits`)"


class TooBusy(NotCommitted):
    """What is needed of these nodes isn't in a short status."""

    def __init__(self, nodes: Iterable[int], consequence: str) -> None:
        super().__init__(explained(nodes, consequence))


def explained(nodes: Iterable[int], consequence: str) -> str:
    ids = sorted(nodes)
    return (
        f"{text.nodes(ids)} {'are' if ids[1:] else 'is'} busy (too little heap or too many "
        f"requests), so {consequence}; if that lasts, {HEAP_REMEDY}"
    )


def short_status(node: int, leader: int, result: bytes) -> dict[str, Any]:
    size = struct.calcsize(messages.SHORT_STATUS)
    if len(result) < size or result[0] >= len(ROLES):
        return {"leader": leader}
    fields = dict(zip(FIELDS, struct.unpack_from(messages.SHORT_STATUS, result), strict=True))
    role, voters = ROLES[fields["role"]], list(result[size:])
    if role == "follower" and (fields["doubt"] or node not in voters):
        role = LEARNER
    return fields | {"role": role, "leader": leader, "voters": voters}


def detailed(short: AnyStatuses) -> dict[int, Status]:
    """The short statuses that have all fields."""
    return {node: status for node, status in parsed(short).items() if status.has_role}


def newest(short: AnyStatuses) -> Status:
    """The detailed one that has applied the most; NO_STATUS if there is none."""
    return max(detailed(short).values(), key=lambda status: status.applied, default=NO_STATUS)
