"""A snapshot keeps pace with large batches of entries, in short turns; portable."""

from raft import requests
from raft.node.housekeeping import MAX_PACE_SLICES
from raft.state import sessions
from raft.storage.compaction import sectors_needed
from raft.wire.messages import COMMAND, MAX_DATA
from tests.support.portable.flash import RamFlash
from tests.support.portable.solo import SECTORS, Solo

PORTABLE = True

KEYS, VALUE_BYTES = 16, 900  # They nearly fill the store.
BATCH = 8


class Busy(Solo):
    """A node that never has a quiet moment, and whose clients always have a batch waiting.

    slice_ms: how long a slice takes by the node's clock. slices: written in the latest turn.
    """

    def __init__(self, sectors: int, slice_ms: int = 0) -> None:
        super().__init__(RamFlash(sectors))
        self.slices = self.written = self._unread_ms = 0
        self._slice_ms = slice_ms
        node = self.node
        self._step = node.compaction.step
        node.compaction.step = self._count_step  # type: ignore[method-assign]
        node.service.receive = self._receive  # type: ignore[method-assign]
        node.pass_time = self._pass_time  # type: ignore[method-assign]

    def turn(self) -> None:
        self.slices = 0
        self.node._hear_clients()

    def _pass_time(self) -> None:
        self.node.now += self._unread_ms
        self._unread_ms = 0

    def _count_step(self, applied: int) -> bool:
        has_written = bool(self._step(applied))
        if has_written:
            self.slices += 1
            self.written += self.node.compaction.writer is None
            self._unread_ms += self._slice_ms
        return has_written

    def _receive(self, count: int) -> None:
        for _ in range(BATCH):
            self.commands += 1
            put = requests.put(b"%d" % (self.commands % KEYS), bytes(VALUE_BYTES))
            command = sessions.command(self.session, self.commands, put)
            self.node.core.propose(COMMAND, sessions.entry(0, command))


def smallest_ring() -> int:
    return int(sectors_needed(Solo(RamFlash(SECTORS)).node.sessions.max_bytes))


def test_batches_never_fill_the_smallest_ring() -> None:
    busy = Busy(smallest_ring())

    while busy.written < 5:
        busy.turn()  # A command without room would raise.

        assert busy.slices <= MAX_PACE_SLICES


def test_a_slow_disk_gets_one_slice_a_turn_and_the_writers_wait_for_the_rest() -> None:
    busy = Busy(SECTORS, slice_ms=50)

    while busy.written < 2:
        busy.turn()

        assert busy.slices <= 1 and busy.node.store.has_room(MAX_DATA)


def test_a_debt_of_slices_goes_before_the_peers_datagrams() -> None:
    busy = Busy(SECTORS, slice_ms=50)
    while not busy.slices:
        busy.turn()
    inbox = busy.node.endpoint.inbox  # type: ignore[attr-defined]
    inbox.append(b"no message")

    turns = 0
    while inbox:
        busy.node.hear_peers()
        turns += 1

    assert 1 < turns == busy.slices
