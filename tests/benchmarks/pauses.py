"""The longest pause of a node's event loop while it is inspected: `make bench ARGS=pauses`.

One CPython node has so many keys in a dict, and as many records in each of two state machines: one
with a pickle for each record and a running checksum, and one whose snapshot is a single JSON text.
A task beside the node times every turn of the loop in CPU time, which other processes don't affect.
"""

import asyncio
import json
import pickle
import time
from binascii import crc32

from host_tools.config.free_ports import free_ports
from host_tools.raftlib import listing, requests
from raft import Node
from tests.support.portable.flash import RamFlash

SIZES = 2000, 20000
REPEATS = 5


class Pickled:
    def __init__(self, count):
        self.count, self.max_bytes = count, count * 100
        self.reset()

    def reset(self):
        self.records, self.crc = [], 0

    def is_valid(self, payload):
        return True

    room_for = is_valid

    def apply(self, payload, now):
        for number in range(self.count):
            self.restore(pickle.dumps({"id": number, "name": f"order{number}", "at": now}))

    def snapshot(self):
        return map(pickle.dumps, self.records)

    def restore(self, chunk):
        self.records.append(pickle.loads(chunk))
        self.crc = crc32(repr(self.records[-1]).encode(), self.crc)

    def checksum(self):
        return self.crc


class OneText(Pickled):
    """It is never restored."""

    checksum = None

    def snapshot(self):
        text = json.dumps(self.records)
        return [text[at : at + 60000] for at in range(0, len(text), 60000)]


async def longest_pause_ms(coroutine):
    task, longest = asyncio.create_task(coroutine), 0
    while not task.done():
        start = time.thread_time()
        await asyncio.sleep(0)
        longest = max(longest, time.thread_time() - start)
    task.result()
    return 1000 * longest


async def repeat(call):
    for _ in range(REPEATS):
        call()
        await asyncio.sleep(0.001)


async def first_changes(shared, count):
    changes = shared.changes()
    assert len({(await anext(changes))[0] for _ in range(count)}) == count


async def pauses(count):
    addresses = {1: f"127.0.0.1:{free_ports(1)[0]}"}
    node = Node.from_addresses(
        1, addresses, "ab" * 32, device=RamFlash(count // 3 + 64), state_kb=count // 10
    )
    machines = [node.machine(kind.__name__, kind(count)) for kind in (Pickled, OneText)]
    shared = node.dict("d")
    calls = {
        "status": node.status,
        "page": lambda: node.local(listing.keys_query(b"d/", b"d/5")),
        "len": lambda: len(shared),
        "keys": shared.keys,
        "items": shared.items,
    }
    serving = asyncio.create_task(node.serve())
    try:
        await asyncio.sleep(0)
        for machine in machines:
            await machine.command(b"fill", wait=True)
        for number in range(count):  # These bypass the log, to save time.
            node.sessions.machine.apply(requests.put(b"d/%d" % number, b'{"on": true}'), 0)
        figures = {name: await longest_pause_ms(repeat(call)) for name, call in calls.items()}
        return figures | {"changes": await longest_pause_ms(first_changes(shared, count))}
    finally:
        serving.cancel()
        await asyncio.wait([serving])


def measure():
    figures = {}
    for count in SIZES:
        for name, ms in asyncio.run(pauses(count)).items():
            figures[f"pauses.{name}_ms.{count}"] = ms
    return figures
