"""`node.health()`: starts a survey (survey.py) when the heap's gate has room for its code."""

from raft.heap_gate import SURVEY, optional, take_turn, tenants
from raft.interpreter import IS_CLIENT, SMALL_HEAP
from raft.refusals import Busy
from raft.requests import NotCommitted

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any, Awaitable

    from raft.wire.client_codec import Caller

SURVEYS = 3  # that are begun, if the heap's gate refuses or evicts each

# By node. A new caller for each survey would leave an unused channel on every member.
callers: "dict[object, Caller]" = {}


async def verdict_of(node: "Any") -> dict:
    """See `program.Node.health`."""
    for _ in range(SURVEYS):
        try:
            await take_turn(SURVEY)
            return await optional(_survey, node)
        except Busy:
            pass
    raise NotCommitted("the heap has no room for a status now")


def _survey(node: "Any") -> "Awaitable[dict]":
    from raft.health.survey import survey

    return survey(node)


def _evict_caller() -> object:
    return callers and callers.popitem()


if SMALL_HEAP and not IS_CLIENT:
    tenants.append(_evict_caller)
