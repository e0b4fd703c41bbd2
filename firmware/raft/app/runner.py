"""Runs tasks beside a node. One that fails is started again, where asyncio would drop it."""

import asyncio

from raft.interpreter import MAY_OPEN_KEYS, is_cancelled, print_exception, sleep_ms

PAUSE_MS = 1000  # before a task that has failed is started again
LET_GO_MS = 10


class Runner:
    """events: gets the failures. node: None until it is open.

    on_stop: None, or a coroutine function that gives the node's locks back (release.py).
    excused_ms: the node adds the time that it works inside a call of the app.
    """

    node = on_stop = after_stop = None
    is_stopped = has_failures = False
    excused_ms = 0
    dead: "dict | tuple" = ()  # see `dead_code`

    def __init__(self, events) -> None:
        self._events = events
        self._running: list = []  # asyncio keeps no hold of a task that waits

    def start(self, name: str, function, *args) -> "Task":
        """Run a coroutine function until it returns."""
        task = Task()
        return self.launch(task, task.repeat(self, name, function, args))

    def start_app(self, name: str, function, args: tuple, is_leader_only: bool = False) -> "Task":
        """The same for one of the app."""
        return self.start(name, function, *args)

    def launch(self, task: "Task", coroutine) -> "Task":
        """coroutine: that of `task.repeat`, or one that wraps it."""
        task.handle = asyncio.create_task(coroutine)
        self._running.append(task)
        return task

    def drop(self, task: "Task") -> None:
        """Stop one of them for good."""
        self.discard(task)
        task.stop()

    def discard(self, task: "Task") -> None:
        """Forget one that has ended, or each that an app starts would take heap for good."""
        if task in self._running:
            self._running.remove(task)

    async def stop(self) -> None:
        """Stop all of them, and let them put away what they have."""
        if not self.is_stopped:
            self.is_stopped = True
            for task in self._running:
                task.stop()
            try:
                if self.on_stop:
                    await self.on_stop(self.node)
                if self.after_stop:
                    self.after_stop()
            except Exception:  # such as no memory: it must not hide why the node stops
                pass
        await sleep_ms(LET_GO_MS)

    def dead_code(self) -> dict:
        """The app's tasks and callbacks that an exception has ended, until they run again.

        Each key is a subject for the verdict. Its value is the task, or None for a callback.
        """
        if self.dead == ():
            self.dead = {}
        return self.dead  # type: ignore[return-value]

    def failed(self, name: str, error) -> None:
        """Report what a task has raised."""
        print_exception(error)
        self._events("failure", task=name, error=repr(error))


class Task:
    """Whatever it fails with, it is started again until it is told to stop."""

    handle: "asyncio.Task"
    _is_stopped = False
    failed_at: tuple = ()  # the uptimes of its last three failures (report/task_fields.py)

    def stop(self) -> None:
        self._is_stopped = True
        self.handle.cancel()

    async def repeat(self, runner: Runner, name: str, function, args: tuple) -> None:
        while not self._is_stopped:
            try:
                await function(*args)
                return runner.discard(self)
            except (asyncio.CancelledError, Exception, SystemExit) as e:
                # Of another task that it has waited for, or of somebody's making: not its end.
                if isinstance(e, asyncio.CancelledError):
                    if self._is_stopped or is_cancelled(self.handle):
                        raise
                if MAY_OPEN_KEYS and hasattr(e, "wait_for_values"):
                    # The task has opened a dict or a counter itself (data/first_copy.py).
                    await e.wait_for_values()
                    continue
                runner.failed(name, e)
                try:
                    if runner.node and not getattr(e, "is_outage", False):
                        self.failed_call, runner.has_failures = (name, args), True
                        self.failed_type = type(e)
                        self.failed_at = self.failed_at[-2:] + (runner.node.events.uptime(),)
                except MemoryError:
                    pass
            await sleep_ms(PAUSE_MS)
