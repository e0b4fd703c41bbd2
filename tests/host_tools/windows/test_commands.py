"""Commands that need no running node, and files and ports on Windows."""

import stat
from pathlib import Path

import pytest

from host_tools.cli.group import COMMANDS
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.version import version
from tests.host_tools.windows.wine import PROGRAMS, PYTHON_EXE, RAFTCTL, run

pytestmark = pytest.mark.slow


def test_every_command_loads() -> None:
    assert run(RAFTCTL, "--version") == f"raftctl {version()}\n"
    assert set(COMMANDS) <= set(run(RAFTCTL, "--help").split())


def test_secrets_are_for_their_user_alone(folder: Path) -> None:
    run(RAFTCTL, "init", "--desk", folder=folder)
    run(RAFTCTL, "credential", "door", "--role", "read", "--micropython", folder=folder)

    # Wine turns an access list into a mode; the group stands for administrators.
    for file in (*folder.rglob("secrets.toml"), *folder.glob("credentials/door/*.json")):
        assert not file.stat().st_mode & stat.S_IRWXO, file


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("demo --interpreter micropython", "doesn't run on Windows: use cpython"),
        ("repl COM99", "COM99 is not there: plug the board in"),
    ],
)
def test_what_is_not_possible_is_said(folder: Path, words: str, message: str) -> None:
    assert message in run(RAFTCTL, *words.split(), folder=folder, status=NOT_POSSIBLE)


@pytest.mark.parametrize("check", ["replace", "names", "port_in_use", "rebinding", "reset_lines"])
def test_files_and_ports(folder: Path, check: str) -> None:
    run(PYTHON_EXE, PROGRAMS / "system.py", check, folder=folder)
