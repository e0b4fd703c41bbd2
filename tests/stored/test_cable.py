"""Boards that run a release get today's firmware by cable, and keep their data."""

import ast
import json

import pytest

from host_tools.client import Client
from tests.boards import images
from tests.boards.board import level
from tests.boards.tools import mpremote
from tests.stored.checks import AGE_S, assert_whole
from tests.stored.contents import LAMP, PAUSE_S, VALVE
from tests.stored.formats import has, opens
from tests.stored.images import CHIP, boards_of, seen_in
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow

LIST_FILES = "import os; print([sorted(os.listdir(name)) for name in ('/', 'raft', 'board')])"


def assert_todays_layout(board):
    root, *packages = ast.literal_eval(mpremote(board.port, "exec", LIST_FILES).stdout)
    assert packages == [["__init__.mpy"], ["__init__.mpy", "modules.bin"]]
    assert "raft-node.json" in root and not {"config.json", "versions"} & set(root)


def assert_jobs_go_on(desk, client, release, seen):
    def levels(pin):
        return [level(board.flash.path, pin) for board in desk.boards]

    until(lambda: 1 in levels(LAMP) and 0 in levels(VALVE), client.jobs)
    assert levels(LAMP).count(1) == levels(VALVE).count(0) == 1
    fan, feed, light, water = client.jobs()
    assert (water.runs, water.result, water.cut) == (1, "running", 0)
    assert water.done_s >= seen["jobs"]["water"]["done_s"]
    assert (feed.runs, feed.result) == (1, "done")
    assert feed.last_utc == seen["jobs"]["feed"]["last_utc"]
    assert [(run.number, run.result) for run in client.job_history("feed")] == [(1, "done")]
    assert PAUSE_S - AGE_S < feed.paused_s <= PAUSE_S
    assert light.holder and (fan.paused_s is None and not fan.holder) == has(release, "holds 1")


@opens(
    "file layout 1", "file layout 2", "file layout 3", "file layout 4", "file layout 5",
    is_costly=True,
)  # fmt: skip
def test_boards_come_up_by_cable_with_all_their_data(release, tmp_path):
    """Those of 0.5.0 are three."""
    with boards_of(release, tmp_path) as desk, Client(desk.file, PATIENCE_S) as client:
        seen = seen_in(desk.file.parent)
        command = ["deploy", "--at-once", "--json", *desk.ports]
        if release == "0.2.0":  # Its board keeps Bluetooth's memory, and would get too little room.
            assert "For more room, let `raftctl up` release" in desk.run(*command).stdout
            desk.firmware.write_bytes(images.firmware(CHIP, 0x1000, text=images.BLUETOOTH_TABLES))
            command[:1] = "up", "--firmware", desk.firmware

        rows = json.loads(desk.told(*command))

        assert len(rows) == len(desk.boards)
        assert_whole(client, release, seen)
        assert client.get("settings/water_s") == b"45"
        assert client.members().voters == [row["node"] for row in rows]
        if has(release, "schedule record 1, extended"):
            assert_jobs_go_on(desk, client, release, seen)
        for board in desk.boards:
            assert not any(map(board.events, ("damage", "wiped", "swapped", "foreign", "crash")))
            assert_todays_layout(board)
