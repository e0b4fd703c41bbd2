"""A node with a small heap leaves long values in its flash log (raft/state/blobs.py)."""

from random import Random

import pytest

import raft.node.node
import raft.storage.log
from raft import requests
from raft.node import housekeeping, wiring
from raft.node.node import Node
from raft.refusals import Full
from raft.state import kv, sessions
from raft.state.blobs import SHORT_VALUE
from raft.storage.ring import RESERVE
from raft.wire.messages import COMMAND
from tests.support.portable.events import Calls
from tests.support.portable.flash import RamFlash
from tests.support.portable.keys import SECRET
from tests.support.portable.solo import found, offline

LENGTHS = 0, 1, SHORT_VALUE, SHORT_VALUE + 1, 100, 490, 512, 700, kv.MAX_VALUE


@pytest.fixture(autouse=True)
def small_heap(monkeypatch):
    for module in (raft.node.node, housekeeping, wiring, raft.storage.log):
        monkeypatch.setattr(module, "SMALL_HEAP", True)


class Board:
    """A cluster of one. events: their names."""

    def __init__(self, sectors=64):
        self.flash = RamFlash(sectors)
        self.events = []
        self.start()

    def start(self):
        nodes = {"1": {"host": "127.0.0.1", "port": 0, "client_port": 0}}
        config = {"id": 1, "cluster": "c", "keys": [SECRET], "nodes": nodes}
        config |= {"state_kb": 8, "flash_kb": 32}
        self.node = node = Node(
            config, events=Calls(lambda what, **facts: self.events.append(what))
        )
        node.open(self.flash)
        offline(node)
        node.core.tick(1000)
        node._drive()
        while node.applied < node.core.log.last:
            node._drive()
        for _ in range(2):  # it announces its room, and logs the table
            found(node)
        self.kv, self.number = node.own_kv, 0
        self._log(sessions.OPEN)
        self.session = node.applied

    def _log(self, command):
        while not self.node.core.log.has_room(1200, RESERVE):  # a client would be told BUSY
            assert self.node.compaction.step(self.node.applied)
        self.node.core.propose(COMMAND, sessions.entry(0, command))
        self.node._drive()

    def do(self, payload):
        self.number += 1
        self._log(sessions.command(self.session, self.number, payload))
        self.node._use_quiet()

    def get(self, key):
        return self.kv.get(bytes((len(key),)) + key)

    def fill(self, length):
        """How many values of that length it takes."""
        for number in range(10_000):
            try:
                self.do(requests.put(b"%d-%04d" % (length, number), bytes(length)))
            except Full:
                return number
        raise AssertionError("it is never full")

    def wrap_ring(self):
        end = self.node.store.newest + self.node.store.sectors
        while self.node.store.newest <= end:
            self.do(requests.cas(b"1024-0001", b"other", bytes(1000)))

    def damage(self, value):
        data = bytearray(4096)
        self.flash.readblocks(0, data, 0)
        data[data.index(value)] ^= 1
        self.flash.ioctl(6, 0)
        self.flash.writeblocks(0, data, 0)


@pytest.mark.parametrize("seed", range(3))
def test_values_outlive_snapshots_restarts_and_bad_sectors_and_none_is_in_ram(seed):
    random, board, model = Random(seed), Board(), {}
    keys = [b"%d" % number * random.choice((1, 5, 32)) for number in range(10, 40)]
    for step in range(2500):
        # A third of the keys is written only at first, so that snapshots have to move their values.
        key = random.choice(keys[10:] if step > 100 else keys)
        value = random.randbytes(random.choice(LENGTHS))
        if random.random() < 0.1:
            board.do(requests.delete(key))
            model.pop(key, None)
        else:
            is_cas = random.random() < 0.3
            board.do(
                requests.cas(key, model.get(key), value) if is_cas else requests.put(key, value)
            )
            model[key] = value
        if step % 97 == 0:
            board.flash.bad = {random.randrange(64)}
        if step % 701 == 700:
            board.start()
        if step % 20 == 0:
            assert {key: board.get(key) for key in keys} == dict.fromkeys(keys) | model
            assert max(map(len, board.kv.snapshot())) <= 1 + kv.MAX_KEY + SHORT_VALUE

    assert board.node.store.newest > 3 * 64 and "flash_fault" in board.events
    long = [value for value in model.values() if len(value) > SHORT_VALUE]
    assert board.kv.outside == sum(map(kv.outside_of, map(len, long)))


def test_a_board_holds_32_kb_of_long_values_and_goes_on_when_it_is_full():
    board = Board()

    assert board.fill(kv.MAX_VALUE) * kv.MAX_VALUE > 32 * 1024
    board.fill(1)
    board.wrap_ring()
    board.do(requests.put(b"1024-0000", b"x" * kv.MAX_VALUE))
    board.start()

    assert board.get(b"1024-0000") == b"x" * kv.MAX_VALUE
    assert 0 <= board.kv.free() < 100 and "overfull" not in board.events


def test_short_values_have_only_the_room_in_ram():
    board = Board()

    board.fill(SHORT_VALUE)

    assert 8 * 1024 - 200 < board.kv.used <= 8 * 1024


def test_a_small_partition_gives_less_room_in_flash():
    assert [Board(sectors).kv.flash_bytes for sectors in (30, 46, 64)] == [0, 16384, 32768]


def test_a_damaged_value_is_neither_returned_nor_copied_into_a_snapshot():
    board = Board()
    board.do(requests.put(b"key", b"precious" * 20))
    board.damage(b"precious" * 20)

    with pytest.raises(OSError, match="damaged"):
        board.get(b"key")
    assert "crash" in board.events  # so the node restarts, and recovery finds the damage

    board.node.compaction.wanted = board.node.applied
    with pytest.raises(OSError, match="damaged"):
        board.node.compaction.step(board.node.applied)
    assert board.node.store.snapshot.index == 0


def test_a_change_whose_value_was_erased_is_lost_and_one_that_is_current_is_not():
    board = Board()
    board.node.keep_changes()
    changes, before = board.node.changes, board.node.applied
    for value in (b"old" * 99, b"new" * 99):
        board.do(requests.put(b"key", value))
    old, new = changes.since(before, b"k")
    assert changes.read(old) == (before + 1, b"key", b"old" * 99)

    board.wrap_ring()

    assert changes.read(old) is None and changes.floor == before + 1
    assert changes.read(new) == (before + 2, b"key", b"new" * 99)


def test_a_follower_rescues_a_long_command_only_if_it_was_written(monkeypatch):
    monkeypatch.setattr("raft.consensus.forwarding.SMALL_HEAP", True)
    board = Board()
    node, log = board.node, board.node.core.log
    node.core.give_way()
    first, rescued = log.last + 1, []
    node.core.forwarding.forward = rescued.extend
    commands = [sessions.entry(0, sessions.command(9, number, bytes(500))) for number in (1, 2)]
    log.append((log.last_term, COMMAND, commands[0]))
    node._drive()
    log.append((log.last_term, COMMAND, memoryview(bytearray(commands[1]))))

    node.core.forwarding.rescue(first)

    assert [node.store.blobs.load(data) for _, _, data in rescued] == commands[:1]
