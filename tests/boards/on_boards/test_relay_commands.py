"""Commands on a virtual board whose relay is closed."""

import shutil

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.device import flashing
from host_tools.ops.deploy.checks import output_survey
from tests.boards.board import PROMPT, Board, flashed, level
from tests.boards.images import firmware
from tests.boards.one_board import CHIP, PORT, OneBoard, described
from tests.boards.tools import hasty

pytestmark = pytest.mark.slow

PIN = 4
APP = f"""
import asyncio
from raft import Node

node = Node.from_config()
node.dict("orders")  # With this, it shares the link of test_outputs.py.
relay = node.output({PIN}, lock="pump", safe=0)

@node.exclusive("pump")
async def pump(number):
    relay.on()
    await asyncio.Event().wait()

node.run()
"""


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    folder = tmp_path_factory.mktemp("pump")
    described(folder)
    (folder / "apps").mkdir()
    (folder / "apps" / "pump.py").write_text(APP)
    with (folder / "cluster.toml").open("a") as file:
        file.write('\n[app]\nname = "pump"\n')
    with flashed(folder / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        OneBoard(folder, board).done("deploy")
        flashing.ask(str(board.port))  # gives the lock back, so that no test waits for its TTL
    return folder


@pytest.fixture
def desk(tmp_path, template):
    shutil.copytree(template, tmp_path, dirs_exist_ok=True)
    with Board(tmp_path / PORT, CHIP) as board:
        await_relay(board)
        yield OneBoard(tmp_path, board)


def await_relay(board):
    board.until(lambda: level(board.flash.path, PIN) == 1)


@pytest.mark.parametrize(
    "command", ["flash --firmware new.bin", "erase --yes", "selftest --yes --rounds 1"]
)
def test_the_relay_opens_before_the_loader_starts(desk, command, monkeypatch):
    board, take, levels = desk.board, desk.board.loader.take, set()
    board.loader.take = lambda data: levels.add(level(board.flash.path, PIN)) or take(data)
    (desk.folder / "new.bin").write_bytes(firmware(CHIP, 0, text=b"a later version"))
    monkeypatch.chdir(desk.folder)
    monkeypatch.setattr("signal.signal", lambda *args: None)  # selftest sets a handler

    result = CliRunner().invoke(main, [*command.split(), "--port", desk.port])

    assert result.exit_code == 0, result.output
    assert levels == {0} and board.events("stopped")


def test_a_board_that_its_port_cannot_reset_runs_again(desk):
    desk.board.has_lines = False

    with hasty(desk.folder), pytest.raises(flashing.FlashError):
        flashing.ask(desk.port)

    assert desk.board.events("stopped")
    await_relay(desk.board)


def test_another_safe_level_is_refused_even_if_only_nvs_knows_the_old_one(desk, monkeypatch):
    (desk.folder / "apps" / "pump.py").write_text(APP.replace("safe=0", "active_low=True"))

    result = desk.run("deploy")

    assert "safe level of pin 4" in result.stderr and not desk.board.events("stopped")

    monkeypatch.setattr(output_survey, "_running", lambda *args: None)

    assert "safe level of pin 4" in desk.refusal("deploy")
    await_relay(desk.board)
