"""Runs the node in the event loop of an app that has its own main coroutine (`node.serve()`).

The node has a task of its own there, which the app can't cancel and which outlives the app's
coroutine. Loaded only for such apps.
"""

import asyncio

from board.supervision.tasks import STEP_MS
from raft.interpreter import IS_CLIENT, IS_CPYTHON, MAY_SHARE, sleep_ms
from raft.loader import BEFORE_OPEN, end_stage

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.start import Board
    from raft.program import Node


def start(board, lives, node, serve):
    """Start the node, once; return a coroutine that ends when the node has stopped."""
    if not board.has_node:
        board.has_node = True
        if not IS_CPYTHON:
            # Programs end with it to drop their tasks, and it would drop the node's as well.
            for module in asyncio, asyncio.core:  # type: ignore[attr-defined]
                module.new_event_loop = asyncio.get_event_loop
        running, lives.running = lives.running, b""  # this task is not the app's (watched.py)
        task = asyncio.create_task(_serve(board, node, serve))
        lives.running = running
        board.resume = lambda: asyncio.run(_until(task.done))
        if MAY_SHARE and node._is_loading:  # The app's tasks may have a turn before the node's.
            from board.app.waiting import hold_app

            hold_app(board.tasks, node)
        if not IS_CLIENT:
            node.open_on_read(lambda: _open_log(board, node))
    return _until(node.is_stopped)


def _open_log(board: "Board", node: "Node") -> None:
    """The app reads a value before the node's task has had its turn, and a read can't wait."""
    try:
        end_stage(BEFORE_OPEN)
        if board.lives.trial:
            node.about["trial"] = True
        board.open_log(node)
    except Exception as e:
        board.crash(e)


async def _serve(board, node, serve) -> None:
    try:
        await board.serve(node, serve, True)
    except KeyboardInterrupt as e:
        board.failure = e  # in case the app catches it
        raise
    except Exception as e:
        board.crash(e)  # at once: the app may never wait for the node


async def _until(condition) -> None:
    while not condition():  # to await the node's task would pass a cancellation on to it
        await sleep_ms(STEP_MS)
