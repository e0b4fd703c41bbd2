"""An app that uses the whole API, on a node or a client board. Its settings choose the parts.

`probe` comes from the simulation (tests/product/probe.py), and checks what the app reports.
"""

import asyncio
import random

import probe

from raft import Node
from raft.lock import LockLost
from raft.requests import ClusterError

node = Node.from_config()
parts, ttl_s = node.settings["parts"], node.settings["ttl_s"]
own = str(node.id)
relay = node.output(26, lock="pump") if node.settings["has_relay"] else None

if "sleeps" in parts:

    @node.task
    async def wake():
        await probe.call(node.client())
        await node.deep_sleep(random.randint(300, 3000))


if "calls" in parts:

    @node.task
    async def calls():
        await probe.keep_calling(node.client())


if "watch" in parts:

    @node.task
    async def watch():
        await probe.follow(node.client().watch(probe.WATCHED))


if "dict" in parts:
    shared, count = node.dict("d"), node.counter("d-count" + own)
    shared.on_change(probe.copy_has)

    async def write(value):
        """Write in one of all ways; then whether the local copy has that."""
        way = random.randrange(6)
        if way == 0:
            return await count.add() <= count.value
        if way == 1:
            await shared.delete(own)
            return own not in shared
        if way == 2:
            await shared.update(own, lambda old: value)
        elif way == 3:
            if not await shared.cas(own, shared.local(own), value):
                return True
        else:
            await shared.set(own, value, ttl_s=600 if way == 4 else None)
        return shared.local(own) == value

    @node.task
    async def writes():
        while True:
            await asyncio.sleep(random.uniform(0.2, 2))
            if probe.is_writing():
                with probe.own_write(ClusterError) as check:
                    check(await write(random.getrandbits(30)))


if "burst" in parts:
    big = node.dict("big")

    @node.task
    async def burst():
        """All boards write a long value at the same moment."""
        while True:
            await probe.next_burst()
            try:
                await big.set(own, "x" * 990)
                await asyncio.sleep(1)
                await big.delete(own)
            except ClusterError:
                pass


async def pump(number, steps=1 << 30):
    for _ in range(steps):
        probe.pumps(number)
        if relay:
            relay.on()
        await asyncio.sleep(0.1)


async def take_turns():
    while True:
        try:
            async with node.lock("pump", ttl_s) as number:
                await pump(number, random.randint(5, 50))
        except LockLost:
            pass
        await asyncio.sleep(0.5)


if "job" in parts and random.random() < 0.5:
    node.exclusive("pump", ttl_s)(pump)
elif "job" in parts:
    node.task(take_turns)


node.run()
