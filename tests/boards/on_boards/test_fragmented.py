"""A node allocates nothing large after its start: it works in a heap that has no large piece."""

from contextlib import suppress

import pytest

from host_tools.client import Client, ClusterError, operations
from host_tools.toolchain import building
from tests.boards import callers, deployed
from tests.boards.greenhouse import Greenhouse
from tests.boards.watched import Watched
from tests.boards.world import IN_WORLD, SCARCE_HEAP
from tests.cluster.scenario import Checker

pytestmark = pytest.mark.slow

KEYS = [b"settings/%02d" % number + b"k" * 53 for number in range(24)]
RING_BYTES = 256 * 1024


def value(number):
    return b"%01024d" % number


class Fragmented(Greenhouse):
    def __init__(self, folder):
        program = IN_WORLD.with_name("fragmented.py")
        super().__init__(folder, 3, {}, SCARCE_HEAP, program=program, is_measured=True)
        symbols, checker = deployed.build(self.described, 1).symbols, Checker()
        self.watched = {board.id: Watched(board, symbols, checker) for board in self.boards}
        self.values = {}
        self.world.air.lost = 0  # or a watch may move to a node that has no history yet

    def ask(self, work, *arguments):
        def with_client():
            with Client(self.described.path, 20) as client:
                work(client, *arguments)
                self.leader = client.members().leader

        try:
            self.do(with_client)
        finally:
            for watched in self.watched.values():
                watched.look()
                assert not watched.problems, (watched.problems, watched.last_words())

    def put(self, client, count):
        for number in range(count):
            key = KEYS[number % len(KEYS)]
            self.values[key] = value(self.world.timeline.now)
            client.put(key, self.values[key])

    def find_copies(self, client, node):
        for key, expected in self.values.items():
            while True:
                with suppress(ClusterError):  # it is starting
                    if client.local(key, node).value == expected:
                        break
                callers.sleep(500)


@pytest.fixture
def house(tmp_path):
    building.forget()
    house = Fragmented(tmp_path)
    yield house
    house.end()
    callers.give_back()
    assert all("the heap is cut" in board.log.read_text() for board in house.boards)


def test_the_longest_keys_and_values_watches_and_the_status(house):
    def work(client):
        house.put(client, len(KEYS))
        assert client.keys(b"settings/") == sorted(KEYS)
        assert client.perform(operations.items, b"settings/") == house.values
        with client.watch(b"settings/") as watch:
            house.put(client, 5)
            changes = [next(watch) for _ in range(5)]
        assert [(change.key, change.value) for change in changes] == [
            (key, house.values[key]) for key in KEYS[:5]
        ]
        assert len(client.statuses()) == 3
        assert client.get(KEYS[0]) == house.values[KEYS[0]]
        assert client.cas(KEYS[0], house.values[KEYS[0]], value(1))
        assert not client.cas(KEYS[0], value(2), value(3))
        assert client.add("count", 2) == 2 and client.delete(KEYS[1])
        assert [client.local(KEYS[2], node).value for node in (1, 2, 3)] == [
            house.values[KEYS[2]]
        ] * 3

    house.ask(work)


def test_elections_and_snapshots_in_both_directions(house):
    house.ask(house.put, len(KEYS))
    for _ in range(2):
        leader = house.watched[house.leader]
        leader.cut_power()
        house.ask(house.put, RING_BYTES // 1024)  # so the log that it lacks is erased
        leader.restore_power()
        house.ask(house.find_copies, leader.board.id)
        assert leader.snapshots >= 1
    assert sum(watched.elections for watched in house.watched.values()) >= 3
