"""Commands find their boards, and leave the other devices on USB alone."""

import re
import sys
from contextlib import ExitStack

import pytest
import serial

from host_tools.config.free_ports import free_port
from tests.boards import images
from tests.boards.board import PROMPT, SILENT_SKETCH
from tests.boards.screen import on_screen
from tests.boards.several_boards import Desk
from tests.boards.wired import AUTO_RESET, WiredBoard, virtual_usb
from tests.host_tools.installation.ways import run

pytestmark = pytest.mark.slow

RAFTCTL = sys.executable, "-m", "host_tools.cli"
CHIP = "esp32c3"
WARNING = "will be interrupted"


@pytest.fixture
def plug_in(tmp_path):
    with virtual_usb(tmp_path / "usb") as bus, ExitStack() as stack:

        def plug_in(is_blank=True):
            board = WiredBoard(bus, CHIP, AUTO_RESET)
            if not is_blank:
                images.install(board.flash, CHIP, images.STOCK_TABLE)
            stack.enter_context(board).until_printed("invalid header" if is_blank else PROMPT)
            return board

        yield plug_in


def test_no_other_port_is_opened_while_the_boards_are_where_they_were(plug_in, tmp_path):
    desk, bystander = Desk(tmp_path, [plug_in()]), plug_in(is_blank=False)
    desk.init()
    image = "--firmware", desk.firmware

    for words in ("flash", *image), ("up", "1", *image), ("deploy",), ("boards", "1"):
        run(*RAFTCTL, *words, cwd=tmp_path)
    assert "leader" in desk.run("doctor").stdout
    with on_screen(*RAFTCTL, "monitor", folder=tmp_path) as screen:
        screen.until(" leader ")
    run(*RAFTCTL, "erase", "1", "--yes", cwd=tmp_path)
    assert desk.run("status", "--timeout", "1").returncode == 3

    assert bystander.line_changes == 0


def test_other_ports_are_reset_only_for_a_missing_board_and_after_a_warning(plug_in, tmp_path):
    board, bystander = plug_in(), plug_in(is_blank=False)
    desk = Desk(tmp_path, [board])
    desk.init()
    (record,) = tmp_path.glob("symbols/usb-*")
    record.write_bytes(b"\xff another socket")

    desk.told("up", "--firmware", desk.firmware)
    entry = (tmp_path / "usb/1.json").rename(tmp_path / "on a charger")
    try:
        assert "network" in desk.told("deploy")
        assert "leader" in desk.run("doctor").stdout
    finally:
        entry.rename(tmp_path / "usb/1.json")
    assert "raw REPL" not in bystander.text and not bystander.sessions

    board.unplug()
    desk.run("doctor")
    assert not bystander.sessions
    with on_screen(*RAFTCTL, "up", folder=tmp_path) as screen:
        screen.until(WARNING)
        assert screen.until_exit() == 2 and bystander.sessions == 1


@pytest.mark.parametrize("has_taken_the_socket", [False, True])
def test_a_silent_device_hides_no_board_and_is_spared(plug_in, tmp_path, has_taken_the_socket):
    desk = Desk(tmp_path, [plug_in()])
    desk.init()
    desk.up()
    stick = WiredBoard(desk.boards[0]._bus, CHIP, AUTO_RESET)
    stick.sketch = SILENT_SKETCH
    images.install(stick.flash, CHIP, images.STOCK_TABLE[:3], images.description("at", "1", "v4"))
    (record,) = tmp_path.glob("symbols/usb-*")
    entry = (tmp_path / "usb/1.json").rename(tmp_path / "on a charger")
    with stick:
        if has_taken_the_socket:
            record.write_text(record.read_text().replace("1-1", "1-2"))
        else:
            record.unlink()
        try:
            with on_screen(*RAFTCTL, "monitor", folder=tmp_path) as screen:
                screen.until("leader: 1")
            assert "leader" in desk.run("doctor").stdout
        finally:
            entry.rename(tmp_path / "usb/1.json")
        if not has_taken_the_socket:
            desk.boards[0].unplug()
            assert "Left alone" in desk.run("doctor").stderr

        assert not stick.sessions


def test_a_port_that_another_program_has_open_without_a_lock_is_left_alone(plug_in, tmp_path):
    board, bystander = plug_in(), plug_in(is_blank=False)
    with serial.Serial(str(bystander.port)):
        said = run(*RAFTCTL, "boards", cwd=tmp_path)
        run(*RAFTCTL, "erase", bystander.port, "--yes", cwd=tmp_path, status=2)
        with on_screen(*RAFTCTL, "monitor", folder=tmp_path) as screen:
            screen.until("invalid header")

    assert board.mac in said and "in use by another program" in said
    assert bystander.line_changes == 0


def test_a_dead_board_is_replaced_by_the_manual_beside_another_device(plug_in, tmp_path):
    desk, bystander = Desk(tmp_path, [plug_in() for _ in range(3)]), plug_in(is_blank=False)
    desk.init()
    desk.up()
    desk.boards[2].unplug()
    desk.told("put", "a", "1", "--timeout", "60")

    desk.told("export", "--output", tmp_path / "keys.json")
    desk.told("remove", "3")
    new = plug_in()
    desk.told("add", "4", "--port", str(free_port()), "--client-port", str(free_port()))
    desk.told("up", "4", "--firmware", desk.firmware)

    new.until(lambda: "Healthy. The cluster survives 1" in desk.run("status").stdout)
    assert "raw REPL" not in bystander.text and not bystander.sessions


def test_the_advice_of_init_works_for_the_same_boards_in_a_new_folder(plug_in, tmp_path):
    old = Desk(tmp_path, [plug_in() for _ in range(3)])
    assert "--at-once" not in old.init()
    old.up()
    old.told("put", "a", "1", "--timeout", "60")
    (tmp_path / "new").mkdir()
    new = Desk(tmp_path / "new", old.boards)

    (advice,) = re.findall(r"(?m)^  raftctl (up.*)", new.told("init", "--ssid", "home"))
    new.file.write_text(old.file.read_text())  # Outside tests, both have the same UDP ports.
    new.told(advice, "--firmware", new.firmware)

    assert new.told("get", "a", "--timeout", "60").strip() == "1"
