"""What tells boards apart is what they report of themselves, whatever their ports are called."""

import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from host_tools.cli import main, prompts
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.config import cluster
from host_tools.config.cluster import LOOPBACK
from host_tools.config.secrets_file import Wifi
from tests.boards.board import Board, several
from tests.boards.images import firmware
from tests.boards.one_board import CHIP, KIND
from tests.support.processes.clusters import give_key


def run(command: str, folder: Path, ports: Iterable[Path], *arguments: str) -> Result:
    named = [word for port in ports for word in ("--port", str(port))]
    file = ["--cluster", str(folder / "cluster.toml")]
    return CliRunner().invoke(main, [command, *file, *named, *arguments])


def test_a_board_with_two_names_is_one(tmp_path: Path) -> None:
    give_key(tmp_path, Wifi("home", ""))
    with several(tmp_path, 2, CHIP) as (first, second):
        link = tmp_path / "usb-Silicon_Labs_0001"  # as in /dev/serial/by-id
        link.symlink_to(second.port)

        made = run("init", tmp_path, [link, first.port, second.port])

    assert made.exit_code == 0, made.output
    members = cluster.load(tmp_path / "cluster.toml").nodes.values()
    assert [member.mac for member in members] == [second.mac, first.mac]


@pytest.mark.usefixtures("unlinked")
@pytest.mark.slow_variants
@pytest.mark.parametrize("blank", [True, False])
def test_ports_that_change_their_names_meanwhile_bring_nothing_onto_the_wrong_board(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, blank: bool
) -> None:
    give_key(tmp_path, Wifi("home", ""))
    file = tmp_path / "firmware.bin"
    file.write_bytes(firmware(CHIP, KIND.firmware_offset))
    with several(tmp_path, 2, CHIP, blank=blank) as boards:
        ports = [board.port for board in boards]
        assert run("init", tmp_path, ports).exit_code == 0
        described = tmp_path / "cluster.toml"
        described.write_text(
            described.read_text().replace("[cluster]\n", f'[cluster]\nbroadcast = "{LOOPBACK}"\n')
        )
        before = [board.flash.path.read_bytes() for board in boards]
        settle = prompts.settle

        def exchange(*arguments: Any) -> Any:
            exchange_ports(*boards)
            return settle(*arguments)

        monkeypatch.setattr(prompts, "settle", exchange)
        done = run("up", tmp_path, ports, "--firmware", str(file), "--json")

        assert done.exit_code == NOT_POSSIBLE
        for job, board in zip(json.loads(done.stdout), reversed(boards), strict=True):
            assert f"has the board {board.mac} now: `raftctl up` again" in job["problem"]
        assert [board.flash.path.read_bytes() for board in boards] == before


def exchange_ports(first: Board, second: Board) -> None:
    """As a hub does that is plugged in anew."""
    between = first.port.with_name("between")
    first.port.rename(between)
    second.port.rename(first.port)
    between.rename(second.port)
