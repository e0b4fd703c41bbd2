"""A sleep that another task can end early.

An `asyncio.Event` with `wait_for` would do, but a board would have to load two more modules, and
start a new task for each wait.
"""

import asyncio

from raft.interpreter import IS_CPYTHON, sleep_ms


async def sleep_in(sleepers: list, ms: int) -> None:
    """Sleep for that long, or until `wake_all` is called with that list."""
    if IS_CPYTHON:
        sleeper = asyncio.Event()
        loop = asyncio.get_running_loop()  # type: ignore[attr-defined, unused-ignore]
        timer = loop.call_later(ms / 1000, sleeper.set)
    else:
        sleeper = asyncio.current_task()  # type: ignore[assignment]
    sleepers.append(sleeper)
    try:
        if IS_CPYTHON:
            await sleeper.wait()
            timer.cancel()
        else:
            await sleep_ms(ms)
    finally:
        sleepers.remove(sleeper)


def wake_all(sleepers: list) -> None:
    for sleeper in sleepers:
        if IS_CPYTHON:
            sleeper.set()
        elif not getattr(sleeper, "data"):  # noqa: B009 - by a text, so that the linker keeps it
            # `push` makes a task due now. It would also erase a cancellation, which waits in `data`
            # (extmod/modasyncio.c).
            queue = asyncio.core._task_queue  # type: ignore[attr-defined]
            queue.remove(sleeper)
            queue.push(sleeper)
