"""`raftctl salvage` through the REPL of a virtual board."""

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.support.clients.backups import raftctl, values_in

pytestmark = pytest.mark.slow


def test_a_running_board_is_read_and_runs_again(tmp_path):
    with several(tmp_path, 1, CHIP) as (board,):
        desk = Desk(tmp_path, [board])
        desk.init()
        desk.told("deploy", *desk.ports)
        for key, value in ("lamp", "on"), ("victim", "to be damaged"), ("mode", "auto"):
            raftctl(desk.file, "put", key, value, "--timeout", "30")
        board.flash.program(board.flash.path.read_bytes().index(b"to be damaged"), bytes(8))

        result = CliRunner().invoke(main, ["salvage", *desk.ports])

        assert result.exit_code == 0, result.output
        assert values_in(result.stdout_bytes) == {b"lamp": b"on", b"mode": b"auto"}
        assert "victim" in result.stderr and board.events("stopped")
        assert "no note" not in result.stderr
        board.until(lambda: board.events("damage"))
