"""raft/wakeup.py, which on MicroPython works with the event loop's own queue."""

import asyncio

from raft.wakeup import sleep_in, wake_all

PORTABLE = True
HOUR_MS = 3600000


async def asleep(sleepers, count):
    tasks = [asyncio.create_task(sleep_in(sleepers, HOUR_MS)) for _ in range(count)]
    while len(sleepers) < count:
        await asyncio.sleep(0)
    return tasks


def test_all_sleepers_wake_even_if_they_are_woken_twice():
    sleepers = []

    async def main():
        tasks = await asleep(sleepers, 3)
        wake_all(sleepers)
        wake_all(sleepers)
        for task in tasks:
            await asyncio.wait_for(task, 60)

    asyncio.run(main())
    assert not sleepers


def test_a_sleep_ends_by_itself():
    sleepers = []
    asyncio.run(sleep_in(sleepers, 1))
    assert not sleepers


def test_waking_does_not_undo_a_cancellation():
    sleepers = []

    async def main():
        (task,) = await asleep(sleepers, 1)
        task.cancel()
        wake_all(sleepers)
        try:
            await task
        except asyncio.CancelledError:
            return True

    assert asyncio.run(main()) and not sleepers
