"""Reports its verdict. On board 2, a task dies, and is started again later.

"app": {"name": "checkup"}
"""

import asyncio

from raft import Node
from raft.requests import ClusterError

node = Node.from_config()


def read():
    if node.id == 2 and 15_000 < node.events.uptime() < 40_000:
        raise OSError(19)


async def poll():
    while True:
        read()
        await asyncio.sleep(1)


async def refuse():
    raise ValueError("its caller handles this")


@node.task
async def start():
    while True:
        task = asyncio.create_task(poll())
        await asyncio.sleep(120)  # well beyond the change from Wi-Fi to ESP-NOW
        task.cancel()


@node.task
async def check():
    while True:
        await asyncio.sleep(5)
        try:
            await asyncio.wait_for(refuse(), 1)
        except ValueError:
            pass
        try:
            problems = (await node.health())["problems"]
        except ClusterError:
            continue
        node.events("verdict", problems=",".join([one[1] for one in problems]) or "none")


node.run()
