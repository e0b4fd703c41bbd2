"""A client board on a cable, beside a node, through raftctl."""

import json

import pytest

from host_tools.config import cluster
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.support.processes.clusters import free_cluster

pytestmark = pytest.mark.slow


def test_up_status_and_doctor_treat_a_client_like_the_other_boards(tmp_path):
    with several(tmp_path, 2, CHIP) as (node, client):
        desk = Desk(tmp_path, [node])
        desk.init()
        desk.up()
        port = free_cluster(tmp_path / "other.toml", 1).nodes[1].port
        with desk.file.open("a") as file:
            file.write(
                f'\n[[client]]\nid = 11\nmac = "{client.mac}"\nboard = "{CHIP}_generic"\n'
                f'client_port = {port}\napp = {{ name = "shared_settings", pin = 4 }}\n'
            )
        desk.boards.append(client)

        rows = desk.up()

        assert [(row["was_up"], row["is_member"]) for row in rows] == [(True, True), (False, False)]
        desk.told("put", "settings/blink_ms", "120")
        client.until_printed("shared_settings blink_ms=120")
        assert json.loads(desk.told("status", "--json"))["clients"]["11"]["leader"] == 1
        assert "shared_settings awake" in desk.told("status")
        examined = json.loads(desk.run("doctor", *desk.ports, "--json").stdout)
        assert [board["runs"] for board in examined["boards"]] == ["leader", "client"]
        assert not [found for found in examined["findings"] if found["severity"] == "error"]
        assert len(node.events("boot")) == 1

        # A new key reaches it over the network, and the old one isn't dropped before that.
        desk.told("key rotate")
        desk.told("deploy", "1", "--port", str(node.port))
        assert "`raftctl deploy 11`" in desk.run("key finish").stderr
        desk.told("deploy", "11", "--port", str(node.port), "--old-key-is-secret")
        desk.told("key finish")

        client.unplug()
        assert "client 11: its board" in desk.run("doctor", "--port", str(node.port)).stdout

        # A board that was a node has the cluster's key.
        text = desk.file.read_text().replace(node.mac, "24:0a:c4:00:00:ff")
        desk.file.write_text(text.replace(client.mac, node.mac))
        assert cluster.load(desk.file).clients[11].mac == node.mac
        refused = desk.run("deploy", "11", "--port", str(node.port))
        assert refused.returncode == 2 and "raftctl erase" in refused.stderr
