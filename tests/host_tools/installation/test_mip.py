"""The library alone, as MicroPython's own tools install it."""

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools import micropython
from host_tools.cli import main
from host_tools.client import Client
from host_tools.folders import FIRMWARE
from host_tools.local.supervisor import Processes
from tests.boards.board import several
from tests.boards.tools import mpremote
from tests.support.packages import served
from tests.support.processes.clusters import free_cluster
from tests.support.processes.founded import until_founded

pytestmark = pytest.mark.slow

PACKAGE = FIRMWARE / "package.json"
# Only raftctl's boards use these, and the rest nearly fills a file system of 2 MB.
DEPLOYED = {f"remote/{name}.py" for name in ("agent", "cache", "catalog", "driver")}

# It counts on, by one, whenever it is given a line.
PLAIN_PROGRAM = """
import sys
from raft.remote.blocking import Client
from raft.requests import NotCommitted

client = Client("credentials/pico/raft-client.json", 30000)
client.put("lamp", "ein\\u00df" * 200)
print(len(client.get("lamp")), client.get("none"), client.cas("a", None, "1"), client.keys())
print(client.lock("l", "me", 5), client.unlock("l", "me"), client.delete("a"))
try:
    Client("credentials/reader/raft-client.json", 30000).put("lamp", "off")
except NotCommitted as e:
    print(e)
while sys.stdin.readline():
    print(client.add("n"))
"""


@pytest.fixture
def address(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[str]:
    with served(tmp_path, getattr(request, "param", PACKAGE)) as url:
        yield url


def test_the_package_has_all_of_the_library() -> None:
    files = sorted(str(file.relative_to(FIRMWARE)) for file in FIRMWARE.glob("raft/**/*.py"))
    listed = [[file, file] for file in files if file.removeprefix("raft/") not in DEPLOYED]
    assert json.loads(PACKAGE.read_text("utf-8"))["urls"] == listed


@pytest.mark.parametrize("interpreter", micropython.interpreters()[:1], ids=str)
def test_mip_installs_it(
    interpreter: micropython.Interpreter, address: str, tmp_path: Path
) -> None:
    code = f"import mip; mip.install('{address}', target='lib')"
    place = {**os.environ, "MICROPYPATH": ".frozen:lib"}
    for text in (code, "import raft.node.node; print(raft.node.node.Node.VERSION)"):
        done = subprocess.run(
            [*interpreter.argv, "-X", "heapsize=2m", "-c", text],
            cwd=tmp_path, env=place, capture_output=True, text=True,
        )  # fmt: skip
        assert done.returncode == 0, done
    assert done.stdout == json.loads(PACKAGE.read_text("utf-8"))["version"] + "\n"


@pytest.mark.parametrize("address", [FIRMWARE / "client.json"], indirect=True)
@pytest.mark.parametrize("interpreter", micropython.interpreters()[:1], ids=str)
def test_the_client_alone_serves_a_program_with_its_own_loop(interpreter, address, tmp_path):
    described = free_cluster(tmp_path / "cluster.toml", 3)
    for name, role in ("pico", "write"), ("reader", "read"):
        options = ["--role", role, "--micropython", "--cluster", str(described.path)]
        assert CliRunner().invoke(main, ["credential", name, *options]).exit_code == 0
    place = {"cwd": tmp_path, "env": {**os.environ, "MICROPYPATH": ".frozen:lib"}, "text": True}
    install = f"import mip; mip.install('{address}', target='lib')"
    subprocess.run([*interpreter.argv, "-c", install], check=True, capture_output=True, **place)
    large = [*interpreter.argv, "-X", "heapsize=2m", "-c", "import raft.remote.blocking"]
    subprocess.run(large, check=True, **place)  # A large heap imports more modules.
    command = [*interpreter.argv, "-X", "heapsize=120k", "-c", PLAIN_PROGRAM]

    with Processes(described, "cpython", lambda node, line: None) as nodes:
        for node in described.nodes:
            nodes.start(node)
        until_founded(described.path)
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with subprocess.Popen(command, **pipes, **place) as program:
            lines = [program.stdout.readline() for _ in range(3)]
            with Client(described.path, 30) as client:
                client.get("lamp")
                nodes.kill(client.leader)
            sums = program.communicate("\n\n")[0]

    assert lines == [
        "1000 None True [b'a', b'lamp']\n",
        "(1, 5) True True\n",
        "the credential's role is read, and this needs write\n",
    ]
    assert sums == "1\n2\n"


def test_mpremote_installs_it_on_a_board(tmp_path: Path) -> None:
    with several(tmp_path, 1) as (board,):
        done = mpremote(board.port, "mip", "install", str(PACKAGE))
        assert done.returncode == 0, done
        done = mpremote(
            board.port, "exec", "import raft.wire.seal; print(raft.wire.seal.TAG_BYTES)"
        )
        assert done.stdout.strip() == "16", done


def test_a_manifest_freezes_what_any_port_can_compile(monkeypatch: pytest.MonkeyPatch) -> None:
    """As MicroPython's makemanifest.py runs one: in its folder, with these functions."""
    frozen, included = {}, []
    monkeypatch.chdir(FIRMWARE)
    given = {"metadata": dict, "package": lambda name, files: frozen.update({name: files})}
    given["include"] = included.append
    exec(Path("manifest.py").read_text("utf-8"), given)
    modules = {str(file.relative_to("raft")) for file in Path("raft").rglob("*.py")}
    assert included == ["$(PORT_DIR)/boards/manifest.py"]  # with _boot.py and asyncio
    assert set(frozen["raft"]) == modules - DEPLOYED - {"wire/native.py"}
