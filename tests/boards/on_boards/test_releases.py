"""A board that a release's own raftctl has deployed gets this version, and the reverse."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from host_tools.device import ports
from host_tools.toolchain import archive
from tests.boards.board import PROMPT, PSRAM_HEAP, flashed
from tests.boards.one_board import CHIP, PORT, OneBoard, described
from tests.support.release import checked_out

pytestmark = pytest.mark.slow

RELEASES = FIRST, *_, LAST = (
    "a351110", "9130dab", "546fdb9", "55cf48d", "f0dcf43c", "dbdb890e", "591acdcb", "a132bb72",
    "1225d1aa",
)  # fmt: skip
LAST_UNPACKED = "dbdb890e"  # Later releases mount an archive of their code.
CABLE, NETWORK = "cable", "network"
UPGRADES = [(one, CABLE) for one in RELEASES] + [(one, NETWORK) for one in RELEASES[1:]]
SHOW_FILES = "import os; print(os.listdir('raft'), os.listdir('board'), 'versions' in os.listdir())"


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[OneBoard]:
    described(tmp_path)
    with flashed(tmp_path / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        yield OneBoard(tmp_path, board)


def deploy_release(desk: OneBoard, release: str) -> None:
    source = checked_out(desk.folder.with_name(release), release)  # Tests share its bytecode.
    file = desk.folder / "cluster.toml"
    # A release would evict this version's links from a shared cache.
    own = {"PYTHONPATH": str(source), "XDG_CACHE_HOME": f"{os.environ['XDG_CACHE_HOME']}/{release}"}
    if release == FIRST:  # it refuses this key, and doesn't broadcast for a host that is named
        text, file = file.read_text(), file.with_name("first.toml")
        file.write_text(re.sub(r"broadcast = .*\n", "", text))
    done = subprocess.run(
        [sys.executable, "-m", "host_tools.cli", "deploy", "--cluster", file, "--port", desk.port],
        cwd=source, env=os.environ | own, capture_output=True, text=True,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout + done.stderr + desk.board.text[-3000:]


@contextmanager
def by(way: str, desk: OneBoard) -> Iterator[None]:
    """raftctl uses the network if the board's port is in use."""
    port = ports.open_port(desk.port) if way == NETWORK else None
    try:
        yield
    finally:
        if port:
            ports.close(port)


def count(desk: OneBoard) -> int:
    """Increment a key, which shows that the node works and has kept its store."""
    with desk.client() as client:
        number = int(client.get("count") or 0) + 1
        client.put("count", str(number))
    return number


def running_from(desk: OneBoard) -> str:
    """Stop the node. Returns the folder of its code, and whether an archive is mounted."""
    code = "import os, raft; print('in', raft.__path__, '.raft' in os.listdir('/'))"
    return desk.told("resume", "exec", code).rpartition("in ")[2].strip()


@pytest.mark.parametrize(("release", "way"), UPGRADES)
def test_a_board_of_a_release_is_upgraded(desk: OneBoard, release: str, way: str) -> None:
    if release == FIRST:  # its code isn't linked, and leaves a plain board's radio no memory
        desk.board.unplug()
        desk.board.heap = PSRAM_HEAP
        desk.board.plug_in()
    deploy_release(desk, release)
    count(desk)

    with by(way, desk):
        written = desk.done("deploy")["written"]

    assert archive.PATH in written and ("main.py" in written) == (way == CABLE)
    assert count(desk) == 2 and running_from(desk) == "/.raft True"
    if way == CABLE:
        shown = desk.told("exec", SHOW_FILES)
        assert shown == "['__init__.mpy'] ['__init__.mpy', 'modules.bin'] False\n"


@pytest.mark.parametrize(
    ("release", "place"), [(LAST_UNPACKED, "raft False"), (LAST, "/.raft True")]
)
def test_a_failed_trial_returns_to_the_last_release(desk, release, place):
    deploy_release(desk, release)
    count(desk)
    (desk.folder / "apps").mkdir()
    (desk.folder / "apps" / "mine.py").write_text(
        "from raft import Node\nnode = Node.from_config()\nint('no pump')\nnode.run()\n"
    )
    with (desk.folder / "cluster.toml").open("a") as file:
        file.write('[app]\nname = "mine"\n')

    with by(NETWORK, desk):
        assert "ValueError" in desk.refusal("deploy")

    assert count(desk) == 2 and running_from(desk) == place


@pytest.mark.parametrize(
    ("release", "way", "place"),
    [
        (LAST_UNPACKED, CABLE, "raft False"),
        (LAST_UNPACKED, NETWORK, "versions/a/raft False"),
        (LAST, CABLE, "/.raft True"),
        (LAST, NETWORK, "/.raft True"),
    ],
)
def test_the_last_release_replaces_this_version(desk, release, way, place):
    desk.done("deploy")
    count(desk)

    with by(way, desk):
        deploy_release(desk, release)

    assert count(desk) == 2 and running_from(desk) == place
