"""Boards become a cluster: raftctl, with the real esptool and mpremote, on virtual boards."""

import json
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest

from host_tools.config import boards, keys
from host_tools.config.partitions import APP, RAFT
from host_tools.device.images import partition_table
from tests.boards.board import Board, several
from tests.boards.images import APP_OFFSET
from tests.boards.several_boards import CHIP, PASSWORD, PATIENCE_S, Desk, Monitor
from tests.support.processes.clusters import tells
from tests.support.processes.rolling import Writer

pytestmark = pytest.mark.slow

KIND = boards.load(f"{CHIP}_generic")
FAIL_OVER_S = 10.0  # on a machine that has other things to do; `make bench` measures it


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[Desk]:
    """Three boards that are blank."""
    with several(tmp_path, 3, CHIP, blank=True) as boards:
        yield Desk(tmp_path, boards)


def stays(board: Board) -> bytes:
    """All of a flash but what a node writes while it runs: its log, and who that belongs to."""
    flash = bytearray(board.flash.path.read_bytes())
    for partition in (KIND.partition(RAFT), KIND.partition("nvs")):
        flash[partition.offset : partition.end] = bytes(partition.size)
    return bytes(flash)


def holds_all(board: Board, file: bytes) -> bool:
    """Whether the flash has that firmware with the table of its kind, byte for byte."""
    table = partition_table.encode(KIND.partitions)
    application = file[APP_OFFSET - KIND.firmware_offset :]
    boot = file[: partition_table.OFFSET - KIND.firmware_offset]
    places = [(KIND.firmware_offset, boot), (partition_table.OFFSET, table)]
    places += [(p.offset, application) for p in KIND.partitions if p.type == APP]
    return all(board.flash.read(at, len(data)) == data for at, data in places)


def test_three_blank_boards_become_a_cluster_that_outlives_its_leader(desk: Desk) -> None:
    # given three boards as they come from the shop
    assert "3 esp32c3_generic" in desk.init()
    assert PASSWORD not in desk.file.read_text()

    # when they are brought up
    rows = desk.up()

    # then each has MicroPython, the firmware, and an address
    for row in rows:
        assert row["flashed"] == ["boot loader", "partition table", "application"], row
        assert row["address"] == "127.0.0.1" and "main.py" in row["written"]
    assert all(holds_all(board, desk.firmware.read_bytes()) for board in desk.boards)

    # when they are brought up once more, nothing is written
    desk.told("put", "lamp", "on")
    before = [stays(board) for board in desk.boards]
    assert all(row["was_up"] for row in desk.up())
    assert [stays(board) for board in desk.boards] == before

    # when they get another program, and another key, the cluster goes on
    desk.file.write_text(desk.file.read_text() + '\n[app]\nname = "leader_led"\npin = 4\n')
    assert "\n  raftctl deploy\n" in desk.told("key rotate")
    with Writer(desk.file, timeout_s=5.0) as writer:
        rows = json.loads(desk.told("deploy", *desk.ports, "--json"))
    assert all("apps/leader_led.mpy" in row["written"] for row in rows)
    assert writer.took_s and not writer.errors
    secrets = keys.of(desk.file)
    assert "\n  raftctl deploy\n" in desk.told("key finish")

    with Monitor(desk.boards) as monitor:
        # and exactly one leads
        monitor.until(lambda: len(monitor.statuses()) == 3)
        (leader,) = monitor.leaders()

        # when its power fails
        desk.boards[leader - 1].unplug()
        monitor.until(lambda: monitor.leaders() - {leader})

        # then another one leads before long
        (second,) = monitor.leaders()
        lost, won = monitor.told("gone")[-1], monitor.told("leader")[-1]
        assert (at(won) - at(lost)).total_seconds() < FAIL_OVER_S
        assert desk.told("get", "lamp") == "on\n"

        # and when it is back, and its router has given it another address, the old one follows
        desk.boards[leader - 1].address = "127.0.0.2"
        desk.boards[leader - 1].plug_in()
        monitor.until(lambda: monitor.statuses().get(leader) == ("follower", second))
        assert monitor.leaders() == {second}
        others = {1, 2, 3} - {leader}
        monitor.until(lambda: {move["node"] for move in monitor.told("moved")} == others)
        assert all(
            move["facts"] == {"peer": leader, "ip": "127.0.0.2"} for move in monitor.told("moved")
        )
        assert desk.told("status", "--timeout", str(PATIENCE_S)).count("follower") == 2

    # and nothing of what is secret was told by anybody
    for told in [*desk.said, *(board.text for board in desk.boards), *map(str, monitor.items)]:
        assert PASSWORD not in told and not any(tells(told, key) for key in secrets)


def at(item: dict[str, Any]) -> datetime:
    return datetime.fromisoformat(item["time"])
