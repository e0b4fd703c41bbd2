"""Watches each step of an app's tasks, so that the one that blocks the event loop can be named."""

import asyncio
import sys

from board.record import OWN
from raft.interpreter import IS_CPYTHON, MAY_SHARE, WAKES_LATE, forgotten, ticks_diff, ticks_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Coroutine

# Allowed for a step in which the node may have loaded code for the task. A computer compiles it.
LOADING_MS, COMPILING_MS = 50, 250


class Watched:
    """A coroutine whose steps are timed, and marked in the RTC's memory while they run.

    tasks: the board's tasks.Tasks. mark: SUPERVISED or OWN, followed by the task's name.
    """

    def __init__(self, tasks, mark: str, coroutine) -> None:
        self._tasks = tasks
        self._mark = mark.encode()
        self._coroutine = coroutine

    def send(self, value, error=None):
        # Nothing here may raise: asyncio would end a task that it has scheduled already.
        tasks = self._tasks
        scale = tasks.scale
        if scale:
            scale.before(self._mark)
        tasks.lives.note_running(self._mark)
        tasks.excused_ms = 0
        began, modules = ticks_ms(), len(sys.modules) + forgotten[0]
        try:
            return self._coroutine.throw(error) if error else self._coroutine.send(value)
        finally:
            ms = ticks_diff(ticks_ms(), began) - tasks.excused_ms
            tasks.lives.note_running(b"")
            try:
                loading_ms = LOADING_MS if WAKES_LATE else COMPILING_MS
                self._check(ms, 0 if len(sys.modules) + forgotten[0] == modules else loading_ms)
                if scale:
                    scale.after(self._mark)
            except Exception:
                pass  # such as no memory for the report

    def throw(self, error):
        return self.send(None, error)

    def _check(self, ms: int, allowed_ms: int) -> None:
        node = self._tasks.node
        if node and ms > node.core.heartbeat_ms + allowed_ms:
            from board.supervision.blocked import report

            report(node, self._tasks.lives.facts, self._mark, ms)


class OwnTask(Watched):
    """A task that the app has created. Nothing starts it again, so the verdict reports its end."""

    is_of_job = False
    pause: "Coroutine[object, None, None]"  # in which it waits for stored values

    def send(self, value: object, error: "BaseException | None" = None) -> object:
        if MAY_SHARE and self._tasks.waiting and not error and self._tasks.waiting.is_holding():
            return self._tasks.waiting.skip_turn(self)
        try:
            return super().send(value, error)
        except StopIteration:
            raise
        except Exception as e:
            if MAY_SHARE and self._tasks.waiting and self._tasks.waiting.defers(e):
                return self._tasks.waiting.skip_turn(self)
            try:
                from board.supervision.dead_tasks import note_dead_task

                note_dead_task(self._tasks, self._mark[len(OWN) :].decode(), e, self.is_of_job)
            except MemoryError:
                pass  # The task's own exception must reach whoever awaits it.
            raise e


if IS_CPYTHON:
    from collections.abc import Coroutine

    Coroutine.register(Watched)


def watch_own_tasks(board, tasks) -> None:
    """Also watch the tasks that the app creates itself, and those that they create."""

    def watched(coroutine):
        # Until the node starts, every task is the app's.
        is_apps = tasks.lives.running or not board.has_node
        if not is_apps or isinstance(coroutine, Watched) or not hasattr(coroutine, "send"):
            return coroutine
        # MicroPython has a coroutine's name only in its text: <generator object 'name' at ...>
        words = repr(coroutine).split("'")
        name = getattr(coroutine, "__name__", words[len(words) > 1])
        if tasks.dead:
            tasks.dead.pop("task " + name, None)
        task = OwnTask(tasks, OWN + name, coroutine)
        for job in (getattr(tasks.node, "known_jobs", None) or {}).values():
            if job.task:
                task.is_of_job = True
        return task

    if IS_CPYTHON:
        method = asyncio.BaseEventLoop.create_task
        asyncio.BaseEventLoop.create_task = (  # type: ignore[method-assign]
            lambda loop, coro, **named: method(loop, watched(coro), **named)
        )
    else:
        create = asyncio.create_task
        for module in asyncio, asyncio.core:  # type: ignore[attr-defined]
            module.create_task = lambda coro: create(watched(coro))
