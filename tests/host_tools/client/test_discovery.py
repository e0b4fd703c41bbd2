"""How a client finds nodes whose host is "auto"."""

import socket
from itertools import pairwise
from pathlib import Path

import ifaddr
import pytest

from host_tools.client.finding.discovery import (
    FIRST_PAUSE_S,
    LAST_PAUSE_S,
    Finder,
    Reply,
    own_networks,
)
from host_tools.client.finding.hints import Hints
from host_tools.config.cluster import BROADCAST, LOOPBACK, Cluster
from host_tools.raftlib import access, messages
from host_tools.virtual.loopback import ADDRESSES
from tests.support.portable import sealing

NAME = "demo"
PORT = 7200


class Wire(socket.socket):
    """Sends nothing. sent: (question, port), as often as all were asked. hosts: who was."""

    def __init__(self) -> None:
        super().__init__(socket.AF_INET, socket.SOCK_DGRAM)
        self.sent: list[tuple[int, int]] = []
        self.hosts: list[str] = []

    def sendto(self, data: memoryview, address: tuple[str, int]) -> int:  # type: ignore[override]
        kind, question, _, _ = sealing.gate(9, NAME).hear(bytes(data))
        assert (kind, data[1] & ~messages.HIDDEN, data[3]) == (0, messages.STATUS, access.EVERYBODY)
        self.sent.append((question, address[1]))
        self.hosts.append(address[0])
        return len(data)


def no_hints() -> Hints:
    return Hints(Cluster(Path(__file__).with_name("absent.toml"), NAME, {}))


@pytest.fixture
def wire():  # type: ignore[no-untyped-def]
    with Wire() as made:
        yield made


@pytest.fixture
def finder(wire: Wire) -> Finder:
    made = Finder(sealing.caller(NAME), wire, BROADCAST, no_hints())
    made.ports = {1: PORT, 2: PORT, 3: PORT + 1}
    return made


def answer(node: int, question: int) -> Reply:
    return node, question, messages.STALE, 0, b""


def test_each_port_is_asked_once_on_each_network(finder: Finder, wire: Wire) -> None:
    finder.ask(0.0)

    everywhere = [*BROADCAST, *ADDRESSES]
    asked = [(host, port) for host, (_, port) in zip(wire.hosts, wire.sent)]
    assert sorted(asked) == sorted((host, port) for host in everywhere for port in (PORT, PORT + 1))
    assert len({question for question, _ in wire.sent}) == 1


@pytest.mark.parametrize(
    ("broadcast", "beyond"),
    [((LOOPBACK,), []), (("192.168.7.255", "10.8.0.255"), ["192.168.7.255", "10.8.0.255"])],
)
def test_nodes_are_looked_for_where_the_file_says_and_on_this_machine(
    wire: Wire, broadcast: tuple[str, ...], beyond: list[str]
) -> None:
    finder = Finder(sealing.caller(NAME), wire, broadcast, no_hints())
    finder.ports = {1: PORT}

    finder.ask(0.0)

    assert wire.hosts == [*beyond, *ADDRESSES]


def test_only_the_first_answer_to_the_latest_question_is_one(finder: Finder, wire: Wire) -> None:
    assert finder.hear(answer(1, 0), 0.0) == 0  # to none
    finder.ask(0.0)
    first = wire.sent[-1][0]

    assert finder.hear(answer(1, first), 0.0) == 1
    assert finder.hear(answer(1, first), 0.0) == 0  # sent again, perhaps from elsewhere
    assert finder.hear(answer(2, first + 1), 0.0) == 0
    assert finder.hear((2, first, messages.OK, 0, b""), 0.0) == 0
    assert finder.hear(answer(9, first), 0.0) == 0  # is no node of the file
    finder.ask(LAST_PAUSE_S)
    assert finder.hear(answer(2, first), 0.0) == 0
    assert finder.hear(answer(2, wire.sent[-1][0]), 0.0) == 2


def test_who_asks_again_and_again_is_heeded_ever_more_seldom(finder: Finder, wire: Wire) -> None:
    asked = []
    for step in range(1000):
        before = len(wire.sent)
        finder.ask(step * 0.01)
        if len(wire.sent) > before:
            asked.append(step * 0.01)

    pauses = [b - a for a, b in pairwise(asked)]
    assert pauses[0] == pytest.approx(FIRST_PAUSE_S, abs=0.011)
    assert pauses[:4] == sorted(pauses[:4])
    assert all(0.74 * LAST_PAUSE_S < pause < 1.01 * LAST_PAUSE_S for pause in pauses[3:])
    # until somebody is there
    finder.hear(answer(1, wire.sent[-1][0]), asked[-1])
    wire.sent.clear()
    finder.ask(asked[-1] + FIRST_PAUSE_S)
    assert wire.sent


def test_nodes_that_always_reply_do_not_end_the_back_off(finder: Finder, wire: Wire) -> None:
    broadcasts = 0
    for step in range(1000):
        wire.sent.clear()
        finder.ask(step * 0.01)
        if wire.sent:
            broadcasts += 1
            finder.hear(answer(1, wire.sent[-1][0]), step * 0.01)

    assert broadcasts <= 10  # in ten seconds


def test_where_no_node_is_to_be_found_nothing_is_sent(finder: Finder, wire: Wire) -> None:
    finder.ports.clear()

    finder.ask(0.0)

    assert wire.sent == []


def test_without_a_default_route_the_networks_of_this_machine_are_asked(
    wire: Wire, monkeypatch: pytest.MonkeyPatch
) -> None:
    addresses = [
        ("127.0.0.1", 8), ("192.168.7.20", 24), ("10.1.2.3", 20), ("10.8.0.2", 32),
        (("fe80::1", 0, 2), 64),
    ]  # fmt: skip
    ips = [ifaddr.IP(address, prefix, "some") for address, prefix in addresses]
    adapter = ifaddr.Adapter("some", "some", ips)
    monkeypatch.setattr(ifaddr, "get_adapters", lambda: [adapter])
    networks = ["192.168.7.255", "10.1.15.255"]

    assert list(own_networks()) == networks
    for broadcast, more in ((BROADCAST, networks), (("10.9.9.9",), [])):
        wire.hosts.clear()
        finder = Finder(sealing.caller(NAME), wire, broadcast, no_hints())
        finder.ports = {1: PORT}
        finder.ask(0.0)
        assert wire.hosts == [*(more or broadcast), *ADDRESSES]  # no network is asked twice
        wire.hosts.clear()
        finder.ask(LAST_PAUSE_S)  # node 1 hasn't replied
        assert wire.hosts == [*broadcast, *more, *ADDRESSES]
