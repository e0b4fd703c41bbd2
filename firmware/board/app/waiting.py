"""What a board does while it has no stored values for its app. Loaded for that time.

The node holds back the tasks that it starts (raft/app/data/first_copy.py). This shows the wait on
the LED, and holds back the tasks that the app has created itself.
"""

import machine

from raft.app.data.first_copy import POLL_MS, lacks_values
from raft.interpreter import APP_CREATES_TASKS, IS_CLIENT, sleep_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.supervision.tasks import Tasks
    from board.supervision.watched import OwnTask
    from raft.app.data import DataNode

PATTERN = 0b1111001111000000, 0x001010  # Two long flashes, in cyan (board/led.py)


def hold_app(tasks: "Tasks", node: "DataNode") -> None:
    if lacks_values(node) and Waiting.NAME not in [part.NAME for part in tasks.parts]:
        tasks.parts.append(Waiting(tasks, node))


class Waiting:
    """A part of the board's beat, which removes itself when the board has the values."""

    NAME = "waiting"
    EVERY = 1  # step

    def __init__(self, tasks: "Tasks", node: "DataNode") -> None:
        self._tasks = tasks
        self._node = node
        self._needs_restart = False  # A read has ended a task that only a new start brings back.
        if APP_CREATES_TASKS:
            tasks.waiting = self  # type: ignore[assignment, unused-ignore]

    def step(self) -> None:
        tasks, is_lacking = self._tasks, lacks_values(self._node)
        for part in tasks.parts:
            if part.NAME == "led" and part.trouble in (None, PATTERN):
                part.trouble = PATTERN if is_lacking else None
        if is_lacking:
            return
        if not (APP_CREATES_TASKS and self._needs_restart):
            tasks.parts.remove(self)
            if APP_CREATES_TASKS:
                tasks.waiting = None
        elif not (self._node.core.doubt or tasks.lives.trial or tasks.open_update):
            # With a doubt it would wait again, and a restart would undo a trial or an update.
            from board.supervision import reboot

            reboot.restart(tasks, machine.reset)

    def is_holding(self) -> bool:
        return self._needs_restart or lacks_values(self._node)

    def skip_turn(self, task: "OwnTask") -> object:
        """Suspend the current task for a moment, without a step of its coroutine."""
        task.pause = _pause()  # CPython cancels a sleep that isn't referenced.
        return task.pause.send(None)

    def defers(self, error: Exception) -> bool:
        """Whether the task that has raised this gets another start once there are values.

        The step that calls `node.serve()` can't be held back, so a read in it raises. A node has
        values of its own after a restart, whereas a client board would fail in the same way.
        """
        if IS_CLIENT or not (getattr(error, "is_outage", False) and lacks_values(self._node)):
            return False
        self._needs_restart = True
        self._tasks.lives.facts["app"] = "waiting"
        self._tasks._events("app_waiting")
        return True


async def _pause() -> None:
    await sleep_ms(POLL_MS)
