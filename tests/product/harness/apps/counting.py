"""The app of hour.py: it counts up its own key. `hour` comes from the simulation."""

import asyncio
import random

import hour

from raft import Node
from raft.requests import NotCommitted, Unknown

node = Node.from_config()
counter = hour.counter


@node.task
async def count():
    client = node.client()
    while True:
        await asyncio.sleep(random.uniform(0.3, 1.5))
        if hour.is_over() and not counter.is_unknown():
            continue
        try:
            if await client.cas(counter.key, *counter.attempt()):
                hour.count("acknowledged")
            else:
                counter.check_mismatch(await client.get(counter.key))
            counter.acknowledge()
        except NotCommitted:
            hour.count("not committed")
        except Unknown:
            hour.count("unknown")


node.run()
