"""Starts a timer again and again, which stops the clock of MicroPython 1.26 to 1.28.

"app": {"name": "restless_timer"}
"""

import asyncio

from machine import Timer

from raft import Node

node = Node.from_config()


@node.task
async def debounce():
    while True:
        Timer(0).init(period=1000, callback=None)
        await asyncio.sleep(0.05)


node.run()
