from machine import Pin

from raft import Node
from raft.requests import ClusterError

node = Node.from_config()
soil = node.dict("soil")
every_s = node.settings["every_s"]


@node.task
async def report():
    state = "dry" if Pin(34, Pin.IN).value() else "wet"
    try:
        await soil.set("state", state, ttl_s=3 * every_s)
    except ClusterError as e:
        node.events("skipped", error=e)
    await node.deep_sleep(1000 * every_s)


node.run()
