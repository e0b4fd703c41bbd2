"""Tasks that are started again when they fail, since asyncio would print a line and go on."""

import asyncio
import gc

from board.record import SUPERVISED
from board.supervision.watched import Watched
from raft.interpreter import is_cancelled, print_exception, sleep_ms

PAUSE_MS = 1000  # before a task that has failed is started again
LET_GO_MS = 10
STEP_MS = 125
UNTOLD = 5  # failures in a row for which there was no memory to tell them: then the node ends


class Tasks:
    """The tasks of a board beside its node. lives: counts their failures (safe_mode.Lives).

    parts: what has something to do now and then, all in one task: each would take some 300 bytes.
    Each has `step()`, called every `EVERY` steps of STEP_MS, and a NAME. node: None until it is
    open. probation, scale: None unless the app is suspected of a reset (probation.py, scale.py).
    excused_ms: what the node has taken of the running step of an app's task (watched.py).
    on_stop: None, or a coroutine function that gives the node's locks back (raft/api/release.py).
    log: None unless somebody reads what the board prints (logs.py).
    """

    node = probation = scale = on_stop = log = None
    is_stopped = False
    excused_ms = 0
    _untold = 0

    def __init__(self, events, lives):
        self.parts = []
        self._events = events
        self.lives = lives
        self._running = []  # asyncio keeps no hold of a task that waits

    def start(self, name, function, *args):
        """Run a coroutine function of the board until it returns; the Task."""
        task = Task(self, name, function, args, "")
        self._running.append(task)
        return task

    def start_app(self, name, function, args, is_leader_only=False):
        """The same for one of the app, which is watched, and may be left out for a while."""
        mark = SUPERVISED + name
        if self.probation:
            function = self.probation.guard(mark, function, is_leader_only)
        task = Task(self, name, function, args, mark)
        self._running.append(task)
        return task

    def drop(self, task):
        """Stop one of them for good."""
        self.discard(task)
        task.stop()

    def discard(self, task) -> None:
        """Forget one that has ended, or each that an app starts would take heap for good."""
        if task in self._running:
            self._running.remove(task)

    async def stop(self):
        """Stop all of them, and let them put away what they have."""
        if not self.is_stopped:
            self.is_stopped = True
            for task in self._running:
                task.stop()
            if self.on_stop:
                try:
                    await self.on_stop(self.node)
                except Exception:  # such as no memory: it must not hide why the board stops
                    pass
        await sleep_ms(LET_GO_MS)

    def failed(self, name, error):
        """Count a failure, and tell it with its traceback, if there is the memory for that."""
        try:
            if isinstance(error, MemoryError) and not self.scale:
                self.lives.starved = self.lives.running
            count = self.lives.task_failed()
            print_exception(error)
            self._events("failure", task=name, error=repr(error), count=count)
            self._untold = 0
            if self.lives.trial:
                return self.lives.trial.fail(error)
            from board.supervision.failure import keep

            keep(self, name, error)
        except Exception:
            gc.collect()  # whoever failed has left it
            self._untold += 1
            if self._untold == UNTOLD and self.node:
                # A program that has taken all memory gives it back by a new start alone.
                self.node.failed(name, error)

    async def beat(self):
        """What its parts do, for ever."""
        steps = 0
        while True:
            steps += 1
            for part in self.parts:
                if steps % part.EVERY == 0:
                    try:
                        part.step()
                    except (Exception, SystemExit) as e:
                        self.failed(part.NAME, e)
                        await sleep_ms(PAUSE_MS)
            await sleep_ms(STEP_MS)


class Task:
    """One of them: whatever it fails with, it is started again until it is told to stop."""

    def __init__(self, tasks, name, function, args, mark):
        self._is_stopped = False
        run = self._run(tasks, name, function, args)
        if mark:
            run = Watched(tasks, mark, run)  # type: ignore[assignment]
        self._task = asyncio.create_task(run)

    def stop(self):
        self._is_stopped = True
        self._task.cancel()

    async def _run(self, tasks, name, function, args):
        while not self._is_stopped:
            try:
                await function(*args)
                return tasks.discard(self)
            except asyncio.CancelledError as e:
                # Of another task that it has waited for, or of somebody's making: not its end.
                if self._is_stopped or is_cancelled(self._task):
                    raise
                tasks.failed(name, e)
            except (Exception, SystemExit) as e:
                tasks.failed(name, e)
            await sleep_ms(PAUSE_MS)
