"""A user's project in a folder: cluster.toml, apps/ and desk/."""

from dataclasses import replace
from textwrap import dedent

from host_tools.config import cluster
from tests.support.processes.clusters import give_key

HEAD = "import asyncio, time\nimport machine\nfrom raft import Node\nnode = Node.from_config()\n"
CLIENT = '\n[[client]]\nid = 21\nmac = "24:0a:c4:00:00:15"\nboard = "esp32_generic"\n'

# The starter's pump, as it is written without locks
NAIVE_PUMP = """\
import asyncio

from machine import Pin

from raft import Node

node = Node.from_config()
relay = Pin(26, Pin.OUT, value=0)


@node.leader_only
async def pump():
    try:
        while True:
            relay.on()
            await asyncio.sleep(20)
            relay.off()
            await asyncio.sleep(5)
    finally:
        relay.off()


node.run()
"""


def make(folder, app, nodes=3, more="", **files):
    """Returns the folder. app: between HEAD and `node.run()`. more: for the end of cluster.toml.

    files: by name, with `__` for `/`; those without a suffix are Python.
    """
    files["apps__mine"] = f"{HEAD}{dedent(app)}\nnode.run()\n"
    for name, text in files.items():
        file = folder / name.replace("__", "/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.with_suffix(file.suffix or ".py").write_text(dedent(text), "utf-8")
    config = cluster.on_free_ports(folder / "cluster.toml", nodes)
    config = replace(config, flash_kb=128, state_kb=8)
    config.path.write_text(config.to_toml({"name": "mine"}) + more, "utf-8")
    give_key(folder)
    return folder


def printed(lines):
    """Without events."""
    return [line for line in lines if not line.startswith("[raft]")]
