"""Keys that expire, on real processes: with both clients, and with killed nodes."""

import asyncio
import time

import pytest

from host_tools.aio import AsyncClient
from host_tools.client import Client
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.support.processes.clusters import free_cluster
from tests.support.processes.founded import until_founded
from tests.support.processes.node_process import each_interpreter
from tests.support.waiting import until

pytestmark = pytest.mark.slow

PATIENCE_S = 30.0


class Nodes(Processes):
    def __init__(self, cluster, interpreter=CPYTHON):
        self.lines = []
        super().__init__(cluster, interpreter, lambda node, line: self.lines.append(line))
        self.client = Client(cluster.path, PATIENCE_S)
        for node in cluster.nodes:
            self.start(node)


@each_interpreter
def test_a_key_outlives_its_leader_and_a_watch_sees_it_end(tmp_path, interpreter):
    cluster = free_cluster(tmp_path / "cluster.toml", 3)
    with Nodes(cluster, interpreter) as nodes, nodes.client as client:
        client.put("alive/kept", "1", ttl_s=3)  # the very first request: members are announcing
        client.put("alive/kept", "2")
        client.put("long", "", ttl_s=86400)
        until_founded(cluster.path)
        with client.watch("alive/") as changes:
            began = time.monotonic()
            client.put("alive/1", "yes", ttl_s=2)
            nodes.kill(client.members().leader)

            seen = next(c for c in changes if c.key == "alive/1" and c.value is None)

        assert time.monotonic() - began >= 2
        client.put("alive/2", "yes", ttl_s=1)  # with a member down
        until(lambda: client.keys("alive/") == ["alive/kept"])
        assert client.ttls() == {"long": 86400}
        for node in nodes.nodes:
            assert client.get("alive/1", node) is None and client.get("alive/kept", node) == b"2"
        assert seen.index > 0 and not nodes.ended()


def test_many_keys_are_listed_and_end_together(tmp_path):
    cluster = free_cluster(tmp_path / "cluster.toml", 1)
    lasting = {f"long/{number}": 1000 + number for number in range(200)}

    async def main():
        async with AsyncClient(cluster.path, PATIENCE_S) as client:
            assert await client.ttls() == {}
            for key, ttl_s in lasting.items():
                await client.put(key, "", ttl_s)
            for number in range(200):
                await client.put(f"short/{number}", "", ttl_s=1)
            assert await client.ttls("long/") == lasting
            with pytest.raises(TypeError, match="whole number"):
                await client.put("k", "", ttl_s=1.5)

    with Nodes(cluster) as nodes, nodes.client as client:
        asyncio.run(main())
        nodes.kill(1)
        nodes.start(1)
        until(lambda: client.keys() == sorted(lasting))
