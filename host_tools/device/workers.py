"""Threads for work on several boards at once, which Ctrl-C and SIGTERM end.

Python interrupts only the main thread, and a ThreadPoolExecutor would then wait until every board
is done. These threads are interrupted at their next checkpoint, and get a moment to reset their
boards. One that reaches no checkpoint ends with the process.
"""

import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, wait
from typing import Self, TypeVar

CLEAN_UP_S = 1.0
POLL_S = 0.2  # On Windows, Ctrl-C doesn't interrupt a wait for a lock.

Item = TypeVar("Item")
Result = TypeVar("Result")


class _Worker(threading.Thread):
    is_interrupted = False
    clean_up_s = CLEAN_UP_S


def allow_clean_up(seconds: float = CLEAN_UP_S) -> None:
    """Let an interrupted command wait so long for this thread."""
    thread = threading.current_thread()
    if isinstance(thread, _Worker):
        thread.clean_up_s = seconds


def checkpoint() -> None:
    """Raise KeyboardInterrupt in an interrupted worker. It does so once, to allow a clean-up."""
    thread = threading.current_thread()
    if isinstance(thread, _Worker) and thread.is_interrupted:
        thread.is_interrupted = False
        raise KeyboardInterrupt


class Workers:
    """A context manager, which waits for its threads unless the command is interrupted."""

    def __init__(self) -> None:
        self._threads: list[_Worker] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: object, error: BaseException | None, traceback: object) -> None:
        try:
            if not isinstance(error, KeyboardInterrupt | SystemExit):
                for thread in self._threads:
                    while thread.is_alive():
                        thread.join(POLL_S)
        finally:
            for thread in self._threads:
                thread.is_interrupted = True
            began = time.monotonic()
            for thread in self._threads:
                while thread.is_alive() and time.monotonic() < began + thread.clean_up_s:
                    thread.join(POLL_S)

    def map(self, work: Callable[[Item], Result], items: Iterable[Item]) -> Iterator[Result]:
        """Start a thread for each item now. The iterator waits for their results, in order."""
        return map(_result, [self._start(work, item) for item in items])

    def _start(self, work: Callable[[Item], Result], item: Item) -> Future[Result]:
        future: Future[Result] = Future()

        def run() -> None:
            try:
                future.set_result(work(item))
            except BaseException as error:
                future.set_exception(error)

        thread = _Worker(target=run, daemon=True)
        thread.start()
        self._threads.append(thread)
        return future


def _result(future: Future[Result]) -> Result:
    while not future.done():
        wait([future], POLL_S)
    return future.result()
