"""A pump whose job misbehaves in every way that a guarded output has to survive.

`probe` comes from the simulation (tests/product/harness/pump.py), and chooses what the job does
next.
"""

import asyncio
import random
import time

import machine
import probe

from raft import Node
from raft.lock import GiveWay, LockLost
from raft.requests import ClusterError

node = Node.from_config()
settings = node.settings
safe, ttl_s, name = settings["safe"], settings["ttl_s"], settings["lock"]
relay = node.output(26, lock=name, safe=safe, **settings["options"])
if settings["options"].get("active_low"):
    safe = 0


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


async def gives_way():
    raise GiveWay("the tank is empty")


async def awaits_for_ever():
    await asyncio.sleep(1 << 19 if settings["options"].get("max_on_s") else 20)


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


async def pump(number):
    try:
        while True:
            relay.value(not safe)
            if settings["options"].get("min_off_s"):
                await relay.rested()
            await works()
            await globals()[probe.next_deed()]()
            if settings["options"].get("max_on_s"):
                relay.value(safe)
    finally:
        relay.value(safe)


async def pump_by_hand():
    """Two tasks do this with the same object, as they might with an `asyncio.Lock`."""
    while True:
        try:
            async with lock as number:
                await pump(number)
        except (OSError, GiveWay, LockLost):
            pass


async def write():
    """Long values, which a poor link loses, so that the app's session is often busy."""
    while True:
        try:
            await node.client().put(b"log", bytes(700))
        except ClusterError:
            pass
        await asyncio.sleep(3)


if settings["reuses_lock"]:
    lock = node.lock(name, ttl_s)
    node.task(pump_by_hand)
    node.task(pump_by_hand)
else:
    node.exclusive(name, ttl_s)(pump)
if settings["writes"]:
    node.task(write)

node.run()
