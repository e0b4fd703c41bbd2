"""Blank boards become a cluster without any network, by raftctl and the real esptool."""

import json

import pytest

from host_tools.config import secrets_file
from host_tools.virtual.loopback import ADDRESSES
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.support.processes.clusters import free_cluster

pytestmark = pytest.mark.slow


def test_blank_boards_elect_a_leader_by_espnow_alone(tmp_path, monkeypatch):
    port = free_cluster(tmp_path / "port.toml", 1).nodes[1].port
    monkeypatch.setenv("BOARD_ESPNOW", str(port))
    with several(tmp_path, 3, CHIP, blank=True) as boards:
        for board, address in zip(boards, ADDRESSES, strict=False):
            board.address = address  # they all use that port
        desk = Desk(tmp_path, boards)
        desk.init("--link", "espnow", "--channel", "11")
        secrets = tmp_path / secrets_file.FILE
        secrets.write_text(secrets.read_text().partition("[wifi]")[0])

        desk.up()

        boards[0].until(lambda: any(board.events("leader") for board in boards))
        assert not any(board.events("wifi_up") for board in boards)
        told = json.loads(desk.run("doctor", *desk.ports, "--json").stdout)
        assert all(board["link"].endswith("channel 11") for board in told["boards"]), told
        assert any(board["link"].startswith("ESP-NOW to") for board in told["boards"]), told
        assert not [one for one in told["findings"] if "hear each other" in one["what"]]
