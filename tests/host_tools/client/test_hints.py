"""Clients find nodes whose host is "auto" although broadcasts don't work."""

import json
import re
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from host_tools.client import Client, NotCommitted
from host_tools.client.finding import address_book, hints
from host_tools.client.finding.discovery import LAST_PAUSE_S, Finder
from host_tools.client.finding.hints import Hints
from host_tools.client.transport.pending import Request as Question
from host_tools.client.transport.protocol import Exchange
from host_tools.config import cluster
from host_tools.config.cluster import AUTO, LOOPBACK, Cluster, Member
from host_tools.raftlib import messages
from tests.support.clients import firewall
from tests.support.clients.awaited import either  # noqa: F401
from tests.support.clients.fake import Behaviour, Reply, fake_cluster, follows, leads
from tests.support.portable import sealing
from tests.support.processes.clusters import write
from tests.support.waiting import until

SHORT_S = 0.5  # for what isn't to succeed
LONG_S = 60.0  # for what is, on the slowest machine
NETWORK = "192.0.2.255"  # reserved for documentation; only `Wire` gets it
NOBODY = "127.0.0.9"
CAUSES = "firewall such as ufw .* WSL2's NAT"


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return tmp_path / "cluster.toml"


@pytest.fixture
def behind_firewall(monkeypatch: pytest.MonkeyPatch) -> None:
    firewall.install(monkeypatch.setattr)


@contextmanager
def nodes(file: Path, *behaviours: Behaviour) -> Iterator[None]:
    with fake_cluster(file, *behaviours):
        text = file.read_text("utf-8")
        file.write_text(text.replace(f'host = "{LOOPBACK}"', f'host = "{AUTO}"'), "utf-8")
        yield


def put(file: Path, timeout: float = LONG_S) -> None:
    with Client(file, timeout) as client:
        client.put("lamp", "on")
        assert client.get("lamp") == b"on"


def test_an_earlier_reply_is_remembered(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with nodes(file, follows(2), leads(2)):
        put(file)
        firewall.install(monkeypatch.setattr)
        firewall.use_broadcasts(file)
        put(file)


def test_without_an_address_the_causes_are_named(file: Path, behind_firewall: None) -> None:
    with nodes(file, leads(1)):
        firewall.use_broadcasts(file)
        with pytest.raises(NotCommitted, match=f"no node has answered .*{CAUSES}"):
            put(file, SHORT_S)


def test_a_stale_address_is_corrected(file: Path) -> None:
    address_book.save(file, 1, NOBODY)
    with nodes(file, leads(1)):
        put(file)

    assert address_book.load(file, 1) == LOOPBACK


def test_a_folder_that_can_not_be_written_does_no_harm(file: Path) -> None:
    file.with_name(address_book.FOLDER).write_bytes(b"")
    with nodes(file, leads(1)):
        put(file)


@pytest.mark.slow
def test_a_node_tells_the_host_of_another(file: Path, behind_firewall: None) -> None:
    def follower(request):
        if request.kind == messages.STATUS:
            return [Reply(messages.OK, 2, json.dumps({"hosts": {"2": LOOPBACK}}).encode())]
        return follows(2)(request)

    address_book.save(file, 1, LOOPBACK)
    with nodes(file, follower, leads(2)):
        firewall.use_broadcasts(file)
        put(file)

    assert address_book.load(file, 2) == LOOPBACK


class NameServer:
    """Knows `raft-2.local`; no other look-up ends before the test does."""

    def __init__(self) -> None:
        self.asked: list[str] = []
        self.is_over = threading.Event()

    def look_up(self, name: str, *how: int) -> list[tuple]:
        self.asked.append(name)
        if name == "raft-2.local":
            return [(socket.AF_INET, socket.SOCK_DGRAM, 0, "", (LOOPBACK, 0))]
        self.is_over.wait()
        raise socket.gaierror("no such name")


@pytest.mark.slow
def test_a_board_is_found_by_its_name_while_other_names_hang(
    file: Path, behind_firewall: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    server = NameServer()
    monkeypatch.setattr(socket, "getaddrinfo", server.look_up)
    # The file keeps to this machine, so the boards and their network are put in here.
    monkeypatch.setattr("host_tools.client.transport.protocol.Hints", lambda _: Hints(boards(file)))
    try:
        with nodes(file, follows(2), leads(2)):
            firewall.use_broadcasts(file)
            put(file)
        until(lambda: len(set(server.asked)) == 4)  # none may be left for the real name server
    finally:
        server.is_over.set()

    assert address_book.load(file, 2) == LOOPBACK


def boards(file: Path, broadcast: str = NETWORK) -> Cluster:
    members = {i: Member(i, AUTO, 7100, 7200, f"24:0a:c4:00:00:0{i}", "any") for i in (1, 2)}
    return Cluster(file, "test", members, broadcast=(broadcast,))


@pytest.fixture
def looked_up(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The names; none is resolved."""
    names: list[str] = []
    monkeypatch.setattr(hints.Names, "look_up", lambda _, more: names.extend(more))
    return names


def test_names_are_looked_up_seldom_and_only_of_boards_in_a_network(file, looked_up) -> None:
    computers = replace(boards(file), nodes={1: Member(1, AUTO, 7100, 7200)})
    for described in (computers, boards(file, LOOPBACK)):
        Hints(described).look_up([1], 0.0)
    assert not looked_up

    known = Hints(boards(file))
    for now in (0.0, hints.LOOK_UP_S - 0.1, hints.LOOK_UP_S):
        known.look_up([1], now)

    assert looked_up == ["raft-1", "raft-1.local"] * 2


class Wire:
    """A socket that sends nothing. hosts: that were asked, but for this machine."""

    def __init__(self) -> None:
        self.hosts: list[str] = []
        self.frame = b""

    def setsockopt(self, *option: int) -> None:
        pass

    def sendto(self, data: bytes, address: tuple[str, int]) -> None:
        self.frame = bytes(data)
        if not address[0].startswith("127."):
            self.hosts.append(address[0])

    def take(self) -> list[str]:
        hosts, self.hosts = self.hosts, []
        return hosts


def finding(file: Path, *known: int) -> tuple[Finder, Wire]:
    for node in known:
        address_book.save(file, node, f"192.0.2.{node}")
    wire = Wire()
    finder = Finder(sealing.caller("test"), wire, [NETWORK], Hints(boards(file)))
    finder.ports = {1: 7200, 2: 7200}
    return finder, wire


def test_known_boards_get_no_broadcast_until_one_is_missed(file, looked_up) -> None:
    finder, wire = finding(file, 1, 2)

    finder.ask(0.0)
    finder.ask(0.01)
    assert wire.take() == ["192.0.2.1", "192.0.2.2"] and not looked_up

    number = sealing.gate(1, "test").hear(wire.frame)[1]
    assert finder.hear((1, number, messages.STALE, 0, b""), 0.02) == 1
    finder.ask(LAST_PAUSE_S)
    assert wire.take() == [NETWORK, "192.0.2.2"] and looked_up == ["raft-2", "raft-2.local"]


@pytest.mark.slow
@pytest.mark.parametrize("known, is_hurried", [((1,), False), ((1, 2), True)])
def test_both_are_tried_at_once_if_time_or_an_address_is_lacking(file, known, is_hurried) -> None:
    finder, wire = finding(file, *known)

    finder.ask(0.0, is_hurried)

    assert wire.take() == [NETWORK, *(f"192.0.2.{node}" for node in known)]


def test_a_leader_that_is_not_found_is_named_with_the_causes(file: Path) -> None:
    write(boards(file))
    asks, wire = Exchange(cluster.load(file), LONG_S, lambda: 0.0), Wire()
    asks.open(wire)
    asks.find(0.0)
    gate = sealing.gate(1, "test")
    _, number, _, guest = gate.hear(wire.frame)
    for status, result in ((messages.STALE, gate.challenge), (messages.NOT_LEADER, b"")):
        reply = gate.frame(gate.reply(guest, number, status, 2, result))
        asks.hear(bytes(reply), (LOOPBACK, 7200))
    asks.learn(2, 1)

    reason = asks.reason(Question(messages.READ, b""))

    assert re.match(f"node 2 is said to lead, but wasn't found: .*{CAUSES}", reason)
