"""Restarts a running board after it has passed on its leadership and ended its jobs.

This code is loaded beside an app that may have filled the heap, so it has to stay small.
"""

import asyncio

from board.supervision.safe_mode import END, WELL
from raft.interpreter import IS_CLIENT
from raft.loader import keep
from raft.refusals import Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from board.supervision.tasks import Tasks

# A peer that is overfull or has a full log declines to lead, and its leader may not know that.
MAX_TRANSFERS = 4


def transfers_leadership(tasks: "Tasks") -> bool:
    """Whether the node leads, and an update should wait for the transfer that is now under way."""
    core = tasks.node.core  # type: ignore[attr-defined]
    if IS_CLIENT or not core.leading:
        return False
    tries = tasks.transfers[1] if tasks.transfers[0] == core.term else 0
    if tries >= MAX_TRANSFERS:
        return False
    try:
        if not core.leading.leadership_transfer.target:
            core.transfer()
            tasks.transfers = core.term, tries + 1
    except Refused:
        return False  # no other voter is able to take over
    return True


def restart(tasks: "Tasks", reset: "Callable[[], object]", how: int = WELL) -> None:
    """End the jobs, and then call `reset`. Returns meanwhile, unless there are none."""
    keep(__name__)  # Its task uses this code, so a repeated order would load a second copy.
    if tasks.restarting:
        return
    tasks.lives.record[END] = how  # Each step of a task writes this record to RTC memory.
    tasks.lives.note_running(b"")
    if tasks.node and not tasks.is_stopped:
        try:
            tasks.restarting = asyncio.create_task(_stop_and_reset(tasks, reset))
            return
        except (MemoryError, RuntimeError):  # the latter in CPython, if no event loop runs
            pass
    reset()


async def _stop_and_reset(tasks: "Tasks", reset: "Callable[[], object]") -> None:
    try:
        await tasks.stop()
    finally:
        reset()
