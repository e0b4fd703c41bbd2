"""The README's make commands, on blank boards at a virtual USB."""

import re
from contextlib import ExitStack

import pytest

from host_tools import manual
from tests.boards import images
from tests.boards.several_boards import PASSWORD, Desk
from tests.boards.wired import AUTO_RESET, WiredBoard, virtual_usb
from tests.host_tools.installation.manual_path import commands, running, without_warning
from tests.host_tools.installation.ways import run
from tests.support.make import KEPT_OUT, make_in
from tests.support.waiting import until


@pytest.fixture
def desk(tmp_path, monkeypatch):
    for name in KEPT_OUT:
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("RAFTCTL_WIFI_PASSWORD", PASSWORD)
    with virtual_usb(tmp_path / "usb") as bus, ExitStack() as stack:
        boards = [stack.enter_context(WiredBoard(bus, "esp32", AUTO_RESET)) for _ in range(3)]
        for board in boards:
            board.until_printed("invalid header")
        desk = Desk(tmp_path, boards)
        desk.firmware.write_bytes(images.firmware("esp32", 0x1000, text=images.BLUETOOTH_TABLES))
        yield desk


def test_the_readme_leads_from_blank_flash_to_an_election_in_the_monitor(desk, tmp_path):
    command = make_in(tmp_path)

    def make(*words, status=0):
        said = run(*command, *words, cwd=tmp_path, status=status, with_stderr=True)
        assert "raftctl" not in said.replace("make raftctl", "")
        return said

    readme = manual.text("readme")
    section = readme[readme.index("**Flash boards**") : readme.index("**Test the core")]
    init, firmware, up, status = (line.removeprefix("make ") for line in commands(section))
    monitor = re.search(r"elections over serial\W+with `make (\w+)`", section)[1]

    said = without_warning(make(init, "ARGS=--ssid home"))
    assert f"  make {firmware} " in said and f"  make {up}\n" in said
    desk.keep_to_loopback()
    # A test downloads no MicroPython, so it passes an image.
    assert make("flash", "FIRMWARE=firmware.bin").count("written and verified") == 3
    said = without_warning(make(up, "FIRMWARE=firmware.bin"))
    assert said.count("files written") == 3 and "MicroPython flashed" not in said
    sessions = [board.sessions for board in desk.boards]
    assert make("flash", "FIRMWARE=firmware.bin").count("all is there already") == 3
    assert [board.sessions for board in desk.boards] == sessions
    until(lambda: make(status, "--ignore-errors").startswith("Healthy."))

    with running([*command, monitor], tmp_path) as until_shown:
        for node in 1, 2, 3:  # all ports are open
            until_shown(rf" n{node} .* stat ")
        leader, term = map(int, until_shown(r" n(\d) .* role=leader .*term=(\d+)").groups())
        desk.boards[leader - 1].unplug()
        until_shown(rf" n[^{leader}] .* candidate ")
        assert int(until_shown(rf" n[^{leader}] .* leader .*term=(\d+)")[1]) > term
