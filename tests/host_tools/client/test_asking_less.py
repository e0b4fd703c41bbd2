"""Several keys in one request, and how long a client waits for a slow node's status."""

import heapq
import random
from itertools import count

import pytest

from host_tools.client import Client, operations
from host_tools.client.transport.protocol import Exchange
from host_tools.config.cluster import LOOPBACK, Cluster, Member
from host_tools.raftlib import access, messages, records, requests
from tests.support.clients.client_time import client_time  # noqa: F401
from tests.support.clients.fake import fake_cluster, leads
from tests.support.portable import sealing
from tests.support.portable.keys import SECRET
from tests.support.processes.clusters import write

BATCH = bytes((messages.ANY, records.NO_NAME, records.BATCH))


def test_many_keys_give_what_single_reads_give(tmp_path):
    rng, leader = random.Random(1), leads(1)
    keys = [rng.randbytes(rng.choice([1, 2, 9, 64])) for _ in range(120)]
    stored = {key: rng.randbytes(rng.choice([0, 1, 60, 1024])) for key in keys[:90]}
    for key, value in stored.items():
        leader.machine.apply(requests.put(key, value), 0)
    rng.shuffle(keys)

    with fake_cluster(tmp_path / "cluster.toml", leader) as fake, Client(fake.file) as client:
        found = client.perform(operations.get_many, [b"", bytes(65), *keys, *keys])

    assert found == stored
    reads = {one.number for one in fake.requests if one.kind == messages.READ}
    assert len(reads) < len(keys) / 3
    assert max(len(one.payload) for one in fake.requests) <= 1 + operations.BATCH_BYTES


class Boards:
    """Stands in for a client's socket and clock. took_s: by node; None if it is dead."""

    def __init__(self, folder, took_s):
        self.took_s, self.now, self.lost = took_s, 100.0, 0
        self.requests = dict.fromkeys(took_s, 0)
        self._gates = {node: sealing.gate(node, "test") for node in took_s}
        self._replies, self._order = [], count()
        members = {node: Member(node, LOOPBACK, node, 100 + node) for node in took_s}
        cluster = Cluster(folder / "cluster.toml", "test", members)
        write(cluster, keys=(SECRET,))
        self._asks = Exchange(cluster, 10.0, lambda: self.now)
        self._asks.open(self)

    def setsockopt(self, *option):
        pass

    def sendto(self, data, address):
        node = address[1] - 100
        if self.took_s.get(node) is None:
            return
        gate = self._gates[node]
        kind, number, _, guest = gate.hear(bytes(data))
        if kind == access.UNKNOWN:
            at, reply = self.now, (messages.STALE, 0, gate.challenge)
        else:
            at, reply = self.now + self.took_s[node], (messages.OK, 0, b"{}")
            self.requests[node] += 1
        if self.lost:
            self.lost -= 1
            return
        frame = bytes(gate.frame(gate.reply(guest, number, *reply)))
        heapq.heappush(self._replies, (at, next(self._order), frame, address))

    def statuses(self, wait_s):
        """The nodes that have replied, and how long that took."""
        self.requests, began = dict.fromkeys(self.took_s, 0), self.now
        return list(
            self._run(operations.statuses(self._asks, None, began + wait_s))
        ), self.now - began

    def read(self, node):
        self._run(operations.get(self._asks, b"key", node))

    def _run(self, steps):
        asks, question = self._asks, None
        try:
            while True:
                question = asks.step(steps, question)
                while not (question.answers or question.is_over):
                    self._wait()
        except StopIteration as e:
            return e.value

    def _wait(self):
        if self._replies and self._replies[0][0] <= self._asks.wake_at:
            at, _, frame, address = heapq.heappop(self._replies)
            self.now = max(self.now, at)
            self._asks.hear(frame, address)
        else:
            self.now = max(self.now, self._asks.wake_at)
            self._asks.go_on()


def test_a_node_that_runs_is_waited_for_and_a_dead_one_is_not(tmp_path):
    assert Boards(tmp_path, {1: 0.1, 2: 2.0, 3: None}).statuses(1) == ([1, 2], pytest.approx(2))
    assert Boards(tmp_path, {1: 0.1, 2: None}).statuses(1) == ([1], pytest.approx(1))
    assert Boards(tmp_path, {1: 60}).statuses(1) == ([], pytest.approx(operations.PAGE_S))


def test_a_new_client_gives_a_board_time_for_its_first_status(tmp_path):
    boards = Boards(tmp_path, {1: 0.4, 2: None})

    assert boards.statuses(1)[0] == [1] and boards.requests[1] == 1


def test_a_node_that_has_just_served_a_read_is_waited_for(tmp_path):
    boards = Boards(tmp_path, {1: 0.01})
    boards.read(1)
    boards.took_s[1] = 2.0

    assert boards.statuses(1)[0] == [1]


@pytest.mark.parametrize("took_s", [0.3, 0.8, 1.3])
def test_a_slow_node_gets_one_request_once_its_time_is_known(tmp_path, took_s):
    boards = Boards(tmp_path, {1: 0.01, 2: took_s, 3: None})
    boards.statuses(1)

    for _ in range(3):
        assert boards.statuses(1)[0] == [1, 2]
        assert boards.requests[2] == 1


def test_a_lost_reply_does_not_make_a_slow_node_look_dead(tmp_path):
    boards = Boards(tmp_path, {1: 0.6})
    for _ in range(3):
        boards.statuses(1)
    boards.lost = 1

    assert boards.statuses(1)[0] == [1] and boards.requests[1] == 2
