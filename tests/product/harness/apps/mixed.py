"""An app that uses the whole API, on a node or a client board. Its settings choose the parts.

`probe` comes from the simulation (tests/product/harness/probe.py), and checks what the app reports.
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
            return await count.add() <= min(count.value, await count.get())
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
        return shared.local(own) == value == await shared.get(own)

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


if "leads" in parts:

    @node.leader_only
    async def lead():
        while True:
            probe.leads()
            await asyncio.sleep(0.2)


if "looks" in parts:
    roles, fillers = [], node.dict("filler")
    node.on_role(roles.append)

    @node.task
    async def look():
        while True:
            await asyncio.sleep(random.uniform(1, 4))
            status = node.status()
            voters = [member["id"] for member in node.members() if member["role"] == "voter"]
            probe.expect(voters == list(status["members"]["voters"]), "lists other voters")
            probe.expect(probe.may_list("filler/", list(fillers)), "lists other keys")
            probe.expect(len(roles) == 1 or roles[-1] != roles[-2], "reports a role twice")
            probe.expect(await node.in_thread(abs, -1) == 1, "loses a thread's result")


class Tally:
    """Counts how often each command of one byte was applied. Its chunks are long, like blobs."""

    max_bytes = 8 * 120

    def __init__(self):
        self.counts = {}

    def is_valid(self, payload):
        return len(payload) == 1

    def room_for(self, payload):
        return True

    def apply(self, payload, now):
        self.counts[payload[0]] = self.counts.get(payload[0], 0) + 1
        return self.query(payload)

    def query(self, payload):
        return b"%d" % self.counts.get(payload[0], 0)

    def snapshot(self):
        """It reads the live state and reuses a buffer, which the node has to allow for."""
        chunk = bytearray(100)
        for item in self.counts.items():
            chunk[:] = b"%c%99d" % item
            yield chunk

    def reset(self):
        self.counts = {}

    def restore(self, chunk):
        self.counts[chunk[0]] = int(chunk[1:])


if "machine" in parts:
    tally = node.machine("tally", Tally())

    @node.task
    async def tallies():
        name = bytes([node.id])
        while True:
            await asyncio.sleep(random.uniform(0.5, 3))
            if probe.is_writing():
                with probe.own_write(ClusterError) as check:
                    counted = int(await tally.command(name))
                    check(counted <= min(int(tally.local(name)), int(await tally.query(name))))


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
            probe.lost_lock()
        await asyncio.sleep(0.5)


if "job" in parts and random.random() < 0.5:
    node.exclusive("pump", ttl_s)(pump)
elif "job" in parts:
    node.task(take_turns)

if "schedule" in node.settings:
    valve = node.output(27, lock="water")

    @node.schedule("water", **node.settings["schedule"])
    async def water(run):
        with probe.waters(run):
            valve.on()
            await run.sleep(node.settings["run_s"])


async def main():
    await node.serve()


if "serves" in parts:
    asyncio.run(main())
else:
    node.run()
