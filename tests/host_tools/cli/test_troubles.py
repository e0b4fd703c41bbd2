"""Whatever is wrong, each command of raftctl ends in a line or two that say so, and a status.

The commands are found as `raftctl --help` finds them, and run with the least that they want.
"""

import os
import socket
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import click
import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.cli.options import TIMEOUT_S
from host_tools.config import boards, secrets_file
from host_tools.config.cluster import DEFAULT_FILE, Cluster, Member, on_desk
from host_tools.device import detect, flashing, ports, search
from host_tools.device.detect import Asked
from host_tools.device.flashing import FlashError
from tests.support.processes.clusters import KEYS, give_key

NEEDS_NOTHING = ["demo", "manual", "micropython"]
ARGUMENTS = {"cas": ["k", "old", "new"], "replace": ["2", "4"], "credential": ["x"]}
UNKNOWN_HOST = "x.invalid"  # RFC 2606: there is none, whatever the network
BROKEN = {
    "an old code page": "# K\u00fcche\n".encode("cp1252"),
    "UTF-16 without its mark": "[cluster]".encode("utf-16-le"),
    "no text": b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR",
    "no TOML": b"[cluster\n",
    "nothing": b"",
    "another file": b'[section]\nkey = "value"\n',
}


def commands(group: click.Command = main, *names: str) -> Iterator[tuple[list[str], click.Command]]:
    if not isinstance(group, click.Group):
        yield list(names), group
        return
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        assert command
        if name not in NEEDS_NOTHING:
            yield from commands(command, *names, name)


def least(names: list[str], command: click.Command) -> list[str]:
    """The command with all that it must be given."""
    line = [*names, *ARGUMENTS.get(names[-1], [])]
    for parameter in command.params:
        if parameter.required and isinstance(parameter, click.Option):
            kind = parameter.type
            line += [parameter.opts[0], kind.choices[0] if isinstance(kind, click.Choice) else "1"]
        elif parameter.required and names[-1] not in ARGUMENTS:
            line.append("1")
        elif parameter.name == "timeout":
            line += ["--timeout", "0.1"]
        elif parameter.name == "yes":
            line.append("--yes")
    return line


ALL = {" ".join(names): least(names, command) for names, command in commands()}
ASKING = [name for name, line in ALL.items() if "--timeout" in line]


def wrong(names: Iterable[str]) -> list[str]:
    """What doesn't end as it should."""
    found = []
    for name in names:
        result = CliRunner().invoke(main, ALL[name])
        is_plain = result.exception is None or isinstance(result.exception, SystemExit)
        lines = result.stderr.splitlines()
        if not is_plain or result.exit_code == 0 or not 1 <= len(lines) <= 2 or not all(lines):
            found.append(f"{name}: {result.exit_code}, {result.exception!r}, {result.stderr}")
    return found


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Where the user is, with a cluster that doesn't run, and no board."""
    file = tmp_path / DEFAULT_FILE
    file.write_text(on_desk(file, 3).to_toml())
    give_key(tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(ports, "found", lambda: [])
    monkeypatch.delattr(os, "execv")  # a node that started would take the place of all tests
    return tmp_path


def test_all_commands_are_there() -> None:
    assert {"status", "put", "key rotate", "erase"} < set(ALL)
    assert len(ALL) > 25 and len(ASKING) > 12


@pytest.mark.slow_variants
@pytest.mark.parametrize("name", [DEFAULT_FILE, secrets_file.FILE])
@pytest.mark.parametrize("content", BROKEN)
def test_a_file_that_is_something_else(folder: Path, name: str, content: str) -> None:
    (folder / name).write_bytes(BROKEN[content])
    # An empty secrets.toml has room for a key.
    makes_one = ["key new"] if (name, content) == (secrets_file.FILE, "nothing") else []

    assert wrong(name for name in ALL if name not in makes_one) == []


def test_a_file_that_is_missing(folder: Path) -> None:
    (folder / DEFAULT_FILE).unlink()

    # Without one, a view has nodes of its own.
    assert wrong(name for name in ALL if name not in ("init", "view")) == []


@pytest.mark.parametrize("name", [DEFAULT_FILE, secrets_file.FILE])
def test_a_file_that_can_not_be_read(folder: Path, name: str) -> None:
    (folder / name).unlink()
    (folder / name).symlink_to(name)  # so that nobody can, not even root
    assert wrong(name for name in ALL if name not in ("init", "key new")) == []

    (folder / name).unlink()
    (folder / name).mkdir()
    assert wrong(ALL) == []


def test_a_cluster_that_does_not_run() -> None:
    assert wrong(ASKING) == []


@pytest.mark.parametrize("unknown", [1, 3])
def test_a_network_without_names(
    folder: Path, monkeypatch: pytest.MonkeyPatch, unknown: int
) -> None:
    real = socket.getaddrinfo

    def look_up(host: str, *rest: Any, **more: Any) -> Any:
        if host == UNKNOWN_HOST:  # without asking anybody
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        return real(host, *rest, **more)

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    file = folder / DEFAULT_FILE
    file.write_text(file.read_text().replace('"127.0.0.1"', f'"{UNKNOWN_HOST}"', unknown))

    assert wrong(ASKING) == []


@pytest.mark.slow_variants
@pytest.mark.parametrize("name", [boards.BOARD_FILE, boards.PARTITIONS_FILE])
@pytest.mark.parametrize("content", BROKEN)
def test_a_kind_of_board_that_can_not_be(
    folder: Path, monkeypatch: pytest.MonkeyPatch, name: str, content: str
) -> None:
    kind = folder / "boards" / "mine"
    kind.mkdir(parents=True)
    for file in (boards.BOARDS / "esp32_generic").iterdir():
        (kind / file.name).write_bytes(file.read_bytes())
    (kind / name).write_bytes(BROKEN[content])
    macs = ["24:0a:c4:00:00:01", "24:0a:c4:00:00:02"]
    nodes = {i: Member(i, "auto", 7100, 7200, mac, "mine") for i, mac in enumerate(macs, 1)}
    described = Cluster(folder / DEFAULT_FILE, "demo", nodes, broadcast=("127.0.0.1",))
    described.path.write_text(described.to_toml())
    with (folder / secrets_file.FILE).open("a") as f:
        f.write('[wifi]\nssid = "home"\n')

    def no_esptool(*rest: object) -> str:
        raise FlashError("nothing answers there")

    load = boards.load
    asked = [Asked(mac, "esp32", mac, "1.26.1", i, detect.AT_REPL) for i, mac in enumerate(macs, 1)]
    monkeypatch.setattr(boards, "load", lambda name, project: load(name, kind.parent))
    monkeypatch.setattr(boards, "names", lambda *folder: ["mine"])
    monkeypatch.setattr(ports, "found", lambda: macs)
    monkeypatch.setattr(search, "members", lambda *rest, **more: asked)
    monkeypatch.setattr("host_tools.ops.membership.quorum.ASK_S", 0.1)  # nobody runs
    monkeypatch.setattr(flashing.Loader, "__enter__", no_esptool)

    assert wrong(["firmware", "up", "deploy", "flash"]) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "said"),
    [
        (["status"], "no node answers"),
        (["put", "k", "-"], "there is no stdin"),
        (["repl", "/dev/ptmx"], "a REPL needs a terminal"),
        (["recover", "--timeout", "0.1"], "no node has answered"),
        (["get", b"\xff", "--cluster", b"\xff.toml"], "does not exist"),
        (["init", "--force", "--desk", "--name", b"caf\xe9"], "isn't valid UTF-8"),
        (["init", "--force", "--desk", "--name", "a\nb"], "use single quotes"),
    ],
)
def test_a_process_without_stdin(folder: Path, line: list[str | bytes], said: str) -> None:
    """As a service has it."""
    command = [sys.executable, "-m", "host_tools.cli", *line]
    done = subprocess.run(
        ["sh", "-c", '"$@" <&-', "sh", *command], capture_output=True, cwd=folder,
        env=os.environ | {"PYTHONPATH": str(boards.BOARDS.parent)}, timeout=20 * TIMEOUT_S,
    )  # fmt: skip

    stderr = done.stderr.decode(errors="replace")
    assert done.returncode in (2, 3) and stderr.count("\n") == 1 and said in stderr, stderr
    assert KEYS[0] not in stderr
