"""What spares a person the wait for a link, and what shows while a long command runs."""

import io
import sys
import threading

import pytest
from click.testing import CliRunner

from host_tools.cli import main, waiting
from host_tools.cli.commands import init
from host_tools.config import cluster
from host_tools.device import ports
from host_tools.ops.deploy import early_link
from host_tools.ops.deploy.checks import apps
from host_tools.toolchain import building
from host_tools.toolchain.firmware import linked_firmware
from tests.boards import one_board
from tests.support.processes.clusters import free_cluster
from tests.support.processes.terminals import on_terminal
from tests.support.project import starter_edits

LINK_S = 300


@pytest.mark.parametrize(("has_boards", "has_terminal"), [(1, 1), (1, 0), (0, 1)])
def test_init_starts_the_link_only_for_boards_and_on_a_terminal(
    tmp_path, monkeypatch, has_boards, has_terminal
):
    started, file = [], tmp_path / "cluster.toml"
    monkeypatch.setattr(ports, "found", list)
    monkeypatch.setattr(init, "is_somebody_there", lambda: has_terminal)
    monkeypatch.setattr(early_link, "start", started.append)
    if has_boards:
        one_board.described(tmp_path)

    assert CliRunner().invoke(main, ["init", "--starter", "--cluster", str(file)]).exit_code == 0

    assert started == [file] * (has_boards and has_terminal)


@pytest.mark.slow
def test_a_check_needs_no_link_after_the_early_one(tmp_path, monkeypatch):
    file = starter_edits.project(tmp_path, "esp32_generic")
    monkeypatch.chdir(tmp_path)

    assert early_link.start(file.relative_to(tmp_path)).wait(LINK_S) == 0

    monkeypatch.setattr(linked_firmware, "build", None)
    building.forget()
    assert apps.builds(cluster.load(file))[0].built.files


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "step"),
    [("deploy --check --json", "trying the app"), ("simulate --seed 1 --json", "0 of 1 seeds")],
)
def test_a_terminal_shows_progress_before_any_result(tmp_path, command, step):
    starter_edits.project(tmp_path, "esp32_generic")
    raftctl = sys.executable, "-m", "host_tools.cli"

    with on_terminal([*raftctl, *command.split()], folder=tmp_path) as (shown, _):
        shown.until(step)


@pytest.mark.slow
def test_a_silent_command_shows_that_it_works_and_then_erases_that(tmp_path):
    free_cluster(tmp_path / "cluster.toml", 3)
    command = sys.executable, "-m", "host_tools.cli", "get", "lamp", "--timeout", "4"

    with on_terminal(command, folder=tmp_path) as (shown, _):
        shown.until("no node has answered")

    assert "still working" in shown.text and " s)\r\x1b[KError: " in shown.text


@pytest.mark.parametrize(("command", "has_note"), [("logs 1", True), ("logs 1 --follow", False)])
def test_only_a_command_that_ends_by_itself_gets_the_note(monkeypatch, command, has_note):
    monkeypatch.setattr(waiting.compat, "is_terminal", lambda stream: True)
    before = sys.stdout

    with waiting.shown(command.split()):
        assert (sys.stdout is not before) == has_note


@pytest.mark.parametrize(
    ("last", "has_note"), [("Wi-Fi name: ", False), ("done\n", True), ("\r\x1b[2K\x1b[?25h", True)]
)
def test_the_note_never_breaks_into_a_line(monkeypatch, last, has_note):
    monkeypatch.setattr(waiting, "QUIET_S", 0)
    terminal, ended = io.StringIO(), threading.Event()
    polls = iter([False, True])
    monkeypatch.setattr(ended, "wait", lambda seconds: next(polls))
    note = waiting.Note(terminal)
    note.write_to(terminal, "bar")
    note.write_to(terminal, last)

    note.keep_showing(ended)

    assert ("still working" in terminal.getvalue()) == has_note
