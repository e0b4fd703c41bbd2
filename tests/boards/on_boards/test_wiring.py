"""Flashing boards that leave the USB, have no auto-reset, or were put into their loader by hand."""

import json
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from host_tools.config.boards import FIRMWARE_OFFSETS
from host_tools.device import ports
from host_tools.device.flashing import BAUD
from tests.boards import images
from tests.boards.board import PROMPT, Board
from tests.boards.images import APP_OFFSET, STOCK_TABLE, firmware
from tests.boards.rom import FLASH_DEFL_DATA
from tests.boards.several_boards import PATIENCE_S, PROJECT, Desk
from tests.boards.tools import esptool
from tests.boards.wired import (
    AUTO_RESET,
    DIRECT,
    NATIVE,
    NO_LINES,
    PATIENT,
    TINY_USB,
    Bus,
    WiredBoard,
    virtual_usb,
)
from tests.support.processes import terminals

pytestmark = pytest.mark.slow

RAFTCTL = [sys.executable, "-m", "host_tools.cli"]
S3, C3 = "esp32s3", "esp32c3"


@pytest.fixture
def bus(tmp_path: Path) -> Iterator[Bus]:
    with virtual_usb(tmp_path / "usb") as bus:
        yield bus


def image_for(board: Board) -> Path:
    file = board.flash.path.with_name(f"{board.chip}.bin")
    file.write_bytes(firmware(board.chip, FIRMWARE_OFFSETS[board.chip]))
    return file


def holds(board: Board, file: Path) -> bool:
    application = file.read_bytes()[APP_OFFSET - FIRMWARE_OFFSETS[board.chip] :]
    return board.flash.read(APP_OFFSET, len(application)) == application


def said(*words: str | Path) -> str:
    command = [*RAFTCTL, *words]
    done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def bring_up(desk: Desk) -> None:
    """`up` finds the ports itself, tells the present ones, and the cluster gets a leader."""
    rows = json.loads(desk.told("up", "--firmware", desk.firmware, "--json"))
    assert {row["mac"]: row["port"] for row in rows} == {b.mac: str(b.port) for b in desk.boards}
    assert all(holds(board, desk.firmware) for board in desk.boards)
    desk.boards[0].until(lambda: any(board.events("leader") for board in desk.boards))


def test_boards_that_leave_the_bus_go_from_blank_to_a_leader(bus: Bus, tmp_path: Path) -> None:
    with WiredBoard(bus, S3, NATIVE) as one, WiredBoard(bus, S3, NATIVE) as other:
        desk = Desk(tmp_path, [one, other])
        desk.init()

        bring_up(desk)

        assert one.product == other.product == TINY_USB


def test_a_deploy_follows_a_board_that_leaves_the_bus_to_get_its_heap_back(bus, tmp_path):
    with WiredBoard(bus, S3, NATIVE) as board:
        desk = Desk(tmp_path, [board])
        desk.init()
        bring_up(desk)
        port = board.port
        desk.file.write_text(desk.file.read_text().replace("[cluster]", "[cluster]\nroom_kb = 7"))

        (row,) = json.loads(desk.told("deploy", "--json"))

        assert board.events("heal")[-1].facts["cause"] == "soft_reset"
        assert row["port"] == str(board.port) != str(port) and row["heap_free"]


def test_boards_without_auto_reset_go_from_blank_to_a_leader(bus: Bus, tmp_path: Path) -> None:
    """Each had BOOT and RESET pressed once; on native USB, only the watchdog undoes that."""
    with WiredBoard(bus, C3, NO_LINES) as one, WiredBoard(bus, C3, NATIVE) as other:
        one.press_boot_and_reset()
        other.press_boot_and_reset()
        desk = Desk(tmp_path, [one, other])
        desk.init()

        bring_up(desk)

        assert one.sessions == 1


def test_micropython_that_leaves_the_bus_during_the_sync_is_replaced(
    bus: Bus, tmp_path: Path
) -> None:
    board = WiredBoard(bus, S3, NATIVE)
    images.install(board.flash, S3, STOCK_TABLE)
    with board:
        board.until_printed(PROMPT)
        desk = Desk(tmp_path, [board])
        desk.init()

        bring_up(desk)

        assert board.sessions == 3  # `init` and `up` identify it, and one session flashes it.


@pytest.mark.parametrize(("chip", "wiring"), [("esp32", AUTO_RESET), (C3, NATIVE)])
def test_a_board_that_its_port_resets_is_flashed_in_one_session(
    bus: Bus, chip: str, wiring: str
) -> None:
    with WiredBoard(bus, chip, wiring) as board:
        assert "RESET" not in said("flash", "--firmware", image_for(board), "--wipe")

        board.until_printed(PROMPT)
        assert board.sessions == 1


def test_an_esp32_that_was_put_into_its_loader_by_hand_is_reset_by_its_port(bus: Bus) -> None:
    with WiredBoard(bus, "esp32", AUTO_RESET) as board:
        board.press_boot_and_reset()

        said("flash", "--firmware", image_for(board))

        board.until_printed(PROMPT)


def test_an_adapter_that_cannot_keep_the_fast_rate_gets_the_slow_one(bus):
    (bus.folder / "esptool.cfg").write_text(PATIENT.replace("timeout = 20", "timeout = 3"))
    with WiredBoard(bus, "esp32", AUTO_RESET) as board:
        board.max_baud = ports.BAUD
        file = image_for(board)

        said("flash", "--firmware", file)

        assert holds(board, file)


@pytest.mark.parametrize("fault", ["", "start", "write"])
def test_the_stub_writes_and_the_rom_only_where_that_fails(bus: Bus, fault: str) -> None:
    with WiredBoard(bus, "esp32", AUTO_RESET) as board:
        board.loader.stub_fault = fault
        file = image_for(board)

        said("flash", "--firmware", file)

        by_stub = board.loader.by_stub.count(FLASH_DEFL_DATA)
        assert holds(board, file)
        assert (by_stub == board.loader.ops.count(FLASH_DEFL_DATA)) == (not fault)
        board.until(lambda: not board.is_waiting)


@pytest.mark.parametrize("count", [1, 2])
def test_sigterm_leaves_no_board_in_its_loader(bus: Bus, count: int) -> None:
    def slowly(write):
        return lambda *block: (time.sleep(2), write(*block))[1]

    with ExitStack() as stack:
        found = [stack.enter_context(WiredBoard(bus, C3, AUTO_RESET)) for _ in range(count)]
        for board in found:
            handlers = board.loader._handlers
            handlers[FLASH_DEFL_DATA] = slowly(handlers[FLASH_DEFL_DATA])
        names = [f"--port={board.port}" for board in found]
        command = [*RAFTCTL, "flash", *names, "--firmware", image_for(found[0])]
        process = stack.enter_context(subprocess.Popen(command, cwd=PROJECT))
        for board in found:
            board.until(lambda board=board: FLASH_DEFL_DATA in board.loader.ops)

        process.terminate()

        assert process.wait(PATIENCE_S) == 128 + signal.SIGTERM
        for board in found:
            board.until(lambda board=board: not board.is_waiting)


def test_a_loader_is_found_at_the_rate_at_which_another_run_has_left_it(bus: Bus) -> None:
    with WiredBoard(bus, "esp32", NO_LINES) as board:
        board.press_boot_and_reset()
        assert esptool(board.port, "--baud", str(BAUD), "read-mac").returncode == 0
        assert board.loader.baud == pytest.approx(BAUD, rel=0.01)
        file = image_for(board)

        assert "press its RESET button" in said("flash", "--firmware", file)

        assert holds(board, file) and board.is_waiting
        assert board.loader.baud == pytest.approx(ports.BAUD, rel=0.01)


def test_an_erased_board_stays_in_the_loader_that_it_was_put_into(bus: Bus) -> None:
    board = WiredBoard(bus, C3, NO_LINES)
    images.install(board.flash, C3, STOCK_TABLE)
    with board:
        board.press_boot_and_reset()

        said("erase", "--yes")

        assert set(board.flash.path.read_bytes()) == {0xFF}
        assert board.is_waiting and board.sessions == 1


def test_a_person_is_asked_to_press_what_the_port_can_not(
    bus: Bus, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(terminals, "PATIENCE_S", PATIENCE_S)  # for a whole deployment
    board = WiredBoard(bus, "esp32", NO_LINES)
    images.install(board.flash, "esp32", STOCK_TABLE)
    with board:
        board.until_printed(PROMPT)
        desk = Desk(tmp_path, [board])
        desk.init()
        command = [*RAFTCTL, "up", "--cluster", str(desk.file), "--firmware", str(desk.firmware)]

        with terminals.on_terminal(command) as (shown, process):
            shown.until("hold BOOT and press RESET now")
            board.press_boot_and_reset()
            shown.until("press RESET if")
            board.press_reset()
            shown.until("MicroPython flashed")
            assert process.wait(PATIENCE_S) == 0

        board.until(lambda: board.events("leader"))


def test_a_board_whose_rts_is_wired_to_en_goes_from_blank_to_a_leader(bus, tmp_path):
    with WiredBoard(bus, C3, DIRECT) as board:
        desk = Desk(tmp_path, [board])
        desk.init()

        bring_up(desk)

        (probed,) = json.loads(desk.run("doctor", "--json").stdout)["boards"]
        assert probed["runs"] == "leader"


def test_a_board_whose_program_hides_its_usb_stays_in_its_loader_until_it_is_flashed(bus, tmp_path):
    board = WiredBoard(bus, S3, NATIVE)
    board.hides_usb = True
    images.install(board.flash, S3, STOCK_TABLE)
    with board:
        board.press_boot_and_reset()
        desk = Desk(tmp_path, [board])
        desk.init()
        assert "--yes" in desk.run("up", "--firmware", desk.firmware).stderr
        assert board.is_waiting
        board.hides_usb = False  # Flashing erases its boot.py.

        desk.told("up", "--firmware", desk.firmware, "--yes")

        assert board.sessions == 1


def test_a_node_that_waits_in_its_loader_is_not_taken_for_another_program(bus, tmp_path):
    with WiredBoard(bus, C3, AUTO_RESET) as board:
        desk = Desk(tmp_path, [board])
        desk.init()
        desk.up()
        board.press_boot_and_reset()

        (row,) = desk.up()

        assert not row["flashed"] and not row["written"]
