"""What `raftctl erase` advises gives a cluster that survives a failure again."""

import re

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.client import Client
from host_tools.device import ports
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow


def test_an_erased_voter_joins_again_by_the_advised_commands(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def raftctl(*words):
        done = CliRunner().invoke(main, [*map(str, words)])
        assert done.exit_code == 0, done.output
        return done.output

    with several(tmp_path, 3, CHIP) as boards:
        monkeypatch.setattr(ports, "found", lambda: [str(board.port) for board in boards])
        desk = Desk(tmp_path, boards)
        desk.init()
        raftctl("deploy")

        advice = raftctl("erase", "--yes", "--port", boards[2].port).splitlines()[-1]
        (command,) = re.findall(r"`raftctl (\w+)`", advice)
        assert "warning" not in raftctl(command, "--firmware", desk.firmware, 3)

        with Client(desk.file, PATIENCE_S) as client:
            until(lambda: desk.run("status").stdout.startswith("Healthy. The cluster survives 1"))
            boards[0].unplug()
            client.put("lamp", "on")
