"""The event loop of a simulated board."""

import asyncio
from random import Random

import pytest

from host_tools.simulation.loop import Loop
from host_tools.simulation.timeline import Timeline


def wake_ups(seed, sleep_ms):
    """When each of several tasks runs, while they sleep, poll, stall and are cancelled."""
    random, timeline, seen = Random(seed), Timeline(), []
    loop = Loop(timeline, seen.append)
    loop.rate, loop.tick_ms = random.choice([0.97, 1]), random.choice([1, 10])

    async def work(number):
        while True:
            await sleep_ms(loop, random.choice([0, 0.2, 5, 10, 30]))
            seen.append((loop.now(), number))
            if random.random() < 0.1:
                loop.stall(random.randint(1, 20))
            for _ in range(500 * (random.random() < 0.02)):
                await sleep_ms(loop, 0)
                seen.append((loop.now(), number))

    tasks = [loop.create_task(work(number)) for number in range(4)]
    timeline.at(random.randint(100, 500), tasks[0].cancel)
    timeline.at(900, setattr, loop, "is_clock_stopped", True)
    timeline.run_until(1000)
    loop.close()
    loop.unwind()
    return seen


@pytest.mark.parametrize("seed", range(6))
def test_its_own_sleep_wakes_tasks_when_that_of_asyncio_does_and_in_the_same_order(seed):
    expected = wake_ups(seed, lambda loop, ms: asyncio.sleep(ms / 1000))

    assert len(expected) > 100 and wake_ups(seed, Loop.sleep_ms) == expected
