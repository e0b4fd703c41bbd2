"""The warnings and the table with which `up` and `deploy` end."""

from unittest.mock import Mock

import pytest
from rich.console import Console

from host_tools.cli.commands.up import _table, _warnings


@pytest.mark.parametrize("port", ["ttyUSB0", "usbmodem1101"])
def test_nothing_is_cut_at_80_columns(port, capsys):
    member = Mock(id=1, mac="24:0a:c4:00:00:01")
    job = Mock(member=member, port=port, address="192.168.178.101", micropython="1.26.1")
    job.configure_mock(reached=None, was_up=False, problem="", written=["main.py"], room_kb=12)

    Console(width=80).print(_table([job]))

    words = set(capsys.readouterr().out.split())
    assert {port, member.mac, job.address, "1.26.1", "flashed,", "values;", "1`"} <= words


def test_a_warning_that_boards_share_is_printed_once():
    notes = {"node 1": ("low", "job"), "node 2": ("low", "slow")}
    jobs = [Mock(member=Mock(title=one), notes=notes[one], untried=("job",)) for one in notes]

    assert [*_warnings(jobs)] == ["node 1, node 2: low", "node 2: slow"]
