"""The file of local nodes becomes one for boards."""

import pytest

from host_tools.config import cluster, to_boards
from host_tools.config.cluster import AUTO, Cluster, ClusterFileError, Member

OWN = """
# The lamp in the shed
[app]
name = "leader_led"  # for now
pin = 4

[clock]
timezone = "Europe/Berlin"

[[client]]
id = 4
mac = "24:0a:c4:00:00:15"
board = "esp32_generic"
"""


@pytest.fixture
def file(tmp_path):
    file = tmp_path / "cluster.toml"
    file.write_text(cluster.on_desk(file, 3).to_toml() + OWN)
    return file


def move(file, count, **keys):
    nodes = {
        id: Member(id, AUTO, 7100, 7200, f"24:0a:c4:00:00:0{id}", "esp32_generic")
        for id in to_boards.ids_for([None] * count, cluster.load(file))
    }
    boards = Cluster(file, "other", nodes, 100, (400, 800))
    to_boards.save(file, to_boards.converted(cluster.load(file), boards, {"cluster": keys}))
    return cluster.load(file)


@pytest.mark.parametrize("ids", [[1], [1, 2, 3], [1, 2, 3, 5, 6]])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_settings_and_comments_stay(file, ids, newline):
    text = file.read_text().replace("id = 1\n", "id = 1  # at the door\npriority = 9\n")
    file.write_text(text.replace("[150, 300]", "[900, 1800]  # slow Wi-Fi"), newline=newline)

    moved = move(file, len(ids), link="both")

    assert [*moved.nodes] == moved.founders == ids
    assert all(node.mac and node.host == AUTO for node in moved.nodes.values())
    assert (moved.heartbeat_ms, moved.election_ms) == (100, (900, 1800))
    assert (moved.name, moved.link, moved.nodes[1].priority) == ("demo", "both", 9)
    for kept in (OWN, "# at the door", "# slow Wi-Fi", "voters remain.\n[dead]"):
        assert kept in file.read_text()
    assert not to_boards.is_local(moved)


@pytest.mark.parametrize(
    "nodes",
    [
        'node = [{id = 7, host = "localhost", port = 1, client_port = 2, app = {name = "lock"}}]',
        '[[node]]\nid = 7\nhost = "localhost"\nport = 1\nclient_port = 2\n[node.app]\nname="lock"',
    ],
)
def test_other_spellings_of_tables(file, nodes):
    file.write_text('cluster = {name = "shed"}\n' + nodes)

    moved = move(file, 3)

    assert [*moved.nodes] == [7, 1, 2]
    assert moved.nodes[7].app == {"name": "lock"} and moved.nodes[7].mac


@pytest.mark.parametrize(
    "former, ids",
    [([3, None, 1], [3, 2, 1]), ([None, 7, 1], [2, 7, 1]), ([2, 2, 4, None], [2, 1, 3, 5])],
)
def test_a_node_keeps_its_id_unless_another_board_has_it(file, former, ids):
    assert to_boards.ids_for(former, cluster.load(file)) == ids


def test_no_file_is_lost(file):
    before = file.read_text()
    file.with_name("cluster-desk.toml").write_text("mine")
    with pytest.raises(ClusterFileError, match="needs the network"):
        move(file, 3, link="espnow")
    assert file.read_text() == before

    move(file, 3)

    assert file.with_name("cluster-desk.toml").read_text() == "mine"
    assert file.with_name("cluster-desk2.toml").read_text() == before
