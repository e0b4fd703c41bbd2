"""What a node answers to clients when the members change around it, and when others come."""

from raft import requests
from raft.consensus.notices import STREAM
from raft.node.node import Node
from raft.refusals import Refused
from raft.state import sessions
from raft.wire import access
from raft.wire.client_codec import Caller
from raft.wire.messages import (
    ANY,
    APPEND,
    APPEND_REPLY,
    COMMAND,
    LOST,
    NOT_LEADER,
    OK,
    OUT,
    PRE_VOTE_REPLY,
    READ,
    READ_REPLY,
    REFUSED,
    VOTE_REPLY,
    WRITE,
)
from tests.firmware.consensus.nodes import CLUSTER, letter
from tests.support.portable.asserts import raises
from tests.support.portable.events import Calls
from tests.support.portable.flash import RamFlash
from tests.support.portable.keys import SECRET
from tests.support.portable.sealing import caller_of, codec_to
from tests.support.portable.solo import SECTORS, Wire, found, offline

PORTABLE = True

CLIENT = ("127.0.0.1", 9)


class Clients:
    """Stands in for the socket of a node's clients: requests to come, and what was answered."""

    received = sent = errors = 0

    def __init__(self) -> None:
        self.requests: list[bytes] = []
        self.answers: list[bytes] = []

    def receive_from(self, most: int) -> "tuple[bytes, tuple[str, int]] | None":
        return (self.requests.pop(0), CLIENT) if self.requests else None

    def send(self, data: memoryview, address: object) -> None:
        self.answers.append(bytes(data))


class Apart(Wire):
    """A socket of which each datagram is read by itself."""

    def is_empty(self) -> bool:
        return True


def second_of_three() -> Node:
    place = {"host": "127.0.0.1", "port": 0, "client_port": 0}
    nodes = {node: place for node in "123"}
    config = {"id": 2, "cluster": CLUSTER, "keys": [SECRET], "nodes": nodes}
    node = Node(config, events=Calls())
    node.open(RamFlash(SECTORS))
    node.core.election_elapsed = 0  # Its peers send no hellos, so it would wait for them.
    offline(node)
    return node


def test_a_command_is_applied_before_the_answers_beyond_a_majority_are_read() -> None:
    node = second_of_three()
    node.endpoint = Apart()
    core, inbox = node.core, node.endpoint.inbox
    codecs = [codec_to(node, peer) for peer in (1, 3)]

    def both_say(kind: int, index: int) -> None:
        for codec in codecs:
            n = codec.encode(letter(kind, codec.node, 2, 1, index))
            inbox.append(memoryview(bytearray(codec.frame(n))))
        node.hear_peers()

    core.tick(1000)
    node._drive()
    both_say(PRE_VOTE_REPLY, 1)
    both_say(VOTE_REPLY, 1)
    for _ in range(STREAM + 3):  # also once the news of commits is held back
        both_say(APPEND_REPLY, core.log.last)

        assert node.applied == core.log.last and len(inbox) == 1
        node.hear_peers()
        core.propose(COMMAND, sessions.entry(0, sessions.OPEN))
        node._drive()


def test_who_waits_for_a_read_at_a_node_that_is_out_is_sent_elsewhere() -> None:
    node = second_of_three()
    clients = node.service.endpoint = Clients()
    client = caller_of(node)
    node.core.step(letter(APPEND, 1, 2, 1))
    node._drive()

    query = bytes((ANY,)) + requests.get_query(b"k")
    clients.requests.append(bytes(client.frame(client.request(2, READ, 7, query))))
    node._hear_clients()
    assert clients.answers == []  # the leader is asked
    node.core.step(letter(OUT, 3, 2, 1, index=9))
    node._drive()

    (answer,) = [client.read(data) for data in clients.answers]
    assert answer is not None and answer[1:3] == (7, NOT_LEADER)
    # and whoever asks now is told so at once
    clients.requests.append(bytes(client.frame(client.request(2, READ, 8, query))))
    node._hear_clients()
    last = client.read(clients.answers[-1])
    assert last is not None and last[1:3] == (8, NOT_LEADER)


def test_an_overfull_follower_sends_reads_on_instead_of_keeping_them() -> None:
    node = second_of_three()
    clients = node.service.endpoint = Clients()
    client = caller_of(node)
    node.core.step(letter(APPEND, 1, 2, 1))
    node._drive()
    node.core.overfull_sectors = 2  # it applies nothing, so it could never answer

    query = bytes((ANY,)) + requests.get_query(b"k")
    clients.requests.append(bytes(client.frame(client.request(2, READ, 7, query))))
    node._hear_clients()

    assert [client.read(data)[1:3] for data in clients.answers] == [(7, NOT_LEADER)]


def test_nobody_writes_in_the_session_of_another_credential() -> None:
    node = alone()
    owner, thief = caller_of(node, access.WRITE, 5), caller_of(node, access.WRITE, 6)
    clients = node.service.endpoint = Clients()

    def ask(client: Caller, number: int, payload: bytes) -> tuple[int, bytes]:
        clients.requests.append(bytes(client.frame(client.request(1, WRITE, number, payload))))
        node._hear_clients()
        reply = client.read(clients.answers[-1])
        assert reply is not None and reply[1] == number
        return reply[2], reply[4]

    status, result = ask(owner, 9, sessions.OPEN)
    assert status == OK
    session = int.from_bytes(result[1:5], "little")
    put = sessions.command(session, 1, requests.put(b"k", b"v"))

    assert ask(thief, 2, put)[0] == REFUSED
    assert ask(owner, 2, put)[0] == OK
    assert ask(thief, 3, put)[0] == REFUSED  # the result, too, is the owner's alone
    assert ask(owner, 3, put)[0] == OK


def alone() -> Node:
    """A node that is its own cluster, and leads it."""
    place = {"host": "127.0.0.1", "port": 0, "client_port": 0}
    config = {"id": 1, "cluster": CLUSTER, "nodes": {"1": place}, "keys": [SECRET]}
    node = Node(config, events=Calls())
    node.open(RamFlash(SECTORS))
    offline(node)
    node.core.tick(1000)
    node._drive()
    found(node)
    return node


def test_copies_of_a_request_open_one_session_whenever_they_come() -> None:
    node = alone()
    clients = node.service.endpoint = Clients()
    client = caller_of(node)

    def answer(number: int) -> "tuple[int, int, int, int, bytes]":
        n = client.request(node.id, WRITE, number, sessions.OPEN)
        clients.requests.append(bytes(client.frame(n)))
        node._hear_clients()
        reply = client.read(clients.answers.pop())
        assert reply is not None
        return reply

    before = node.core.log.last
    first = answer(7)
    assert first[2] == OK
    assert answer(7) == first
    assert node.core.log.last == before + 1

    other = answer(8)
    assert other[2] == OK and other[4] != first[4]
    assert node.core.log.last == before + 2


def send(node: Node, client: Caller, kind: int, number: int, payload: bytes) -> "list[bytes]":
    """Returns the list that gets the node's replies."""
    clients = node.service.endpoint = Clients()
    clients.requests.append(bytes(client.frame(client.request(node.id, kind, number, payload))))
    node._hear_clients()
    return clients.answers


def receive(node: Node, message) -> None:
    node.core.step(message)
    node._drive()


def test_a_read_waits_until_the_entry_at_its_index_is_applied() -> None:
    node = second_of_three()
    client = caller_of(node)
    entries = [(1, COMMAND, sessions.entry(0, sessions.OPEN))]
    receive(node, letter(APPEND, 1, 2, 1))
    replies = send(node, client, READ, 7, bytes((ANY,)) + requests.get_query(b"k"))

    receive(node, letter(READ_REPLY, 1, 2, 1, index=1, ctx=node.core.read_requests.last_id))
    assert replies == []
    receive(node, letter(APPEND, 1, 2, 1, commit=1, entries=entries))

    assert [client.read(data)[1:3] for data in replies] == [(7, OK)]


def test_a_write_in_the_log_of_a_deposed_leader_has_an_unknown_outcome() -> None:
    node = second_of_three()
    client = caller_of(node)
    node.core.tick(1000)
    node._drive()
    for kind in PRE_VOTE_REPLY, VOTE_REPLY, APPEND_REPLY:
        receive(node, letter(kind, 1, 2, 1, 1))
    for _ in range(100):  # until it has logged the cluster's table
        node._propose_due()
        node._drive()
        receive(node, letter(APPEND_REPLY, 1, 2, 1, node.core.log.last))
    replies = send(node, client, WRITE, 7, sessions.OPEN)
    assert node.core.log.last == node.applied + 1

    receive(node, letter(APPEND, 3, 2, 2))

    assert [client.read(data)[1:3] for data in replies] == [(7, LOST)]


def test_two_clusters_give_different_ids_to_sessions_at_the_same_index() -> None:
    indexes, ids = set(), set()
    for node in alone(), alone():
        client = caller_of(node)
        (reply,) = send(node, client, WRITE, 7, sessions.OPEN)
        indexes.add(node.applied)
        ids.add(bytes(client.read(reply)[4][1:5]))

    assert len(indexes) == 1 and len(ids) == 2


def test_no_command_gets_an_index_beyond_the_documented_last_one() -> None:
    node, data = alone(), sessions.entry(0, sessions.OPEN)
    node.core.log.last = (1 << 30) - (1 << 20) - 1
    node.core.admit(data)

    node.core.log.last += 1

    assert "last index" in str(raises(Refused, node.core.admit, data))
