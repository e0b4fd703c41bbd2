"""A pump whose job misbehaves in every way that a guarded output has to survive.

`probe` comes from the simulation (tests/product/pump.py), and chooses what the job does next.
"""

import asyncio
import random
import time

import machine
import probe

from raft import Node
from raft.lock import LockLost

node = Node.from_config()
safe, ttl_s = node.settings["safe"], node.settings["ttl_s"]
relay = node.output(26, lock="pump", safe=safe)


async def works():
    await asyncio.sleep(random.uniform(0.1, 4))


async def pauses():
    relay.value(safe)
    await works()


async def sleeps():
    time.sleep(random.choice((1, 3, 6, 30)))
    relay.value(not safe)


async def hangs():
    probe.hang(random.choice((1, 3, 6, 30)))
    relay.value(not safe)


async def loops():
    while True:
        time.sleep_ms(50)
        try:
            relay.value(not safe)
        except LockLost:
            pass


async def raises():
    raise OSError("the flow sensor doesn't answer")


async def nests():
    for _ in range(5):
        try:
            async with node.lock("valve", random.choice((4, ttl_s))):
                await works()
        except LockLost:
            pass
        relay.value(not safe)


async def swallows():
    for _ in range(100):
        try:
            await asyncio.sleep(0.2)
            relay.value(not safe)
        except (Exception, asyncio.CancelledError):
            pass


async def leaves_a_task():
    async def switch():
        for _ in range(100):
            await asyncio.sleep(0.3)
            try:
                relay.value(not safe)
            except (LockLost, RuntimeError):
                pass

    asyncio.create_task(switch())  # noqa: RUF006


async def resets():
    machine.reset()


async def crashes():
    node.failed("pump", RuntimeError("as if the node had a bug"))


async def goes_to_sleep():
    if node.status()["role"] == "client":
        await node.deep_sleep(2000)


@node.exclusive("pump", ttl_s)
async def pump(number):
    try:
        while True:
            relay.value(not safe)
            await works()
            await globals()[probe.next_deed()]()
    finally:
        relay.value(safe)


node.run()
