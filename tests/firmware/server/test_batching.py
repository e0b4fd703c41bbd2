"""A node on a computer serves each part of a batch as it would a request of its own."""

import struct

import pytest

from raft import requests
from raft.state import sessions
from raft.wire import access
from raft.wire.batches import BATCH, BATCH_NUMBER, part, parts_in
from raft.wire.messages import ADMIN, BAD, LEADER, MAX_REPLY, OK, READ, WRITE
from tests.firmware.server.test_service import Clients
from tests.support.portable.flash import RamFlash
from tests.support.portable.sealing import caller_of
from tests.support.portable.solo import SECTORS, Solo, found

HOW = bytes((BATCH,))


class Desk:
    """A node that is its own cluster, and a client of it."""

    def __init__(self, credential=access.OWNER, role=access.ADMIN):
        self.node = Solo(RamFlash(SECTORS)).node
        found(self.node)
        self.socket = self.node.service.endpoint = Clients()
        self.caller = caller_of(self.node, role, credential)

    def send(self, kind, number, payload):
        """The datagrams that come back in the same event, each as (number, status, result)."""
        caller = self.caller
        self.socket.requests.append(bytes(caller.frame(caller.request(1, kind, number, payload))))
        self.socket.answers.clear()
        self.node._hear_clients()
        replies = map(caller.read, self.socket.answers)
        return [(number, status, result) for _, number, status, _, result in replies]

    def batch(self, *parts):
        """The parts of each datagram that comes back."""
        replies = self.send(READ, BATCH_NUMBER, HOW + b"".join(parts))
        assert all(reply[:2] == (BATCH_NUMBER, OK) for reply in replies)
        return [parts_in(result) for _, _, result in replies]

    def open_sessions(self, count):
        (opened,) = self.batch(*[part(100 + i, WRITE, sessions.OPEN) for i in range(count)])
        return [struct.unpack_from("<I", result, 1)[0] for _, _, result in opened]


def add(session):
    return sessions.command(session, 1, requests.add(b"n", 1))


def get(key):
    return requests.read(requests.get_query(key), LEADER)


def test_the_writes_of_a_batch_share_one_write_to_the_log_and_one_reply():
    desk = Desk()
    parts = [part(i, WRITE, add(session)) for i, session in enumerate(desk.open_sessions(12))]
    programs = desk.node.store.programs

    (replies,) = desk.batch(*parts)

    assert desk.node.store.programs == programs + 1
    sums = [(number, status, requests.add_result(result[1:])) for number, status, result in replies]
    assert sums == [(i, OK, i + 1) for i in range(12)]


def test_a_part_counts_once_when_it_is_repeated_in_a_batch_or_alone():
    desk = Desk()
    (session,) = desk.open_sessions(1)
    first = part(7, WRITE, add(session))

    (replies,) = desk.batch(first, first)

    assert len(replies) == 1
    assert desk.batch(first) == [replies] and desk.send(WRITE, 7, add(session)) == replies
    assert desk.node.own_kv.get(b"\1n") == b"1"


def test_long_results_are_spread_over_several_datagrams():
    desk = Desk()
    (session,) = desk.open_sessions(1)
    value = bytes(MAX_REPLY // 2 - 20)
    desk.send(WRITE, 1, sessions.command(session, 1, requests.put(b"k", value)))

    datagrams = desk.batch(*[part(i, READ, get(b"k")) for i in range(5)])

    assert [len(parts) for parts in datagrams] == [2, 2, 1]
    assert [p for parts in datagrams for p in parts] == [(i, OK, b"\1" + value) for i in range(5)]


def test_other_kinds_and_nested_batches_are_refused_and_a_cut_part_is_dropped():
    desk = Desk()
    nested = part(BATCH_NUMBER, READ, HOW + part(3, READ, get(b"k")))

    (replies,) = desk.batch(part(1, ADMIN, b"\1"), nested, part(4, WRITE, sessions.OPEN)[:-1])

    assert replies == [(1, BAD, b""), (BATCH_NUMBER, BAD, b"")]


@pytest.mark.parametrize("role", [access.READ, access.WRITE, access.ADMIN])
def test_no_batch_gets_another_credential_around_its_role_or_its_rate(role):
    desk = Desk(5, role)
    last = desk.node.core.log.last

    replies = desk.send(READ, BATCH_NUMBER, HOW + part(1, WRITE, sessions.OPEN))

    assert replies == [(BATCH_NUMBER, BAD, b"")] and desk.node.core.log.last == last
