"""Processes with different room: the cluster keeps to the smallest, whoever leads."""

import asyncio
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from host_tools.aio import AsyncClient
from host_tools.cli import main
from host_tools.cli.options import NOT_COMMITTED, NOT_POSSIBLE
from host_tools.client import Client, ClusterError, NotCommitted
from host_tools.config import cluster, edit
from host_tools.config.cluster import AUTO
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from host_tools.raftlib import messages
from tests.support.processes.clusters import free_cluster, write
from tests.support.processes.founded import until_founded
from tests.support.waiting import until

pytestmark = pytest.mark.slow

KB = 1024
PATIENCE_S = 30.0
VALUE = b"v" * 1000


class Computers(Processes):
    """Each node has a cluster.toml of its own, with its sizes."""

    def __init__(self, file: Path) -> None:
        self.file = file
        self.lines: list[str] = []
        super().__init__(cluster.load(file), CPYTHON, lambda node, line: self.lines.append(line))
        self.client = Client(file, PATIENCE_S)

    def run(self, node: int, state_kb: int) -> None:
        """Start it, or restart it. A new one gets the smallest flash log for that state."""
        if node in self.nodes:
            self.kill(node)
        own = self.file.with_name(f"{node}.toml")
        sizes: dict[str, Any] = {
            "state_kb": state_kb,
            "flash_kb": cluster.flash_kb_needed(state_kb),
        }
        self._cluster = replace(cluster.load(self.file), path=own, **sizes)
        write(self._cluster)
        self.start(node)

    def status(self, node: int) -> dict[str, Any]:
        with Client(self.file, 0.5) as client:
            return client.statuses([node]).get(node, {})

    def limit(self, node: int) -> int:
        return int(self.status(node).get("state", [0, 0])[1])

    def lead(self, node: int) -> None:
        def leads() -> bool:
            with suppress(ClusterError):
                self.client.transfer(node)
            return self.status(node).get("role") == "leader"

        until(leads)

    def raftctl(self, command: str, *arguments: str) -> Result:
        return CliRunner().invoke(main, [command, "--cluster", str(self.file), *arguments])

    def fill(self, most: int = 100) -> int:
        """How many keys of a KB the cluster has then."""
        for count in range(most):
            try:
                self.client.put(f"key/{count:03}", VALUE)
            except ClusterError as e:
                assert "no memory left" in str(e)
                return count
        return most


@contextmanager
def computers(folder: Path, *states_kb: int) -> Iterator[Computers]:
    with Computers(free_cluster(folder / "cluster.toml", len(states_kb)).path) as made, made.client:
        for node, state_kb in enumerate(states_kb, 1):
            made.run(node, state_kb)
        until(lambda: all(made.limit(node) == min(states_kb) * KB for node in made.nodes))
        until_founded(folder / "cluster.toml")
        yield made


def test_the_limit_outlives_the_smallest_member_snapshots_and_restarts(tmp_path: Path) -> None:
    with computers(tmp_path, 16, 16, 4) as nodes:
        # given that the smallest is down, and the others have only snapshots of its announcement
        nodes.kill(3)
        while not all(nodes.status(n).get("flash", {}).get("snapshot") for n in (1, 2)):
            nodes.client.put("key/000", VALUE)
        nodes.run(1, 16)
        nodes.run(2, 16)

        # then its room is the limit, from the first write on, and no client sees where that is kept
        assert nodes.fill() == 3
        assert nodes.client.keys() == ["key/000", "key/001", "key/002"]
        nodes.client.put("more", b"m" * 400)
        assert "of 4.0 KB, the room of node 3: " in nodes.raftctl("status").stdout

        # until it comes back with more
        (tmp_path / "state" / "node-3").rename(tmp_path / "exchanged")
        nodes.run(3, 8)
        until(lambda: nodes.limit(1) == nodes.limit(2) == 8 * KB)
        assert nodes.fill() == 7

        # or is removed
        assert nodes.raftctl("remove", "3").exit_code == 0
        assert nodes.fill() == 15


def test_commands_that_are_under_way_count(tmp_path: Path) -> None:
    async def write_at_once(file: Path) -> None:
        async with AsyncClient(file, 3.0) as client:
            await asyncio.gather(*(client.add("visits") for _ in range(64)))  # opens sessions
            puts = [client.put(f"key/{count}", b"v" * 200) for count in range(64)]
            await asyncio.gather(*puts, return_exceptions=True)

    with computers(tmp_path, 256, 2, 256) as nodes:
        nodes.lead(1)

        asyncio.run(write_at_once(nodes.file))

        assert 2 * KB - 300 < nodes.status(1)["state"][0] <= 2 * KB


def test_a_node_is_added_only_with_room_and_counts_before_it_runs(tmp_path: Path) -> None:
    with computers(tmp_path, 64) as nodes:
        write(replace(cluster.load(nodes.file), state_kb=8))
        ports = cluster.on_free_ports(nodes.file, 1).nodes[1]
        add = "2", "--port", str(ports.port), "--client-port", str(ports.client_port)
        nodes.fill(60)

        refused = nodes.raftctl("add", *add)

        assert refused.exit_code == NOT_POSSIBLE
        assert "node 2 has room for 8.0 KB of keys and values, and the cluster" in refused.stderr
        assert list(cluster.load(nodes.file).nodes) == list(nodes.client.members().nodes) == [1]

        # when the keys fit, though the leader's log and snapshot are from fuller times
        while not nodes.status(1)["flash"]["snapshot"]:
            nodes.fill(60)
        for _ in range(3):
            nodes.fill(60)
        for key in nodes.client.keys()[5:]:
            nodes.client.delete(key)
        assert nodes.raftctl("add", *add).exit_code == 0

        assert nodes.fill() == 7
        nodes.run(2, 8)
        until(lambda: nodes.client.members().voters == [1, 2])
        with Client(nodes.file, PATIENCE_S) as client:
            assert client.get("key/006", 2) == VALUE


def test_an_overfull_node_says_so_and_recovers_though_its_flash_log_is_full(tmp_path: Path) -> None:
    with computers(tmp_path, 64) as nodes:
        # given a member that was added without raftctl's check
        nodes.fill(50)
        member = replace(cluster.on_free_ports(nodes.file, 2).nodes[2], join=True, voter=False)
        edit.add_node(nodes.file, member)
        nodes.run(2, 4)
        nodes.client.add_member(member)
        until(lambda: nodes.status(2).get("overfull") and nodes.limit(1) == 4 * KB)

        # then it has no copy to offer, and the store takes what doesn't make it grow
        assert any(" overfull room=4096 " in line for line in nodes.lines)
        assert "node 2 is overfull: " in nodes.raftctl("status").stdout
        assert nodes.raftctl("get", "key/000", "--stale", "--node", "2").exit_code == NOT_COMMITTED
        with pytest.raises(NotCommitted, match="no memory left"):
            nodes.client.put("new", b"")
        for _ in range(100):
            nodes.client.put("key/000", VALUE)
        assert nodes.status(2)["last"] < nodes.status(1)["last"] - 50

        # when keys are deleted
        for key in nodes.client.keys()[2:]:
            nodes.client.delete(key)

        # then it has the others
        until(lambda: nodes.status(2).get("state") == nodes.status(1)["state"])
        with Client(nodes.file, PATIENCE_S) as client:
            assert client.get("key/001", 2) == VALUE
        assert not any(" crash " in line for line in nodes.lines)


def test_a_computer_among_boards_looks_for_them_where_cluster_toml_says(tmp_path: Path) -> None:
    described = free_cluster(tmp_path / "cluster.toml", 2)
    board = replace(described.nodes[2], host=AUTO, mac="24:0a:c4:00:00:02", board="esp32_generic")
    described = replace(described, nodes={**described.nodes, 2: board}, broadcast=("127.0.0.77",))
    cluster.save(described)
    with (
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as network,
        Processes(described, CPYTHON, lambda node, line: None) as processes,
    ):
        network.bind(("127.0.0.77", board.client_port))
        network.settimeout(PATIENCE_S)

        processes.start(1)

        assert network.recv(100)[1] == messages.HELLO
