"""Programs that won't be interrupted are told from a board without MicroPython, and stopped."""

import json
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.cli.options import NEGATIVE
from host_tools.device import detect
from host_tools.device.detect import OTHER, Resetter
from host_tools.device.repl import Repl
from tests.boards.board import PROMPT, Board, flashed
from tests.boards.images import STOCK_TABLE
from tests.boards.tools import hasty, mpremote

pytestmark = pytest.mark.slow

CHIP = "esp32c3"
RUNS = "reads its sensor"
CATCHES = f"""
import time
while True:
    try:
        print("{RUNS}")
        time.sleep(0.05)
    except:
        pass
"""
# Ctrl-C is a character like others
TAKES_IT_AS_DATA = f"""
import micropython
micropython.kbd_intr(-1)
{CATCHES}
"""
FLOODS = f"""
import time
while True:
    print("{RUNS}", "0123456789" * 100)
    time.sleep(0.001)
"""


@pytest.fixture
def board(tmp_path: Path) -> Iterator[Board]:
    with flashed(tmp_path / "ttyUSB0", CHIP, partitions=STOCK_TABLE) as board:
        board.until_printed(PROMPT)
        yield board


def install(board: Board, program: str) -> None:
    """It runs that."""
    file = board.port.with_name("main.py")
    file.write_text(program)
    mpremote(board.port, "fs", "cp", str(file), ":main.py")
    board.press_reset()
    board.until_printed(RUNS, 3)


@pytest.mark.parametrize(
    "program", [CATCHES, TAKES_IT_AS_DATA, FLOODS], ids=["catches", "takes it as data", "floods"]
)
def test_it_is_known_and_goes_on_and_makes_way(board: Board, program: str) -> None:
    install(board, program)

    (told,) = json.loads(
        CliRunner().invoke(main, ["boards", "--port", str(board.port), "--json"]).stdout
    )

    assert (told["runs"], told["mac"], told["node"]) == (OTHER, board.mac, None)
    assert told["micropython"] and told["files"] == [["main.py", len(program)]]
    board.until_printed(RUNS, board.text.count(RUNS) + 3)
    with Repl(str(board.port), reset=Resetter()) as repl:
        assert repl.value("print(6 * 7)") == 42


def test_where_the_port_can_not_reset_it_a_hand_is_asked_for(
    board: Board, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    install(board, TAKES_IT_AS_DATA)
    board.has_lines = False
    command = ["boards", "--port", str(board.port)]

    with hasty(tmp_path):
        refused = CliRunner().invoke(main, command)

    assert refused.exit_code == NEGATIVE
    assert "press RESET" in refused.stdout and "raftctl erase --port" in refused.stdout

    def press(message: str) -> None:
        if "press RESET now" in message:
            threading.Timer(0.2, board.press_reset).start()

    monkeypatch.setattr(detect, "is_somebody_there", lambda: True)
    monkeypatch.setattr(detect, "notify", press)
    with hasty(tmp_path):
        (told,) = detect.ask_all([str(board.port)])
    assert isinstance(told, detect.Asked) and told.micropython
