"""Writes a marked text by each way that an app has, on a node or on a client board.

"app": {"name": "marked", "word": "MARK_configured"}
"""

import asyncio

from raft import Node
from raft.requests import ClusterError

node = Node.from_config()
shared = node.dict("MARK_dict")
visits = node.counter("MARK_counter")
mode = node.setting("MARK_setting", "MARK_default")
level = node.reading("MARK_reading", measure=lambda: 4711)


@node.exclusive("MARK_lock")
async def hold(number):
    await asyncio.sleep(3600)


async def fail():
    await asyncio.sleep(5)
    raise ValueError("MARK_error")


@node.task
async def write():
    await shared.set(f"MARK_key{node.id}", f"MARK_value{node.id}", wait=True)
    await visits.add(wait=True)
    asyncio.create_task(fail())  # noqa: RUF006
    while True:
        print("MARK_line")
        await asyncio.sleep(3)
        try:
            node.events("marked", keys=len(shared), faults=len((await node.health())["problems"]))
        except ClusterError:
            pass


node.run()
