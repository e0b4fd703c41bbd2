"""Keeps the last failure for whoever has no cable: in the status, and with its traceback in a file.

The file has the task's name, a tab and the error in its first line, and then the traceback. It
survives a power cut, and a deployment removes it. Loaded at the first failure.
"""

import io
import sys

from board.record import ERROR_CHARACTERS, FAILURE_FILE, TASK_CHARACTERS
from raft.interpreter import IS_CPYTHON, ticks_diff, ticks_ms

PAUSE_MS = 60000  # between two writes: a task may fail every second for months

_written_at = None


def keep(tasks, task: str, error) -> None:
    """tasks: the board's tasks.Tasks; None if the node itself has failed."""
    global _written_at
    task, text = task[:TASK_CHARACTERS], repr(error)[:ERROR_CHARACTERS].replace("\n", " ")
    if tasks and tasks.node:
        tasks.node.about["last_failure"] = [task, text]
    if tasks and tasks.log:
        stream = io.StringIO()
        _print(error, stream)
        tasks.log.add(stream.getvalue())
    if _written_at is None or not 0 <= ticks_diff(ticks_ms(), _written_at) < PAUSE_MS:
        _written_at = ticks_ms()
        try:
            _write("%s\t%s\n" % (task, text), error)
        except OSError:
            pass  # the file system is full


def _write(head: str, error) -> None:
    try:
        with open(FAILURE_FILE, encoding="utf-8") as file:
            if file.readline() == head:
                return
    except (OSError, ValueError):
        pass
    with open(FAILURE_FILE, "w", encoding="utf-8") as file:
        file.write(head)
        _print(error, file)


def _print(error, stream) -> None:
    if IS_CPYTHON:
        import traceback  # type: ignore[import-not-found, unused-ignore]

        traceback.print_exception(error, file=stream)
    else:
        sys.print_exception(error, stream)  # type: ignore[attr-defined, unused-ignore]
