"""How `raftctl monitor` shows the votes of an election."""

from io import StringIO

import pytest
from rich.console import Console

from host_tools.device.messages.log_parser import LogParser
from host_tools.ui.monitor import Glance, Terminal

ELECTION = (
    "n1 stat commit=123456 heap=12000 leader=3 role=follower rssi=-61 term=4 vote=3",
    "n2 precandidate last=9 term=4 timeout_ms=312",
    "n1 vote_refused candidate=2 reason=has_leader term=5",
    "n2 candidate last=9 term=5 voters=3",
    "n1 follower last=9 term=5",
    "n1 voted candidate=2 term=5",
    "n2 leader last=10 term=5",
)


def items(*lines):
    for line in lines:
        node, rest = line.split(" ", 1)
        parser = LogParser(f"/dev/ttyUSB{node[1]}")
        yield from parser.feed(f"[raft] {node} 0000100 {rest}\n".encode(), 100_000.0)


def test_the_column_follows_the_vote_of_the_present_term():
    glance, seen = Glance(), []
    for item in items(*ELECTION):
        glance.take(item)
        seen.append(tuple(map(glance.rows()[0].facts.get, ("term", "vote"))))

    assert seen == [(4, 3)] * 4 + [(5, None), (5, 2), (5, 2)]
    assert glance.rows()[1].facts["vote"] == 2


@pytest.mark.parametrize("link", ["", " channel=11 espnow=2,3"])
def test_the_table_fits_into_80_columns(link):
    glance, console = Glance(), Console(file=StringIO(), width=80)
    for item in items(ELECTION[0] + link, ELECTION[1]):
        glance.take(item)

    console.print(Terminal(["ttyUSB1"], glance, console, True).head())

    screen = console.file.getvalue()
    assert "voted for" in screen and "precandidate" in screen and "…" not in screen
    assert ("ESP-NOW to 2,3, channel 11" in screen) == bool(link)
