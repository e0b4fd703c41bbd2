"""Under the usual umask, other users can read nothing that a command writes, except sources."""

import ast
import os
import re
import signal
import stat
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click
import pytest

from host_tools import starter
from host_tools.cli import main
from host_tools.cli.examples import EXAMPLES
from host_tools.folders import PACKAGE
from tests.boards.board import PROMPT, flashed
from tests.boards.several_boards import CHIP, PASSWORD, Desk
from tests.support.processes.clusters import free_cluster
from tests.support.waiting import until

# Sources for version control, and a folder that has only private folders
PUBLIC = {"cluster.toml", ".gitignore", "apps", *starter.FILES, "state"}
# A node's own process fills this folder, which must be private itself.
NODE_FOLDER = re.compile(r"state/node-\d+/")

ON_A_CLUSTER = (
    "put a 1", "get a", "cas a 1 2", "count n", "keys", "delete n", "status", "members", "jobs",
    "settings", "readings", "time", "doctor", "lock door -- true", "key show", "manual raftctl",
    "export --output keys.json", "export --output old.json", "export --output link.json",
    "import keys.json", "credential pico --role read --micropython",
)  # fmt: skip
RUN_BELOW = {"init", "node", "view", "salvage", "simulate", "up", "deploy", "monitor", "erase"}
# These would need more boards, a broker or a download. The test of the sources covers them.
NOT_RUN = {
    "add", "remove", "replace", "promote", "transfer", "recover", "watch", "logs", "bridge",
    "boards", "flash", "selftest", "repl", "demo", "firmware", "micropython",
}  # fmt: skip

WRITING = {"write_text", "write_bytes", "touch", "mkdir", "makedirs", "copyfile", "copytree"}
# What may write without host_tools/files.py, and why
OWN_WRITERS = {
    "the helper itself": ("files.py",),
    "sources": ("config/cluster.py", "starter/"),
    "MicroPython and the wheel": ("micropython.py", "packaging.py", "device/downloads.py"),
    "in a node's private folder": (
        "compat/windows.py", "local/launcher.py", "local/runtime/", "virtual/",
    ),
    "in a temporary folder, which is private": (
        "cli/commands/demo.py", "cli/commands/view.py", "dry_run/", "local/twin.py", "simulation/",
        "toolchain/firmware/page_server.py", "toolchain/mpy/compiler.py",
    ),
    "a node's last address": ("client/finding/address_book.py",),
    "the time of a cache's entry": ("toolchain/firmware/cache.py",),
}  # fmt: skip


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The working directory, which also gets the cache."""
    (folder := tmp_path / "project").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder / "cache"))
    monkeypatch.setenv("PYTHONPATH", str(PACKAGE.parent))
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    monkeypatch.setenv("RAFTCTL_WIFI_PASSWORD", PASSWORD)
    before = os.umask(0o022)
    yield folder
    os.umask(before)


def command(line: str) -> list[str]:
    return [sys.executable, "-m", "host_tools.cli", *line.split()]


def run(line: str) -> bytes:
    done = subprocess.run(command(line), capture_output=True, timeout=300)
    assert done.returncode in (0, 1) and b"Traceback" not in done.stderr, (line, done.stderr)
    return done.stdout


@contextmanager
def running(line: str) -> Iterator["subprocess.Popen[bytes]"]:
    def heed_ctrl_c():  # A job in a shell's background ignores it, and so do its children.
        signal.signal(signal.SIGINT, signal.SIG_DFL)

    with subprocess.Popen(command(line), stdout=subprocess.PIPE, preexec_fn=heed_ctrl_c) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGINT)
            process.communicate(timeout=60)


def modes(project: Path) -> dict[str, int]:
    found = {path.relative_to(project).as_posix(): path for path in project.rglob("*")}
    return {name: stat.S_IMODE(path.stat().st_mode) for name, path in found.items()}


def exposed(project: Path) -> dict[str, str]:
    return {
        name: oct(mode)
        for name, mode in modes(project).items()
        if mode & 0o077 and name not in PUBLIC and not NODE_FOLDER.match(name)
    }


@pytest.mark.slow
def test_what_commands_write_for_local_nodes_is_private(project: Path) -> None:
    run("init --desk --nodes 1 --starter")
    run("simulate --seeds 1")
    free_cluster(project / "cluster.toml", 1)
    for name in ("old.json", "linked.json", "run.html"):
        (project / name).write_text("for all to read")
    (project / "link.json").symlink_to("linked.json")

    with running("node --id 1"):
        run("put first 1 --timeout 60")
        for line in ON_A_CLUSTER:
            run(line)
        piped = run("export --output /dev/stdout")
        with (project / "redirected.json").open("wb") as file:
            subprocess.run(command("export"), stdout=file, check=True)
    run("salvage state/node-1 --output saved.json")
    with running("view --nodes 1 --no-browser --record run.html") as view:
        assert view.stdout and view.stdout.readline().startswith(b"http")

    assert exposed(project) == {}
    assert (project / "link.json").is_symlink() and b'"first"' in piped
    for name in ("keys.json", "old.json", "linked.json", "redirected.json", "saved.json"):
        assert '"first"' in (project / name).read_text()
    assert {"credentials/pico/raft-client.json", "state/node-1"} <= set(modes(project))


@pytest.mark.slow
def test_what_commands_write_for_a_board_is_private(project: Path, tmp_path: Path) -> None:
    with flashed(tmp_path / "ttyUSB0", CHIP) as board:
        board.until_printed(PROMPT)
        desk = Desk(tmp_path, [board], project)
        desk.file = project / "cluster.toml"
        desk.init()
        (project / "free.toml").unlink()  # the test's own
        desk.up()
        desk.told("deploy", *desk.ports)
        with running(f"monitor {board.port} --log-dir logs/today"):
            until(lambda: any(project.glob("logs/today/*.log")))
        run(f"erase --port {board.port} --yes --backup backup/old")

    assert exposed(project) == {}
    for pattern in ("backup/old/*/raft-node.json", "symbols/*", "cache/raftctl/linked/*.zip"):
        assert any(project.glob(pattern)), pattern


def test_no_command_is_forgotten() -> None:
    named = {line.split()[0] for line in ON_A_CLUSTER} | RUN_BELOW | NOT_RUN

    assert named == set(main.list_commands(click.Context(main)))


def writes(call: ast.Call) -> bool:
    name = getattr(call.func, "attr", getattr(call.func, "id", ""))
    given = [*call.args[:2], *(word.value for word in call.keywords)]
    texts = [str(one.value) for one in given if isinstance(one, ast.Constant)]
    return name in WRITING or name == "open" and any(re.fullmatch(r"[wax][bt+]*", t) for t in texts)


@pytest.mark.slow
def test_no_source_writes_a_file_by_itself_without_a_reason() -> None:
    allowed = tuple(start for starts in OWN_WRITERS.values() for start in starts)

    found = [
        f"{name}:{node.lineno}"
        for file in PACKAGE.rglob("*.py")
        if not (name := file.relative_to(PACKAGE).as_posix()).startswith(allowed)
        for node in ast.walk(ast.parse(file.read_bytes()))
        if isinstance(node, ast.Call) and writes(node)
    ]

    assert found == []


def test_git_ignores_the_names_that_the_manual_suggests() -> None:
    pages = [page.read_text("utf-8") for page in (PACKAGE / "manual").glob("*.md")]
    text = "\n".join([*pages, *(line for lines in EXAMPLES.values() for line in lines)])

    names = set(re.findall(r"--(?:output|record|backup|log-dir) ([a-z][\w.-]*)", text))

    assert {"keys.json", "run.html"} <= names
    assert names | {"raft.key"} <= {line.strip("/") for line in starter.IGNORED}
