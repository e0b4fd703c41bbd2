"""One app prints the same on each imitation of a board as on stock firmware."""

from contextlib import ExitStack
from pathlib import Path

import pytest

from host_tools.device.repl import Repl
from host_tools.testing import Project
from tests.boards.board import several
from tests.host_tools.virtual.local_node import local
from tests.support.processes.clusters import INTERPRETERS
from tests.support.project import projects

FOLDER = Path(__file__).with_name("conformance")
APP = (FOLDER / "app.py.txt").read_text("utf-8")
EXPECTED = (FOLDER / "expected.txt").read_text("utf-8").splitlines()


def test_in_the_simulator(tmp_path):
    with Project(projects.make(tmp_path, APP, 1)) as project:
        lines = project.boards[1].lines
        project.wait_for(lambda: "done" in lines, 10)

        assert projects.printed(lines) == EXPECTED


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_on_a_local_node(tmp_path, interpreter):
    projects.make(tmp_path, APP, 1)
    options = "--app", tmp_path / "apps" / "mine.py", "--hardware", tmp_path / "desk"
    with ExitStack() as stack:
        node = local(stack, tmp_path, 1, interpreter, *options)
        node.until(lambda: "done" in node.lines or node.events("failure"))

        assert projects.printed(node.lines) == EXPECTED


@pytest.mark.slow
def test_on_a_virtual_board(tmp_path):
    with several(tmp_path, 1, "esp32") as (board,), Repl(str(board.port)) as repl:
        assert repl.run(APP).splitlines() == EXPECTED
