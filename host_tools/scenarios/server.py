"""One node of a scenario: the shipped core over the shipped flash log, without a network."""

from host_tools.scenarios.driver import drive
from host_tools.scenarios.entries import commands_in, effects_of, restored, snapshot_of
from host_tools.scenarios.recording import Recording, Witness
from host_tools.virtual.hardware.nor import BLOCK_BYTES, NorFlash
from raft.consensus.raft import Raft
from raft.consensus.rpc import PRE_VOTE, VOTE, copy_of
from raft.members import founders
from raft.storage.log import Log
from raft.storage.ring import Compacted
from raft.storage.store import Store
from raft.wire.messages import MAX_PIECE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Sequence

    from host_tools.scenarios.entries import Entry
    from raft.consensus.ready import Ready
    from raft.consensus.rpc import Message

SECTORS = 32
ERASED = b"\xff" * BLOCK_BYTES


class MemoryFlash(NorFlash):
    """Only the sectors in use take memory. The store never crosses a sector's end."""

    def __init__(self, sectors: int) -> None:
        self.size = sectors * BLOCK_BYTES
        self._sectors: dict[int, bytearray] = {}

    def _read(self, at: int, buf: "bytearray | memoryview") -> None:
        sector, start = divmod(at, BLOCK_BYTES)
        buf[:] = self._sectors.get(sector, ERASED)[start : start + len(buf)]

    def _erase(self, at: int) -> None:
        self._sectors.pop(at // BLOCK_BYTES, None)

    def _program(self, at: int, buf: "bytes | memoryview") -> None:
        sector, start = divmod(at, BLOCK_BYTES)
        if sector not in self._sectors:
            self._sectors[sector] = bytearray(ERASED)
        self._sectors[sector][start : start + len(buf)] = buf


class Server:
    """Its state machine is the list `applied`. Without founders, it waits to be added.

    draw(low, high): chooses each election timeout. ram_bytes: of the log's cache. options: of the
    core. out: the messages that it has sent. reads: the (token, index) that it may answer.
    stored: its whole log as it was last written, with what a snapshot has replaced.
    unchecked: the lowest index of `stored` that has changed since the properties were checked.
    """

    def __init__(
        self, node: int, founders: "tuple[int, ...]", draw: "Callable[[int, int], int]",
        core: "type[Raft]" = Raft, ram_bytes: int = 0, **options: int,
    ) -> None:  # fmt: skip
        self.node, self.founders, self.ram_bytes = node, founders, ram_bytes
        self.recording = Recording()
        self._draw, self._core_class, self._options = draw, core, options
        self.replace_flash()

    def blank_flash(self) -> NorFlash:
        return MemoryFlash(SECTORS)

    def replace_flash(
        self, log: "Sequence[Entry]" = (), term: int = 0, vote: int = 0, doubt: int = 0
    ) -> None:
        """Start from a new flash that holds only this."""
        self.flash = self.blank_flash()
        if term or doubt:
            Store(self.flash, self.node).append(True, term, vote, 1, log, doubt)
        self.start()

    def start(self) -> None:
        """Power on: all that it knows is what its flash holds."""
        store = self.store = Store(self.flash, self.node)
        self.log = Log(store, self.ram_bytes)
        self.core = self._core_class(
            self.node, founders(self.founders), self.log, store.term, store.vote, self._draw,
            doubt=store.doubt, **self._options,  # type: ignore[arg-type]
        )  # fmt: skip
        self._witness = Witness(self)
        self.out: list[Message] = []
        self.applied: list[Entry] = []
        self.reads: list[tuple[object, int]] = []
        self._apply()
        self.stored = self.entries()
        self.is_down = False
        self.unchecked = 1
        self.checked_commit = 0
        self.recording.on_start(self)

    @property
    def role(self) -> str:
        return "down" if self.is_down else self.core.role_name()

    @property
    def term(self) -> int:
        return self.core.term

    @property
    def vote(self) -> int:
        return self.core.vote

    @property
    def voters(self) -> "list[int]":
        """Those of the last configuration in its log."""
        return list(self.core.members.voters)

    @property
    def terms(self) -> "list[int]":
        """The term of each entry in its log."""
        return [entry[0] for entry in self.entries()]

    @property
    def snapshot(self) -> int:
        """The last index that its snapshot stands for, or 0."""
        return self.log.snapshot().index

    @property
    def written(self) -> "list[str]":
        """The commands in its log."""
        return commands_in(self.stored)

    @property
    def committed(self) -> "list[str]":
        """The commands that it knows to be committed, and so has applied."""
        return effects_of(self.applied)

    def entries(self) -> "list[Entry]":
        """All entries of its log. Those that have left it are taken from `applied`."""
        found: list[Entry] = []
        while len(found) < self.log.last:
            try:
                found += self.log.slice(len(found) + 1, BLOCK_BYTES, 0)
            except Compacted:
                found.append(self.applied[len(found)])
        return found

    def wait(self, ms: int) -> None:
        """Let time pass, and the core decide what is due. `work` carries that out."""
        self.core.pass_time(ms)
        self._witness.before_tick()
        self.core.tick()

    def receive(self, m: "Message") -> None:
        if m.kind == VOTE or m.kind == PRE_VOTE:
            self._witness.on_vote_request(m)
        self.core.step(m)

    def work(self) -> None:
        """Carry out each Ready, and apply what is committed."""
        self._changed_from = 0
        drive(self.core, self._write, self._send, self._inspect)
        self._apply()
        if self._changed_from:
            self.unchecked = min(self.unchecked, self._changed_from)
        self._witness.on_core_stepped()
        self.recording.on_step(self, self._changed_from)

    def _inspect(self, ready: "Ready") -> None:
        self.reads.extend(ready.reads)

    def _write(self, ready: "Ready") -> None:
        self.store.write(ready)
        if ready.installed:
            replaced = self._read_snapshot()
            self.stored = replaced + (self.stored[len(replaced) :] if ready.keeps else [])
            self._changed_from = 1
        if ready.entries:
            self.stored[ready.first - 1 :] = list(ready.entries)
            self._changed_from = min(self._changed_from or ready.first, ready.first)

    def _send(self, messages: "list[Message]") -> None:
        self.out += [copy_of(m) for m in messages]

    def _apply(self) -> None:
        core = self.core
        if len(self.applied) < core.log.snapshot().index:
            self.applied = self._read_snapshot()
        while len(self.applied) < core.commit:
            entries = core.log.slice(len(self.applied) + 1, BLOCK_BYTES, 0)
            assert entries, "node %d has committed entries that it lacks" % self.node
            self.applied += entries[: core.commit - len(self.applied)]

    # Snapshots

    def compact(self, size: int = 0, fill: int = 0, keeps: bool = False) -> None:
        """Write a snapshot of all that is applied. size, fill: see `snapshot_of`.

        keeps: whether those entries stay readable, as on a board until it needs their sectors.
        """
        store, index = self.store, len(self.applied)
        data = snapshot_of(self.applied, size, fill, self.founders)
        self.log.coming = None  # as in compaction.py
        store.begin_snapshot(index, self.log.term(index))
        for at in range(0, len(data), MAX_PIECE):
            store.add_to_snapshot(data[at : at + MAX_PIECE])
        store.end_snapshot(keeps)
        if not keeps:  # The store has dropped all entries, also those after the snapshot.
            store.append(False, 0, 0, index + 1, self.stored[index:])
            self.log.stable(index)  # The log's cache lets go of them too.

    def _snapshot_data(self) -> bytes:
        data = b""
        while len(data) < self.store.snapshot.size:
            data += self.store.read_snapshot(len(data))
        return data

    def _read_snapshot(self) -> "list[Entry]":
        entries = restored(self._snapshot_data())
        assert len(entries) == self.store.snapshot.index
        return entries
