"""Nodes on a desk whose hosts are others today, or names: they find each other and lose nothing."""

import json
import signal
import sys
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

import pytest

from host_tools.client import Client
from host_tools.config.cluster import LOOPBACK, Cluster
from host_tools.local import launcher
from tests.support.processes import faulty_process
from tests.support.processes.clusters import KEYS, free_cluster, write
from tests.support.processes.node_process import PATIENCE_S, Process, each_interpreter

pytestmark = pytest.mark.slow

NODES = (1, 2, 3)
# So that this machine, busy with other tests, doesn't pass for a dead leader
ELECTION_MS = (500, 1000)


class Home:
    """Three nodes with the same ports, each at an address of its own. nodes: those that run."""

    def __init__(self, folder: Path, interpreter: str) -> None:
        self.nodes: dict[int, Process] = {}
        self._interpreter = interpreter
        self.cluster = replace(
            free_cluster(folder / "cluster.toml", 1, state_kb=1), election_ms=ELECTION_MS
        )

    def describe(self, hosts: Mapping[int, str]) -> None:
        """Write cluster.toml."""
        only = self.cluster.nodes[1]
        nodes = {node: replace(only, id=node, host=host) for node, host in hosts.items()}
        self.cluster: Cluster = replace(self.cluster, nodes=nodes)
        write(self.cluster)

    def start(self, *nodes: int) -> None:
        for node in nodes:
            command = [sys.executable, "-m", "host_tools.cli", "node", "--id", str(node)]
            options = ["--cluster", str(self.cluster.path), "--interpreter", self._interpreter]
            self.nodes[node] = Process([*command, *options])

    def stop(self, *nodes: int) -> None:
        for node in nodes or tuple(self.nodes):
            self.nodes.pop(node).end(signal.SIGKILL)

    def count_to(self, number: int) -> int:
        """There is a leader, which has all that was acknowledged, and takes one more; who it is."""
        with Client(self.cluster.path, PATIENCE_S) as client:
            assert client.add("moves") == number, {n: p.lines for n, p in self.nodes.items()}
            return client.leader


@pytest.fixture
def home(tmp_path: Path, interpreter: str) -> Iterator[Home]:
    made = Home(tmp_path, interpreter)
    yield made
    made.stop()


def places(network: int) -> dict[int, str]:
    return {node: f"127.0.{network}.{node}" for node in NODES}


@each_interpreter
def test_nodes_that_have_moved_are_where_the_file_says(home: Home) -> None:
    # all of them
    for number in (1, 2):
        home.describe(places(number))
        home.start(*NODES)
        leader = home.count_to(number)
        if number == 1:
            home.stop()

    # and the leader alone, while the others run, and haven't read the file since
    home.stop(leader)
    home.describe({**places(2), leader: places(3)[leader]})
    home.start(leader)
    home.nodes[leader].until(lambda: len(home.nodes[leader].events("found")) == 2)
    home.count_to(3)


@each_interpreter
def test_a_name_that_nobody_answers_for_holds_nothing_up(tmp_path: Path, interpreter: str) -> None:
    # given a name server that tells nothing, and names in place of hosts
    cluster = replace(free_cluster(tmp_path / "cluster.toml", 3), election_ms=ELECTION_MS)
    names = tmp_path / "names"
    names.mkdir()
    hosts = {node: f"desk-{node}.test" for node in NODES}
    for host in hosts.values():
        (names / host).touch()
    told = replace(cluster, nodes={n: replace(cluster.nodes[n], host=hosts[n]) for n in NODES})
    command = launcher.interpreter_command(interpreter)
    nodes = []
    try:
        # when two of three nodes start, they go on
        for node in NODES[:2]:
            folder = tmp_path / str(node)
            folder.mkdir()
            (folder / "raft-node.json").write_text(json.dumps(told.desk_config(node, KEYS)))
            (folder / "raft.flash").write_bytes(b"\xff" * 1024 * told.flash_kb)
            run = [*command, str(faulty_process.RUN), str(folder), "0", *command]
            nodes.append(Process(run, environment={"RAFT_DESK_NAMES": str(names)}))
        for process in nodes:
            process.until(lambda process=process: len(process.events("stat")) > 1)  # type: ignore[misc]

        # and when it tells the two, and never the third, they have a leader
        for node in NODES[:2]:
            (names / hosts[node]).write_text(LOOPBACK)
        with Client(cluster.path, PATIENCE_S) as client:
            client.put("key", b"value")
            assert client.get("key") == b"value"
        assert not any(process.events("crash") for process in nodes)
    finally:
        for process in nodes:
            process.end(signal.SIGKILL)
