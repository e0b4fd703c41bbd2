"""Clients that keep running while their cluster is restored or recovered, and reuses indexes."""

from functools import partial

import pytest

from host_tools.client import Client, Gone, Unknown
from tests.support.clients.backups import raftctl
from tests.support.processes.versions import cluster_of, next_change
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster(tmp_path):
    return partial(cluster_of, folder=tmp_path)


def start_only_node(nodes):
    """Returns the length of its log after its announcement; the first session comes next."""
    nodes.run(1)
    until(lambda: nodes.field(1, "state")[0])
    return nodes.field(1, "last")


def put_acknowledged(client, key, value):
    """A write that was resent across the change of epoch may end as Unknown, but only one."""
    try:
        client.put(key, value)
    except Unknown:
        client.put(key, value)


def test_a_write_that_is_acknowledged_after_a_restore_has_its_effect(cluster, tmp_path):
    export = tmp_path / "keys.json"
    with cluster(1) as nodes, Client(nodes.cluster.path, PATIENCE_S) as other:
        # given a session whose next command is its third
        start_only_node(nodes)
        nodes.client.put("lamp", "on")
        nodes.client.put("pump", "on")
        other.put("mode", "auto")
        raftctl(nodes.cluster.path, "export", "--output", export)

        # when the import opens a session at the same index, and sends three commands
        nodes.wipe()
        start_only_node(nodes)
        raftctl(nodes.cluster.path, "import", export)

        put_acknowledged(nodes.client, "pump", "off")
        put_acknowledged(other, "mode", "manual")

        values = [other.get(key) for key in ("lamp", "pump", "mode")]
        assert values == [b"on", b"off", b"manual"]


@pytest.mark.parametrize("writes", [0, 40], ids=["shorter log", "longer log"])
def test_a_watch_raises_gone_after_a_wipe_and_goes_on(cluster, writes):
    with cluster(1) as nodes, Client(nodes.cluster.path, PATIENCE_S) as client:
        start_only_node(nodes)
        for _ in range(20):
            nodes.client.add("visits")
        with nodes.client.watch("lamp") as watch:
            nodes.client.put("lamp", "before")
            assert next_change(watch).value == b"before"

            nodes.wipe()
            start_only_node(nodes)
            client.watch().close()  # from now on the node keeps its changes
            client.put("lamp", "missed")
            for _ in range(writes):
                client.add("visits")
            assert (nodes.field(1, "last") > watch.after) == bool(writes)

            with pytest.raises(Gone):
                next_change(watch)
            client.put("lamp", "after")
            assert next_change(watch).value == b"after"


def test_a_watch_raises_gone_after_recover_has_lost_a_change_that_it_saw(cluster):
    with cluster(3) as nodes, Client(nodes.cluster.path, PATIENCE_S) as client:
        # given a change that node 3 lacks
        nodes.run(1, 2, 3)
        nodes.client.put("lamp", "kept")
        nodes.catch_up(1, 2, 3)
        nodes.kill(3)
        for _ in range(20):
            nodes.client.add("visits")
        with nodes.client.watch("lamp") as watch:
            nodes.client.put("lamp", "lost")
            assert next_change(watch).value == b"lost"

            # when that node alone goes on, until its log is longer than the lost one
            nodes.kill(1)
            nodes.kill(2)
            nodes.run(3)
            client.recover(3, [3])
            assert client.get("lamp") == b"kept"
            client.watch().close()  # from now on the node keeps its changes
            while nodes.field(3, "applied") <= watch.after:
                client.add("visits")

            with pytest.raises(Gone):
                next_change(watch)
            put_acknowledged(nodes.client, "lamp", "after")
            assert next_change(watch).value == b"after"
