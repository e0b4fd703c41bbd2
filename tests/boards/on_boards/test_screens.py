"""What a person has to do stays on a screen of 80 columns, and Ctrl-C ends a command at once."""

import sys

import pytest

from tests.boards import images
from tests.boards.board import PROMPT, SILENT_SKETCH
from tests.boards.screen import on_screen
from tests.boards.several_boards import PASSWORD, Desk
from tests.boards.wired import AUTO_RESET, NO_LINES, RESET_ONLY, WiredBoard, virtual_usb
from tests.support.runner.needs import need_32_bits

pytestmark = pytest.mark.slow

RAFTCTL = sys.executable, "-m", "host_tools.cli"
CHIP = "esp32c3"
HOLD_BOOT = "hold BOOT and press RESET now"


@pytest.fixture
def bus(tmp_path, monkeypatch):
    monkeypatch.setenv("RAFTCTL_WIFI_PASSWORD", PASSWORD)
    with virtual_usb(tmp_path / "usb") as bus:
        yield bus


@pytest.mark.parametrize("command", ["flash", "up"])
def test_the_request_for_boot_outlasts_the_progress_bars(bus, tmp_path, command):
    manual = WiredBoard(bus, CHIP, AUTO_RESET)
    images.install(manual.flash, CHIP, images.STOCK_TABLE)
    with manual, WiredBoard(bus, CHIP, AUTO_RESET) as other:
        manual.until_printed(PROMPT)
        desk = Desk(tmp_path, [manual, other])
        desk.init()
        manual.wiring = NO_LINES

        with on_screen(*RAFTCTL, command, "--firmware", desk.firmware, folder=tmp_path) as screen:
            screen.until(HOLD_BOOT)
            screen.until_redrawn()

            assert HOLD_BOOT in screen.text and "…" not in screen.text
            assert screen.press_ctrl_c() == 1


@pytest.mark.parametrize("prompt", ["is silent", "can't be reset"])
def test_silent_factory_firmware_needs_one_press_of_boot(bus, tmp_path, prompt):
    board = WiredBoard(bus, CHIP, RESET_ONLY)
    board.sketch = SILENT_SKETCH
    images.install(board.flash, CHIP, images.STOCK_TABLE[:3], images.description("at", "1", "v4"))
    desk = Desk(tmp_path, [board])
    init = *RAFTCTL, "init", "--ssid", "home", "--nodes", "1"
    with board, on_screen(*init, folder=tmp_path) as screen:
        screen.until(prompt, HOLD_BOOT)
        board.press_boot_and_reset()
        assert screen.until_exit() == 0
        desk.keep_to_loopback()

        desk.told("up", "--firmware", desk.firmware, "--yes")

        assert board.sessions == 1


def test_up_goes_on_after_ctrl_c_and_the_monitor_says_how_to_quit(bus, tmp_path):
    with WiredBoard(bus, CHIP, AUTO_RESET) as one, WiredBoard(bus, CHIP, NO_LINES) as other:
        other.press_boot_and_reset()
        desk = Desk(tmp_path, [one, other])
        desk.init()
        up = *RAFTCTL, "up", "--firmware", desk.firmware

        for step in "writing the application", "writing files":
            with on_screen(*up, folder=tmp_path) as screen:
                screen.until(step)
                assert screen.press_ctrl_c() == 1
        with on_screen(*up, folder=tmp_path) as screen:
            assert screen.until_exit() == 0, screen.text
            assert one.mac in screen.text and "…" not in screen.text

        with on_screen(*RAFTCTL, "monitor", folder=tmp_path) as screen:
            screen.until("Ctrl-] quits", " leader ", " follower ", "voted for")
            assert "…" not in screen.text
            assert screen.press_ctrl_c() == 0


def test_the_demo_says_how_to_quit_and_ends_by_itself():
    with on_screen(*RAFTCTL, "demo", "--nodes", "3") as screen:
        screen.until("ms, of 3", "q quits")

        assert screen.until_exit() == 0 and "lost: 0" in screen.text


def test_ctrl_c_ends_the_demo_while_it_has_no_majority():
    with on_screen(*RAFTCTL, "demo", "--nodes", "3") as screen:
        screen.until("which leaves 1 of 3")

        assert screen.press_ctrl_c() == 1


def test_ctrl_c_ends_the_demo_of_boards_and_restores_the_cursor():
    need_32_bits()
    with on_screen(sys.executable, "-m", "tests.boards.demo") as screen:
        screen.until("asking the board")

        assert screen.press_ctrl_c() == 130
