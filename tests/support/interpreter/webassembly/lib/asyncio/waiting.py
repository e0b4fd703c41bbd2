"""How tasks wait for each other."""

from . import core


def _wait_in(queue):
    queue.push(core.cur_task)
    core.cur_task.data = queue  # a task that is cancelled is taken from there
    yield


class Event:
    def __init__(self):
        self._is_set = False
        self._waiting = core.TaskQueue()

    def is_set(self):
        return self._is_set

    def set(self):
        self._is_set = True
        while self._waiting.peek():
            core._task_queue.push(self._waiting.pop())

    def clear(self):
        self._is_set = False

    async def wait(self):
        if not self._is_set:
            await _wait_in(self._waiting)
        return True


class Lock:
    def __init__(self):
        self._holder = None  # whose turn it is, though it may not have run since
        self._waiting = core.TaskQueue()

    def locked(self):
        return self._holder is not None

    async def acquire(self):
        task = core.cur_task
        if self._holder is None:
            self._holder = task
            return True
        try:
            await _wait_in(self._waiting)
        except core.CancelledError:
            if self._holder is task:
                self.release()
            raise
        return True

    def release(self):
        if self._holder is None:
            raise RuntimeError("Lock not acquired")
        self._holder = self._waiting.pop() if self._waiting.peek() else None
        if self._holder:
            core._task_queue.push(self._holder)

    async def __aenter__(self):
        return await self.acquire()

    async def __aexit__(self, kind, value, traceback):
        self.release()


def _task(awaitable):
    return awaitable if isinstance(awaitable, core.Task) else core.create_task(awaitable)


async def wait_for(awaitable, timeout):
    task = _task(awaitable)
    timer = core.create_task(_cancel(task, timeout))
    try:
        return await task
    except core.CancelledError:
        if timer.done():
            raise core.TimeoutError
        raise
    finally:
        timer.cancel()


async def _cancel(task, timeout):
    await core.sleep(timeout)
    task.cancel()


async def gather(*awaitables):
    """What they return, if none of them raises anything."""
    tasks = [_task(awaitable) for awaitable in awaitables]
    results = []
    for task in tasks:
        results.append(await task)
    return results
