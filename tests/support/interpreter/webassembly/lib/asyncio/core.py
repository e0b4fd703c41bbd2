"""The loop that runs tasks."""

import select
import sys
from _asyncio import Task, TaskQueue
from time import ticks_add, ticks_diff, ticks_ms

from desk import sleep_ms as stand_still

# `state` of a task, as extmod/modasyncio.c has it; else whoever waits for its end
RUNNING = True
ENDED = None
AWAITED = False


class CancelledError(BaseException):
    pass


class TimeoutError(Exception):
    pass


class _Sleep:
    """Awaited by each task that sleeps: to sleep takes no heap."""

    until = None

    def __iter__(self):
        return self

    def __next__(self):
        if self.until is None:
            raise StopIteration
        _task_queue.push(cur_task, self.until)
        self.until = None


class _Sockets:
    """Tasks that wait for something to read."""

    def __init__(self):
        self._poller = select.poll()
        self._tasks = {}  # id(socket) -> (socket, task)

    def queue_read(self, sock):
        assert id(sock) not in self._tasks, "one task waits for it already"
        self._tasks[id(sock)] = sock, cur_task
        self._poller.register(sock, select.POLLIN)
        cur_task.data = self  # a task that is cancelled is taken from there

    def remove(self, task):
        for sock, waiting in list(self._tasks.values()):
            if waiting is task:
                self._forget(sock)

    def wake(self):
        """Let those tasks go on whose socket has something."""
        for sock, _ in self._poller.poll(0) if self._tasks else ():
            _task_queue.push(self._forget(sock))

    def _forget(self, sock):
        self._poller.unregister(sock)
        return self._tasks.pop(id(sock))[1]


# Under these names the interpreter's Task looks for them.
cur_task = None
_task_queue = TaskQueue()
_io_queue = _Sockets()
_sleep = _Sleep()


def sleep_ms(ms):
    assert _sleep.until is None, "a sleep before this one isn't awaited"
    _sleep.until = ticks_add(ticks_ms(), max(0, ms))
    return _sleep


def sleep(s):
    return sleep_ms(int(s * 1000))


def current_task():
    return cur_task


def create_task(coroutine):
    if not hasattr(coroutine, "send"):
        raise TypeError("coroutine expected")
    task = Task(coroutine, globals())
    _task_queue.push(task)
    return task


def run(coroutine):
    """What the coroutine returns or raises. Other tasks go on with the next run."""
    global cur_task
    main = create_task(coroutine)
    while True:
        cur_task = task = _next()
        thrown, task.data = task.data, None
        try:
            if thrown:
                task.coro.throw(thrown)
            else:
                task.coro.send(None)
        except (CancelledError, Exception) as end:
            if task is not main:
                _end(task, end)
            elif isinstance(end, StopIteration):
                return end.value
            else:
                raise


def _next():
    """The task whose turn it is, when it is."""
    while True:
        _io_queue.wake()
        task = _task_queue.peek()
        assert task, "all tasks wait for each other"
        early_ms = ticks_diff(task.ph_key, ticks_ms())
        if early_ms <= 0:
            return _task_queue.pop()
        stand_still(early_ms)  # what comes to a socket comes from one of these tasks


def _end(task, end):
    """end: what its coroutine has raised, a StopIteration if it has returned."""
    waiting, task.state = task.state, ENDED
    if waiting is not RUNNING:
        task.state = AWAITED
        while waiting.peek():
            _task_queue.push(waiting.pop())
    elif not isinstance(end, (StopIteration, CancelledError)):
        create_task(_complain(task))
    task.data = end


async def _complain(task):
    if task.state is ENDED:  # and nobody has awaited it since
        print("Task exception wasn't retrieved")
        sys.print_exception(task.data)
