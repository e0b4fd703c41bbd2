"""Does, every few seconds, all that an app may repeat for years (tests/boards/ageing.py).

"app": {"name": "ageing"}
"""

import asyncio

from raft import Node
from raft.lock import LockLost

node = Node.from_config()
relay = node.output(26, lock="pump")


@node.task
async def water():
    while True:
        try:
            async with node.lock("pump"):
                relay.on()
                print("watering")
                await asyncio.sleep(2)
        except LockLost:
            pass
        node.task(log_watering)
        await asyncio.sleep(6)


async def log_watering():
    await asyncio.sleep(1)


@node.task
async def read_sensor():
    await asyncio.sleep(15)
    raise OSError("planned")


node.run()
