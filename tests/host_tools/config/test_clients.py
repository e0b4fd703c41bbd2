"""[[client]] and the app of each board in cluster.toml."""

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import cluster
from host_tools.config.cluster import ClusterFileError
from tests.boards import deployed
from tests.boards.clients import section

APP = '\n[app]\nname = "leader_led"\npin = 4\n'
VOTES = """
from raft import Node
node = Node.from_config()
class Votes:
    max_bytes = 32
    is_valid = room_for = apply = query = reset = restore = lambda *arguments: b""
    snapshot = lambda self: iter(())
votes = node.machine("votes", Votes())
node.run()
"""


def load(folder, more, nodes=3, link="wifi"):
    described = deployed.cluster(folder, nodes, {}, link)
    described.path.write_text(described.to_toml() + more)
    return cluster.load(described.path)


@pytest.mark.parametrize(
    ("own", "app"),
    [
        ("", {"name": "leader_led", "pin": 4}),
        ('app = "lock"', {"name": "lock", "pin": 4}),
        ("app.pin = 5", {"name": "leader_led", "pin": 5}),
        ('[node.app]\nname = "lock"\nttl_s = 3', {"name": "lock", "pin": 4, "ttl_s": 3}),
        ("app = false", {}),
    ],
)
def test_a_board_s_own_app_overrides_that_of_all(tmp_path, own, app):
    described = load(tmp_path, own + APP)

    assert described.app_of(described.nodes[3]) == app
    assert described.app_of(described.nodes[2]) == {"name": "leader_led", "pin": 4}


def test_clients_change_nothing_on_the_nodes(tmp_path):
    before = load(tmp_path, "").config(1, ["00"])

    assert load(tmp_path, section(11, '"lock"')).config(1, ["00"]) == before


def many(count, **keys):
    return "".join(section(10 + number, "false", **keys) for number in range(count))


def test_the_stated_numbers_of_clients_are_taken(tmp_path):
    assert len(load(tmp_path, many(8)).clients) == 8
    assert len(load(tmp_path, many(12), nodes=5).clients) == 12
    assert len(load(tmp_path, many(32, sleeps="true")).clients) == 32


@pytest.mark.parametrize(
    ("more", "problem"),
    [
        (many(9), "3 nodes serve the watches of 8: add nodes, or let clients sleep"),
        (many(33, sleeps="true"), "more than 32 times"),
        (section(2, "false"), "id is 2 like that of node 2"),
        (section(11, "false").replace(":0b", ":01"), "which is node 1's too"),
        (section(11, "false", role='"admin"'), 'must be "read" or "write"'),
        (section(11, '"nothing"'), "app is nothing: choose one of"),
        (section(11, "{ pin = 4 }"), "name is missing"),
        (section(11, "7"), "app is 7, and must be a name"),
        ("[[client]]\nid = 11", "mac is missing"),
    ],
)
def test_what_cannot_work_is_refused(tmp_path, more, problem):
    with pytest.raises(ClusterFileError, match=problem):
        load(tmp_path, more)


def test_clients_need_a_network(tmp_path):
    with pytest.raises(ClusterFileError, match="needs the network"):
        load(tmp_path, many(1), link="espnow")


@pytest.mark.slow
@pytest.mark.usefixtures("unlinked")
@pytest.mark.parametrize("options", [[], ["--check"]])
def test_deploy_refuses_a_state_machine_that_one_node_lacks(tmp_path, options):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "voting.py").write_text(VOTES)
    described = load(tmp_path, 'app = "voting"')

    done = CliRunner().invoke(main, ["deploy", "--cluster", str(described.path), *options])

    assert done.exit_code == 2
    assert "node 3 has the state machine 'votes', and that of node 1 doesn't" in done.stderr


def test_the_file_beside_a_credential_needs_no_app(tmp_path):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "own.py").touch()
    described = load(tmp_path, 'app = "own"\n[app]\nname = "own"' + section(11, '"own"'))

    options = ["--role", "read", "--cluster", str(described.path)]
    CliRunner().invoke(main, ["credential", "panel", *options])

    assert len(cluster.load(tmp_path / "credentials" / "panel" / "cluster.toml").nodes) == 3
