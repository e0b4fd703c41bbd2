"""Boards that the last release's own raftctl has deployed get this version, and the reverse.

Both versions may have the same number, so these tests go by the mark of a deployment, which covers
its files and settings. Each change of version edits a setting, in case the files are the same too.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from host_tools.client import Client
from host_tools.device import ports
from host_tools.local.load import Load
from tests.boards.board import PROMPT, Board, flashed, several
from tests.boards.one_board import CHIP, PATIENCE_S, PORT, OneBoard, described
from tests.boards.several_boards import Desk
from tests.support.waiting import until

pytestmark = pytest.mark.slow

CABLE, NETWORK = "cable", "network"


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[OneBoard]:
    described(tmp_path)
    with flashed(tmp_path / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        yield OneBoard(tmp_path, board)


def deploy_release(release: Path, folder: Path, *boards: Board) -> None:
    # The release would evict this version's links from a shared cache.
    own = {"PYTHONPATH": str(release), "XDG_CACHE_HOME": f"{os.environ['XDG_CACHE_HOME']}/release"}
    words = ["deploy", "--cluster", folder / "cluster.toml"]
    words += [word for board in boards for word in ("--port", board.port)]
    done = subprocess.run(
        [sys.executable, "-m", "host_tools.cli", *words],
        cwd=release, env=os.environ | own, capture_output=True, text=True,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout + done.stderr + boards[0].text[-3000:]


def edit_a_setting(folder: Path) -> None:
    file = folder / "cluster.toml"
    file.write_text(file.read_text().replace("[cluster]\n", "[cluster]\nsession_s = 1800\n"))


@contextmanager
def by(way: str, *boards: Board) -> Iterator[None]:
    """raftctl uses the network if a board's port is in use."""
    with ExitStack() as stack:
        for board in boards if way == NETWORK else ():
            stack.callback(ports.close, ports.open_port(str(board.port)))
        yield


def count(desk: OneBoard) -> tuple[int, str]:
    """Increment a key, which shows that the node has kept its store. Returns it, and the mark."""
    with desk.client() as client:
        return client.add("count"), client.statuses()[1]["deployed"]


def has_mounted_its_archive(desk: OneBoard) -> bool:
    """This stops the node."""
    code = "import os, raft; print('in', raft.__path__, '.raft' in os.listdir('/'))"
    return desk.told("resume", "exec", code).rpartition("in ")[2].strip() == "/.raft True"


@pytest.mark.parametrize("way", [CABLE, NETWORK])
def test_a_board_of_the_release_is_upgraded_and_downgraded(desk, release, way):
    deploy_release(release, desk.folder, desk.board)
    _, old_mark = count(desk)
    text = (desk.folder / "cluster.toml").read_text()
    edit_a_setting(desk.folder)

    with by(way, desk.board):
        desk.done("deploy")
        number, mark = count(desk)
        assert number == 2 and mark != old_mark and desk.done("deploy")["was_up"]

        (desk.folder / "cluster.toml").write_text(text)
        deploy_release(release, desk.folder, desk.board)

    assert count(desk) == (3, old_mark) and has_mounted_its_archive(desk)


def test_a_failed_trial_returns_to_the_release(desk, release):
    deploy_release(release, desk.folder, desk.board)
    _, old_mark = count(desk)
    (desk.folder / "apps").mkdir()
    (desk.folder / "apps" / "mine.py").write_text(
        "from raft import Node\nnode = Node.from_config()\nint('no pump')\nnode.run()\n"
    )
    with (desk.folder / "cluster.toml").open("a") as file:
        file.write('[app]\nname = "mine"\n')

    with by(NETWORK, desk.board):
        assert "ValueError" in desk.refusal("deploy")

    assert count(desk) == (2, old_mark) and has_mounted_its_archive(desk)


class Counter(Load):
    """Adds to its key. sums: the acknowledged results."""

    def __init__(self, file: Path, key: str) -> None:
        super().__init__(file, 0.1, PATIENCE_S)
        self.key = key
        self.sums: list[int] = []

    def step(self, client: Client) -> None:
        self.sums.append(client.add(self.key))


def test_three_boards_are_upgraded_over_the_network_and_lose_no_write(tmp_path, release):
    def deploy():
        return json.loads(desk.told("deploy", *desk.ports, "--json"))

    def marks():
        until(lambda: len(client.statuses()) == 3)
        return {status["deployed"] for status in client.statuses().values()}

    with several(tmp_path, 3, CHIP) as boards, ExitStack() as stack:
        desk = Desk(tmp_path, boards, project=release)
        desk.init()
        deploy_release(release, tmp_path, *boards)
        desk = Desk(tmp_path, boards)
        client = stack.enter_context(Client(desk.file, PATIENCE_S))
        (old_mark,) = marks()
        edit_a_setting(tmp_path)

        first, second = counters = [Counter(desk.file, key) for key in ("first", "second")]
        with first, second, by(NETWORK, *boards):
            until(lambda: first.sums and second.sums)
            before = len(first.sums)
            upgraded = deploy()
            during = len(first.sums)
            repeated = deploy()
            until(lambda: len(first.sums) > during)

        (mark,) = marks()
        assert mark != old_mark and [row["was_up"] for row in repeated] == [True] * 3
        assert all(row["written"] for row in upgraded) and during > before + 10
        for counter in counters:
            last = len(counter.sums)
            assert not counter.errors and counter.sums == list(range(1, last + 1))
            assert [client.get(counter.key, node) for node in (1, 2, 3)] == [b"%d" % last] * 3
