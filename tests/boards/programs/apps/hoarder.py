"""Takes more than the first 56,000 bytes of a client board's heap.

"app": {"name": "hoarder"}
"""

from raft import Node
from raft.interpreter import sleep_ms

node = Node.from_config()
kept = []


@node.task
async def hoard():
    kept.extend(bytearray(1000) for _ in range(26))
    await sleep_ms(5000)
    node.events("hoarded")


node.run()
