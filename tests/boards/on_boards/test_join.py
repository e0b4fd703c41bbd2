"""A board is added to a cluster that runs, as a person would do it, and takes its turns."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from host_tools.client import Client
from host_tools.config import boards
from host_tools.config.cluster import AUTO, load, on_free_ports
from host_tools.config.edit import add_node
from host_tools.config.secrets_file import Wifi
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.support.processes.clusters import write

pytestmark = pytest.mark.slow

KIND = boards.load(f"{CHIP}_generic")
PATIENCE_S = 60.0


@pytest.fixture
def desk(tmp_path: Path):  # type: ignore[no-untyped-def]
    with several(tmp_path, 2, CHIP) as made:
        yield Desk(tmp_path, made)


def test_a_board_waits_until_it_is_added_and_then_takes_over_in_its_turn(desk: Desk) -> None:
    # given a cluster of one board
    described = on_free_ports(desk.file, 2)
    founder, newcomer = (
        replace(member, host=AUTO, mac=board.mac, board=KIND.name)
        for member, board in zip(described.nodes.values(), desk.boards, strict=True)
    )
    write(replace(described, nodes={1: founder}), Wifi("home", ""))
    desk.told("deploy", *desk.ports)
    desk.told("put", "lamp", "on")

    # when another one is written into the file by hand
    add_node(desk.file, newcomer)
    first, second = json.loads(desk.told("deploy", *desk.ports, "--json"))

    # then it waits
    assert first["is_member"] and not second["is_member"]
    assert load(desk.file).founders == [1]
    with Client(desk.file, PATIENCE_S) as client:
        status = client.statuses()[2]
        assert (status["term"], status["leader"], status["role"]) == (0, 0, "learner")
        assert list(client.members().nodes) == [1]

        # and votes once it was added
        assert desk.told("add", "2", "--wait") == "Node 2 has caught up, and votes.\n"
        assert client.members().voters == [1, 2]
        assert load(desk.file).founders == []

    # and when it leads, it hands over before it is restarted
    assert desk.told("transfer", "2") == "Node 2 leads.\n"
    said = desk.told("deploy", *desk.ports, "2", "--force")
    assert said.count("node 2: handing over to another leader") == 1
    # Either may lead now: one of two nodes has no majority while the other restarts.
    last_life = desk.boards[1].text.rpartition(" start ")[0]
    assert " follower " in last_life.rpartition(" leader last=")[2]
    with Client(desk.file, PATIENCE_S) as client:
        assert client.get("lamp") == b"on"
