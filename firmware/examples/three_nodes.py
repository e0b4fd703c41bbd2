"""One of three nodes, without raftctl: `python three_nodes.py ID LOG` (manual/library.md)."""

import asyncio
import sys

from raft import Node

ADDRESSES = {1: "127.0.0.1:7101", 2: "127.0.0.1:7102", 3: "127.0.0.1:7103"}

with open("raft.key") as file:
    node = Node.from_addresses(int(sys.argv[1]), ADDRESSES, file.read(), device=sys.argv[2])
visits = node.counter("visits")


@node.task
async def count():
    while True:
        print("visit", await visits.add(wait=True))
        await asyncio.sleep(2)


@node.exclusive("gateway")
async def gateway(number):
    print("this node is the gateway, with the fencing number", number)
    await asyncio.Event().wait()


@node.schedule("report", every_s=10)
async def report(run):
    print("report", run.number, "has", visits.value, "visits")


node.run()
