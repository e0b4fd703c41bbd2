"""Keys that expire, on real processes: with both clients, killed nodes, and the last release."""

import asyncio
import time
from contextlib import suppress

import pytest

from host_tools.aio import AsyncClient
from host_tools.client import Client, ClusterError, Refused
from host_tools.config.cluster import flash_kb_needed
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.support.clusters import free_cluster
from tests.support.founded import until_founded
from tests.support.node_process import each_interpreter
from tests.support.release import checked_out, release_command
from tests.support.waiting import until

pytestmark = pytest.mark.slow

PATIENCE_S = 30.0


class Nodes(Processes):
    """old: the ids of those that start as the release in the folder `release`."""

    def __init__(self, cluster, interpreter=CPYTHON, release=None):
        self.lines = []
        super().__init__(cluster, interpreter, lambda node, line: self.lines.append(line))
        self.release = release
        self.old = set(cluster.nodes) if release else set()
        self.client = Client(cluster.path, PATIENCE_S)
        for node in cluster.nodes:
            self.start(node)

    def command(self, node):
        command = super().command(node)
        if node not in self.old:
            return command
        return release_command(self.release) + command[3:]

    def restart(self, node, is_old=False):
        self.kill(node)
        self.old = self.old - {node} | ({node} if is_old else set())
        self.start(node)

    def lead(self, node):
        def leads():
            with suppress(ClusterError):
                self.client.transfer(node)
            return self.client.statuses([node])[node]["role"] == "leader"

        until(leads)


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
        nodes.restart(1)
        until(lambda: client.keys() == sorted(lasting))


def test_a_cluster_of_the_release_refuses_them_until_all_nodes_are_upgraded(tmp_path):
    cluster = free_cluster(tmp_path / "cluster.toml", 3, 16, flash_kb_needed(16))
    with Nodes(cluster, release=checked_out(tmp_path / "release")) as nodes, nodes.client as client:

        def is_refused(why):
            with Client(cluster.path, 1.0) as hasty:
                try:
                    hasty.put("alive", "yes", ttl_s=1)
                except ClusterError as e:
                    return isinstance(e, Refused) and why in str(e)
            raise AssertionError("it was taken")

        # given snapshots and logs that the release has written
        while not all(status["flash"]["snapshot"] for status in client.statuses().values()):
            for _ in range(20):
                client.put("large", b"x" * 1000)
        client.put("lamp", "on")
        assert "room" not in client.statuses()[1], "it isn't the release"
        until(lambda: is_refused("the leader runs an earlier version"))
        assert client.ttls() == {}

        # when two nodes are upgraded, then they name the third
        for node in 1, 2:
            nodes.restart(node)
        nodes.lead(1)
        until(lambda: is_refused("node 3 has not announced"))

        # and when that is upgraded too, keys expire beside the old ones
        nodes.restart(3)
        until(lambda: client.statuses([3])[3]["leader"] > 0)
        client.put("alive", "yes", ttl_s=1)
        until(lambda: client.keys() == ["lamp", "large"])
        assert [client.get("lamp", node) for node in (1, 2, 3)] == [b"on"] * 3

        # and a node that is taken back stops, rather than miss such keys
        nodes.restart(3, is_old=True)
        until(lambda: any("a state machine that this node lacks" in line for line in nodes.lines))
