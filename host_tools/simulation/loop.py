"""An asyncio event loop in virtual time. Each board has its own, and so can stall or die alone."""

import asyncio
import contextvars
import math
from collections import deque
from collections.abc import Callable, Coroutine
from types import SimpleNamespace
from typing import Any, cast

from host_tools.simulation.timeline import Timeline

CALLBACKS_PER_MS = 400  # so that time passes while a task loops on `sleep(0)`
# With `slows_polling`: after FREE_POLLING_MS at that rate, a burst of callbacks ends at MAX_BURST,
# and goes on with POLLS more every POLL_MS.
FREE_POLLING_MS, MAX_BURST, POLLS, POLL_MS = 25, 60, 2, 10
UNWIND_TRIES = 20  # for a coroutine that catches everything, and awaits again


class Halt(BaseException):
    """Unwinds the code of a board that has lost its power, or was reset."""


class Handle:
    """A callback that is scheduled, with the part of `asyncio.Handle` that its users need."""

    __slots__ = ("arguments", "callback", "context")

    def __init__(
        self, callback: Callable[..., object], arguments: tuple[Any, ...], context: Any
    ) -> None:
        self.callback: Callable[..., object] | None = callback
        self.arguments = arguments
        self.context = contextvars.copy_context() if context is None else context

    def cancel(self) -> None:
        self.callback = None

    def cancelled(self) -> bool:
        return self.callback is None


class KeptTask(asyncio.Task[Any]):
    """Cancelling it after it has failed doesn't count as retrieving its exception."""

    def cancel(self, msg: Any = None) -> bool:
        return not self.done() and super().cancel(msg)


class Loop:
    """As much of an event loop as tasks, futures and the firmware use.

    rate: of its clock, 1.0 if that is exact. tick_ms: it wakes only at multiples of this.
    busy_until: code takes no time by itself, but `stall` moves this ahead of the timeline. The code
    then runs at that later time, and no other callback does before it. is_running_code: whether
    callbacks run at all. on_error: gets what a callback or a forgotten task has raised.
    after_step: called after each callback. is_clock_stopped: no delay ends any more.
    on_task_error: gets each task that has raised, awaited or not. slows_polling: tasks that keep
    looping on `sleep(0)` get a few hundred turns a second. base: stands in for
    `asyncio.BaseEventLoop`, whose `create_task` the firmware replaces.
    """

    def __init__(self, timeline: Timeline, on_error: Callable[[BaseException], None]) -> None:
        self.as_asyncio = cast(asyncio.AbstractEventLoop, self)
        self.base = SimpleNamespace(create_task=Loop._create_task)
        self.rate = 1.0
        self.tick_ms = 1
        self.busy_until = 0
        self.is_running_code = True
        self.is_clock_stopped = False
        self.after_step: Callable[[], None] | None = None
        self.on_task_error: Callable[[asyncio.Task[Any]], None] | None = None
        self.slows_polling = False
        self._polled_ms = self._next_poll = 0
        self._is_polling = False
        self._timeline = timeline
        self._on_error = on_error
        self._began = timeline.now
        self._ready = deque[Handle]()
        self._readers: dict[int, Handle] = {}
        self._tasks: dict[asyncio.Task[Any], Any] = {}  # the coroutine of each, without wrappers
        self._abandoned: list[Any] = []  # coroutines that have outlived their tasks
        self._is_scheduled = self._is_closed = False

    # Time

    def now(self) -> int:
        """The time of the timeline at which its code runs, in ms."""
        now, busy_until = self._timeline.now, self.busy_until
        return now if now > busy_until else busy_until  # `max` takes twice as long.

    def time(self) -> float:
        return (self.now() - self._began) * self.rate / 1000

    def stall(self, ms: int) -> None:
        self.busy_until = self.now() + ms

    async def sleep_ms(self, ms: float) -> None:
        """As `asyncio.sleep`, in fewer steps: most of what a board does is to wake from this."""
        if ms <= 0:
            return await asyncio.sleep(0)
        future: asyncio.Future[None] = asyncio.Future(loop=self.as_asyncio)
        self._after(ms / 1000, self._end_sleep, future)
        await future

    def _after(self, delay: float, function: Callable[[Any], None], argument: object) -> None:
        if delay < math.inf:
            ms = math.ceil(delay * 1000 / self.rate - 1e-6)
            due = self.now() + (ms if ms > 1 else 1)
            self._timeline.at(due + (self._began - due) % self.tick_ms, function, argument)

    # What asyncio's tasks and futures call

    def call_soon(self, callback: Any, *arguments: Any, context: Any = None) -> Any:
        handle = Handle(callback, arguments, context)
        self._ready.append(handle)
        if not self._is_scheduled:
            self.wake()
        return handle

    call_soon_threadsafe = call_soon

    def call_later(self, delay: float, callback: Any, *arguments: Any, context: Any = None) -> Any:
        handle = Handle(callback, arguments, context)
        self._after(delay, self._expire, handle)
        return handle

    def call_at(self, when: float, callback: Any, *arguments: Any, context: Any = None) -> Any:
        return self.call_later(when - self.time(), callback, *arguments, context=context)

    def create_future(self) -> asyncio.Future[Any]:
        return asyncio.Future(loop=self.as_asyncio)

    def create_task(self, coro: Any, **named: Any) -> asyncio.Task[Any]:
        return cast(asyncio.Task[Any], self.base.create_task(self, coro, **named))

    def _create_task(self, coro: Any, **named: Any) -> asyncio.Task[Any]:
        make = KeptTask if self.on_task_error else asyncio.Task
        task = make(coro, loop=self.as_asyncio, **named)
        self._tasks[task] = _unwrapped(coro)
        task.add_done_callback(self._on_done)
        return task

    def add_reader(self, fd: Any, callback: Any, *arguments: Any) -> None:
        self._readers[_number(fd)] = Handle(callback, arguments, None)

    def remove_reader(self, fd: Any) -> bool:
        handle = self._readers.pop(_number(fd), None)
        if handle:
            handle.cancel()
        return handle is not None

    def get_debug(self) -> bool:
        return False

    def is_closed(self) -> bool:
        return self._is_closed

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        is_reported = self.on_task_error and isinstance(context.get("future"), KeptTask)
        if not (self._is_closed or is_reported) and "exception" in context:
            self._on_error(context["exception"])

    # What the simulation calls

    def poll(self, number: int, is_readable: Callable[[], bool]) -> None:
        """A datagram has come to that socket: call its reader for as long as any waits."""
        if self._is_closed or not is_readable():
            return
        now = self.now()
        if now == self._timeline.now and not (now - self._began) % self.tick_ms:
            if number in self._readers:
                self._fire(self._readers[number])
            if not is_readable():
                return
        due = self.now() + (self.now() == self._timeline.now)
        self._timeline.at(due + (self._began - due) % self.tick_ms, self.poll, number, is_readable)

    def wake(self) -> None:
        """Run the callbacks that are ready, as soon as the loop may."""
        if not self._is_scheduled:
            self._is_scheduled = True
            self._timeline.at(self.now(), self._run)

    def close(self) -> None:
        """Drop all callbacks. Call `unwind` once none of them runs."""
        self._is_closed = True
        self.is_running_code = False
        self._ready.clear()

    def unwind(self) -> None:
        """End all coroutines now, or the collector would run their `finally` at any time."""
        with Running(self):
            while self._abandoned:
                _unwind(self._abandoned.pop())
            while self._tasks:
                _unwind(self._tasks.pop(next(iter(self._tasks))))

    def _on_done(self, task: Any) -> None:
        coroutine = self._tasks.pop(task)
        if getattr(coroutine, "cr_frame", None):
            self._abandoned.append(coroutine)
        # Not `exception()`, which would mark it as retrieved.
        if self.on_task_error and isinstance(task._exception, Exception):
            self.on_task_error(task)

    def _expire(self, handle: Handle) -> None:
        if not self.is_clock_stopped:
            self._fire(handle)

    def _end_sleep(self, future: asyncio.Future[None]) -> None:
        if future.done() or self.is_clock_stopped or self._is_closed:
            return
        is_idle = self.is_running_code and not (self._ready or self._is_scheduled)
        if is_idle and self.busy_until <= self._timeline.now:
            self._is_scheduled = True  # so that the future doesn't `wake` the loop for its task
            future.set_result(None)
            self._run(count=1)
        else:
            self._fire(Handle(resolve, (future,), None))

    def _fire(self, handle: Handle) -> None:
        if handle.callback and not self._is_closed:
            self._ready.append(handle)
            if not self._is_scheduled:
                self._run()

    def _run(self, count: int = 0) -> None:
        """count: of the callbacks that this burst has had already."""
        ready, now = self._ready, self._timeline.now
        self._is_scheduled = True
        limit = -1
        if self._polled_ms > FREE_POLLING_MS:
            limit = len(ready) + (POLLS if self._is_polling else MAX_BURST)
        outer = asyncio._get_running_loop()  # as in `Running`, which is too slow for each wake-up
        asyncio._set_running_loop(self.as_asyncio)
        try:
            while ready and self.is_running_code and self.busy_until <= now and count != limit:
                handle = ready.popleft()
                if handle.callback:
                    try:
                        handle.context.run(handle.callback, *handle.arguments)
                    except BaseException as e:
                        self.call_exception_handler({"exception": e})
                    if self.after_step:
                        self.after_step()
                count += 1
                if count == CALLBACKS_PER_MS:
                    self.stall(1)
                    self._polled_ms += self.slows_polling
        finally:
            asyncio._set_running_loop(outer)
        self._is_scheduled = False
        self._is_polling = count == limit and bool(ready)
        if self._is_polling:
            if self._next_poll <= now:
                self._next_poll = now + POLL_MS
                self._timeline.at(self._next_poll, self.wake)
        elif ready and self.is_running_code:
            self.wake()


class Running:
    """Makes a loop the running one of this thread, for a `with` block."""

    __slots__ = ("_before", "_loop")

    def __init__(self, loop: Loop) -> None:
        self._loop = loop.as_asyncio

    def __enter__(self) -> None:
        self._before = asyncio._get_running_loop()
        asyncio._set_running_loop(self._loop)

    def __exit__(self, *exc_info: object) -> None:
        asyncio._set_running_loop(self._before)


def resolve(future: asyncio.Future[None]) -> None:
    """End the wait for it, unless that was cancelled."""
    if not future.done():
        future.set_result(None)


def _number(socket: Any) -> int:
    return socket if isinstance(socket, int) else int(socket.fileno())


def _unwrapped(coroutine: Any) -> Any:
    """Ctrl-C or a power cut can strike in the wrapper of board/supervision/watched.py.

    That ends the task, and leaves the coroutine inside suspended.
    """
    while hasattr(coroutine, "_coroutine"):
        coroutine = coroutine._coroutine
    return coroutine


def _unwind(coroutine: Coroutine[Any, Any, Any] | Any) -> None:
    for _ in range(UNWIND_TRIES):
        try:
            coroutine.throw(Halt())
        except BaseException:  # however it ends
            return
