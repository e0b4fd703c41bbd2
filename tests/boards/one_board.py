"""One virtual board on a desk, used through raftctl."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from host_tools.cli import main
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.client import Client
from host_tools.config import boards
from host_tools.config.cluster import on_free_ports
from host_tools.config.secrets_file import Wifi
from host_tools.ops.deploy import plan
from tests.boards.board import MAC, PROMPT, Board, flashed
from tests.boards.tools import mpremote
from tests.support.processes.clusters import give_key

CHIP = "esp32c3"
KIND = boards.load(f"{CHIP}_generic")
PORT = "ttyUSB0"
PATIENCE_S = 60.0
# The plan is for a leader of five that has run for a while. A board that has just started may have
# this much more free heap than that, but never less.
PLAN_TOLERANCE = 8688
CONFIG = {"board": KIND.config()}


class OneBoard:
    """A board that is the only node of its cluster."""

    def __init__(self, folder: Path, board: Board) -> None:
        self.folder = folder
        self.board = board
        self.port = str(board.port)

    def run(self, command: str, *arguments: str, typed: str = "") -> Result:
        file = str(self.folder / "cluster.toml")
        given = ["--cluster", file, "--port", self.port, *arguments]
        return CliRunner().invoke(main, [command, *given], typed)

    def done(self, command: str, *arguments: str) -> dict[str, Any]:
        """What a command that succeeds tells of the node."""
        result = self.run(command, *arguments, "--json")
        assert result.exit_code == 0, (result.output, result.exception, self.board.text[-3000:])
        (row,) = json.loads(result.stdout)
        return row

    def refusal(self, command: str, *arguments: str) -> str:
        """What a command that fails says is wrong with the node, in one line."""
        result = self.run(command, *arguments, "--json")
        assert result.exit_code == NOT_POSSIBLE, (result.output, self.board.text[-3000:])
        (row,) = json.loads(result.stdout)
        assert row["problem"].count("\n") == 0
        return str(row["problem"])

    def planned_free(self) -> int:
        """The bytes of heap that the memory plan leaves free while the store is empty."""
        row = self.done("deploy", "--check")
        return int(row["reserve"] + 1024 * row["room_kb"])

    def told(self, *arguments: str) -> str:
        said = mpremote(self.board.port, *arguments)
        assert said.returncode == 0, said.stdout + said.stderr
        return said.stdout

    def client(self) -> Client:
        return Client(self.folder / "cluster.toml", PATIENCE_S)


def described(folder: Path) -> None:
    """Write the files that describe the cluster."""
    described = on_free_ports(folder / "cluster.toml", 1)
    text = described.to_toml().replace(
        "id = 1\n", f'id = 1\nmac = "{MAC}"\nboard = "{KIND.name}"\n'
    )
    (folder / "cluster.toml").write_text(text)
    give_key(folder, Wifi("home", "correct horse"))


@pytest.fixture(scope="module")
def done_before(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with a board that was deployed."""
    folder = tmp_path_factory.mktemp("done")
    described(folder)
    with flashed(folder / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        done = OneBoard(folder, board).done("deploy")
        assert set(done["written"]) == {*plan.files(CONFIG), "raft-node.json"}
    return folder


@pytest.fixture
def deployed(tmp_path: Path, done_before: Path) -> Iterator[OneBoard]:
    """With a node that runs."""
    shutil.copytree(done_before, tmp_path, dirs_exist_ok=True)
    with Board(tmp_path / PORT, CHIP) as board:
        board.until_printed("recovered")
        yield OneBoard(tmp_path, board)
