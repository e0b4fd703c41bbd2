"""Uses both clients, in the folder of a cluster. Runs on Windows."""

import asyncio

from host_tools.aio import AsyncClient
from host_tools.client import Client

WRITERS = 20
TIMEOUT_S = 120.0


async def main(key: str) -> None:
    async with AsyncClient(timeout=TIMEOUT_S) as client, client.watch(key) as changes:
        sums = await asyncio.gather(*(client.add(key) for _ in range(WRITERS)))
        assert sorted(sums) == list(range(1, WRITERS + 1)), sums
        assert (await anext(changes)).key == key
    assert asyncio.all_tasks() == {asyncio.current_task()}
    print(type(asyncio.get_running_loop()).__name__)


asyncio.run(main("default"))
with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
    runner.run(main("selector"))
with Client(timeout=TIMEOUT_S) as client:
    print(client.add("default"), client.add("selector"))
