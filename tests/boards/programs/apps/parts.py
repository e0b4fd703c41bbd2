"""Uses as many of each part of the API as its settings say, so that one link measures them all.

"app": {"name": "parts"}
"""

import asyncio

from raft import Node
from raft.requests import ClusterError

node = Node.from_config()
kept = []
outputs = []


def names(part):
    return ["%s_%d" % (part, number) for number in range(node.settings.get(part, 0))]


class Empty:
    max_bytes = 32

    def is_valid(self, payload):
        return True

    def room_for(self, payload):
        return True

    def apply(self, payload, now):
        return b""

    def query(self, payload):
        return b""

    def snapshot(self):
        yield b"."

    def reset(self):
        pass

    def restore(self, chunk):
        pass


async def idle():
    while True:
        await asyncio.sleep(1)


async def hold(number):
    for output in outputs:
        output.on()
    await idle()


async def water(run):
    await run.sleep(8)


async def lock():
    async with node.lock("lock_%d" % id(asyncio.current_task())):
        await idle()


dicts = [node.dict(name) for name in names("dict")]
counters = [node.counter(name) for name in names("counter")]
settings = [node.setting(name, 30, min=1, max=300, unit="s") for name in names("setting")]
readings = [node.reading(name, unit="%", min=0, max=100) for name in names("reading")]
machines = [node.machine(name, Empty()) for name in names("machine")]
for _ in names("on_change"):
    dicts[0].on_change(lambda key, value: None)
for _ in names("output"):
    pin = (25, 26, 27, 32)[len(outputs)]
    proof = {"proof": lambda: True, "proof_s": 60} if len(outputs) < len(names("proof")) else {}
    group = {"interlock": "group"} if len(outputs) < len(names("interlock")) else {}
    outputs.append(node.output(pin, lock="exclusive_0", max_on_s=600, **dict(proof, **group)))
for name in names("exclusive"):
    node.exclusive(name, rotate=True)(hold if name == "exclusive_0" else lambda number: idle())
for name in names("schedule"):
    node.schedule(name, every_s=10, resume=True, rotate=True)(water)
for _ in names("lock"):
    node.task(lock)
for _ in names("task"):
    node.task(idle)
if names("clock"):
    node.utc()


async def use():
    if names("client"):
        await node.client().put(b"key", b"1")
    for shared in dicts:
        await shared.set("key", 1)
    for counter in counters:
        await counter.add()
    for setting in settings:
        await setting.set(20)
    for reading in readings:
        reading.report(21.5)
    for machine in machines:
        await machine.command(b".")
    if names("clock"):
        node.set_time(1_800_000_000)
    if names("members"):
        kept.append(node.members())
    if names("health"):
        kept.append(await node.health())
    if names("job_control"):
        kept.append(node.job_control("schedule_0"))
        await kept[-1].state()


@node.task
async def start():
    await asyncio.sleep(4)
    while True:
        try:
            await use()
            return print("all parts are used")
        except ClusterError:
            await asyncio.sleep(1)


node.run()
