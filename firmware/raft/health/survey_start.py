"""`node.health()`: starts a survey (survey.py) when the heap's gate has room for its code."""

from raft.heap_gate import SURVEY, optional, take_turn
from raft.refusals import Busy
from raft.requests import NotCommitted

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable

SURVEYS = 3  # that are begun, if the heap's gate refuses or evicts each


async def verdict_of(node: object) -> dict:
    """See `program.Node.health`."""
    for _ in range(SURVEYS):
        try:
            await take_turn(SURVEY)
            return await optional(_survey, node)
        except Busy:
            pass
    raise NotCommitted("the heap has no room for a status now")


def _survey(node: object) -> "Awaitable[dict]":
    from raft.health.survey import survey

    return survey(node)
