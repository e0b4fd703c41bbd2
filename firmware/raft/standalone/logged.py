"""Sends a node's events and its tasks' tracebacks to a logger, or to stdout (manual/library.md)."""

import os
import sys

from raft.app.runner import Runner
from raft.interpreter import IS_CPYTHON
from raft.node.events import Events
from raft.standalone.output import Output, traceback_of
from raft.storage.folder import HAS_PAGE_CACHE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._types import Logger
    from raft.node.node import Node

DEBUG, INFO, WARNING, ERROR = 10, 20, 30, 40  # as in `logging`, which MicroPython lacks
_NEWLINE = getattr(os, "linesep", "\n")
ERRORS = "alarm", "crash", "failure", "machine_fault"
WARNINGS = (
    "damage", "flash_fault", "learner", "lock_failed", "lock_kept", "lock_lost", "out", "overfull",
    "app_waiting", "foreign", "old_copy", "stuck", "swapped", "wiped",
)  # fmt: skip


class LoggedEvents(Events):
    def __init__(self, node_id: int, logger: "Logger") -> None:
        super().__init__(node_id, self._log_line)
        self.logger = logger

    def _log_line(self, line: str) -> None:
        name = line.split()[3]
        level = ERROR if name in ERRORS else WARNING if name in WARNINGS else INFO
        self.logger.log(DEBUG if name == "stat" else level, "%s", line)


class Printer:
    """The logger of a node that was given none. A reader that has stopped can't stall it.

    events: count the lines that are dropped. level: of the lowest that is printed.
    """

    events: Events
    stdout: "Output | None" = None  # for all nodes of the process

    def __init__(self, level: int) -> None:
        self._level = level

    def log(self, level: int, form: str, text: str) -> None:
        if level >= self._level:
            self._print(text + "\n")

    def exception(self, form: str, text: str, exc_info: BaseException) -> None:
        self._print(traceback_of(exc_info))

    def _print(self, text: str) -> None:
        stream = sys.stdout
        if IS_CPYTHON:  # The encoding may lack a letter of a path or a name.
            encoding = getattr(stream, "encoding", None) or "utf-8"
            text = text.encode(encoding, "backslashreplace").decode(encoding)
        if HAS_PAGE_CACHE and stream and stream is getattr(sys, "__stdout__", stream):
            data = text.replace("\n", _NEWLINE).encode(encoding) if IS_CPYTHON else text.encode()
            Printer.stdout = Printer.stdout or Output(stream)
            Printer.stdout.put(data, self._on_lost)
            return
        try:  # It is a board's console, or a stream that the app has put there.
            print(text, end="")
        except OSError:
            self._on_lost(text.count("\n"))

    def _on_lost(self, lines: int) -> None:
        self.events.lost += lines


def printed_events(node_id: int, level: int) -> Events:
    printer = Printer(level)
    printer.events = LoggedEvents(node_id, printer)  # type: ignore[arg-type]
    return printer.events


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
