"""Sends a node's events and its tasks' tracebacks to a `logging.Logger` (manual/library.md)."""

from raft.api.runner import Runner
from raft.report.events import Events

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._types import Logger
    from raft.node import Node

DEBUG, INFO, WARNING, ERROR = 10, 20, 30, 40  # as in `logging`, which MicroPython lacks
ERRORS = "alarm", "crash", "failure", "machine_fault"
WARNINGS = (
    "damage", "flash_fault", "learner", "lock_failed", "lock_kept", "lock_lost", "out", "overfull",
    "foreign", "old_copy", "stuck", "swapped", "wiped",
)  # fmt: skip


class LoggedEvents(Events):
    def __init__(self, node_id: int, logger: "Logger") -> None:
        super().__init__(node_id, self._log_line)
        self.logger = logger

    def _log_line(self, line: str) -> None:
        name = line.split()[3]
        level = ERROR if name in ERRORS else WARNING if name in WARNINGS else INFO
        self.logger.log(DEBUG if name == "stat" else level, "%s", line)


class LoggedRunner(Runner):
    def failed(self, name: str, error: BaseException) -> None:
        self._events.logger.exception("The task %s has failed.", name, exc_info=error)
        self._events("failure", task=name, error=repr(error))


def runner_for(events: Events) -> Runner:
    return LoggedRunner(events) if isinstance(events, LoggedEvents) else Runner(events)


def warn(node: "Node", text: str) -> None:
    """Write a sentence to where the node's events go."""
    if isinstance(node.events, LoggedEvents):
        node.events.logger.log(WARNING, "%s", text)
    else:
        print(text)
