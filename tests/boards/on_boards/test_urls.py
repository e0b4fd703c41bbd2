"""Boards at URLs, which other programs offer by TCP."""

import re
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from host_tools.cli import main
from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE
from host_tools.config.cluster import LOOPBACK
from host_tools.config.free_ports import free_port
from tests.boards.board import PROMPT, Board, flashed
from tests.boards.bridge import bridged
from tests.boards.images import APP_OFFSET, firmware
from tests.boards.one_board import CHIP, KIND, PORT
from tests.boards.rom import CHANGE_BAUDRATE
from tests.support.processes.terminals import PATIENCE_S, on_terminal

pytestmark = pytest.mark.slow

SCHEMES = ["socket", "rfc2217"]


def run(command: str, url: str, *arguments: str | Path) -> Result:
    return CliRunner().invoke(main, [command, "--port", url, *map(str, arguments)])


@pytest.mark.parametrize("scheme", ["", *SCHEMES])
def test_a_repl_ends_in_one_line_when_its_board_goes_away(tmp_path: Path, scheme: str) -> None:
    with flashed(tmp_path / PORT, CHIP) as board, ExitStack() as stack:
        board.until_printed(PROMPT)
        port = stack.enter_context(bridged(board.port, scheme)) if scheme else str(board.port)
        with on_terminal([sys.executable, "-m", "host_tools.cli", "repl", port]) as (
            shown,
            process,
        ):
            shown.until("Connected to MicroPython")
            shown.until_keys_are_taken_singly()
            shown.type(b"print(6 * 7)\r")
            shown.until("42\r\n", ">>> ")

            board.unplug()

            assert process.wait(PATIENCE_S) == NOT_POSSIBLE
            shown.until("has gone away")
    assert re.search(r"\nError: .+ has gone away: .+\r\n$", shown.text)


def test_a_raw_bridge_is_flashed_at_the_only_rate_that_it_has(tmp_path: Path) -> None:
    file = tmp_path / "firmware.bin"
    file.write_bytes(firmware(CHIP, KIND.firmware_offset))
    with (
        Board(tmp_path / PORT, CHIP, holds_boot=True) as board,
        bridged(board.port, "socket") as url,
    ):
        result = run("flash", url, "--firmware", file)

    assert result.exit_code == 0, result.output
    application = file.read_bytes()[APP_OFFSET - KIND.firmware_offset :]
    assert board.flash.read(APP_OFFSET, len(application)) == application
    assert CHANGE_BAUDRATE not in board.loader.ops


@pytest.mark.parametrize("scheme", SCHEMES)
def test_where_nobody_answers_that_is_said(tmp_path: Path, scheme: str) -> None:
    url = f"{scheme}://{LOOPBACK}:{free_port()}"
    file = tmp_path / "firmware.bin"
    file.write_bytes(firmware(CHIP, KIND.firmware_offset))

    results = {
        NEGATIVE: [run("boards", url), run("doctor", url)],
        NOT_POSSIBLE: [
            run("flash", url, "--firmware", file),
            run("erase", url, "--yes"),
            CliRunner().invoke(main, ["repl", url]),
        ],
    }

    for code, said in results.items():
        for result in said:
            assert result.exit_code == code, result.output
            assert re.search(rf"{url}:? doesn't answer.*: is that program or", result.output)
