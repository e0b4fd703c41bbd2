"""What `raftctl erase` advises gives a cluster that survives a failure again."""

import re

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.client import Client
from host_tools.config import cluster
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
        old = cluster.load(desk.file).nodes[3]
        options = {
            "remove": ("--timeout", PATIENCE_S),
            "add": ("--timeout", PATIENCE_S, "--port", old.port, "--client-port", old.client_port),
            "up": ("--firmware", desk.firmware),
        }

        advice = raftctl("erase", "--yes", "--port", boards[2].port).splitlines()[-1]
        for command, node in re.findall(r"`raftctl (\w+) (OLD|NEW)`", advice):
            assert "warning" not in raftctl(command, 3 if node == "OLD" else 4, *options[command])

        with Client(desk.file, PATIENCE_S) as client:
            until(lambda: client.members().voters == [1, 2, 4])
            boards[0].unplug()
            client.put("lamp", "on")
