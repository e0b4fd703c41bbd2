"""Nodes for the core's tests, which a test can talk to by hand, or put into a `Scenario`. Portable.

Unlike those of the kit, they have a flash that can fail, and their messages pass the real codec.
"""

from binascii import crc32

from host_tools.scenarios.entries import entries
from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.server import Server
from raft.consensus.constants import CANDIDATE, ELECTION_MS, HEARTBEAT_MS, LEADER, PRE_CANDIDATE
from raft.limits import CACHED_BYTES
from raft.storage.store import Store
from raft.wire.messages import (
    APPEND,
    APPEND_REPLY,
    COMMIT,
    MAX_DATAGRAM,
    MAX_NUMBER,
    MAX_PIECE,
    PRE_VOTE_REPLY,
    SNAPSHOT,
    VOTE_REPLY,
    Codec,
    Message,
)
from tests.support.portable.flash import RamFlash
from tests.support.portable.sealing import codec as codec_of
from tests.support.portable.sealing import opened

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

CLUSTER = "test"
SECTORS = 16
LOW_MS, HIGH_MS = ELECTION_MS
CHECK = HIGH_MS // HEARTBEAT_MS  # heartbeats between two checks of the quorum
GRANTED = 1  # index of a reply that grants a vote
EARLY = (APPEND, COMMIT, SNAPSHOT)  # what a leader may send before its own log is written

_codecs: dict[int, Codec] = {}


def highest(low: int, high: int) -> int:
    """The election timeout of nodes that are to stand only when the test says so."""
    return high


def letter(kind: int, src: int, dst: int, term: int, index: int = 0, log_term: int = 0,
           commit: int = 0, ctx: int = 0,
           entries: "Sequence[tuple[int, int, bytes]]" = (),
           piece: "tuple[int, int, int, bytes] | None" = None) -> Message:  # fmt: skip
    """A message with these fields; piece: of a snapshot: offset, size, CRC-32, data."""
    m = Message()
    m.kind, m.src, m.dst, m.term, m.index = kind, src, dst, term, index
    m.log_term, m.commit, m.ctx = log_term, commit, ctx
    m.entries = entries  # type: ignore[assignment]
    if piece:
        m.offset, m.size, m.crc, m.data = piece
    return m


def frame(m: Message) -> bytes:
    """The datagram of a message, as its sender encodes it."""
    codec = _codec(m.src)
    return bytes(codec.frame(codec.encode(m)))


def message(datagram: bytes) -> Message:
    """The message of a datagram; it may be heard more than once, as if doubled on its way here."""
    return opened(datagram)


def carried(m: Message) -> list[tuple[int, int, bytes]]:
    """The entries of a message."""
    return list(m.entries)


def pieces(data: bytes) -> list[tuple[int, int, int, bytes]]:
    """A snapshot as it crosses the wire: offset, size, CRC-32 and data of each piece."""
    crc = crc32(data) & MAX_NUMBER
    return [
        (at, len(data), crc, data[at : at + MAX_PIECE]) for at in range(0, len(data), MAX_PIECE)
    ]


def _codec(node: int) -> Codec:
    if node not in _codecs:
        _codecs[node] = codec_of(node, CLUSTER)
    return _codecs[node]


def offsets(sent: list[Message], dst: int = 3) -> list[int]:
    """Where the pieces begin that were sent to a node."""
    return [m.offset for m in sent if m.kind == SNAPSHOT and m.dst == dst]


class Member(Server):
    """terms: of the entries that its log holds at the start; term, vote: its hard state then."""

    def __init__(self, node: int, voters: tuple[int, ...], terms: tuple[int, ...] = (),
                 term: int = 0, vote: int = 0, draw: "Callable[[int, int], int]" = highest,
                 ram_bytes: int = CACHED_BYTES, sectors: int = SECTORS,
                 **options: "int | bool") -> None:  # fmt: skip
        self._sectors = sectors
        super().__init__(node, voters, draw, ram_bytes=ram_bytes, **options)
        if terms or term:
            self.replace_flash(entries(1, *terms), term or terms[-1], vote)

    def blank_flash(self) -> RamFlash:
        return RamFlash(self._sectors)

    def start(self) -> None:
        self.flash = self.flash.copy()
        super().start()

    def _inspect(self, ready) -> None:
        assert all(m.kind in EARLY for m in ready.early)
        assert not any(m.kind in EARLY for m in ready.after)
        super()._inspect(ready)

    def _send(self, letters: list[Message]) -> None:
        for m in letters:
            datagram = frame(m)
            assert len(datagram) <= MAX_DATAGRAM
            self.out.append(message(datagram))

    def take(self) -> list[Message]:
        """The messages it has sent since the last time."""
        sent, self.out = self.out, []
        return sent

    def tick(self, ms: int) -> list[Message]:
        """Let time go by; what it sends then."""
        self.wait(ms)
        self.work()
        return self.take()

    def hear(self, kind: int, src: int, term: int, index: int = 0, log_term: int = 0,
             commit: int = 0, ctx: int = 0,
             entries: "Sequence[tuple[int, int, bytes]]" = (),
             piece: "tuple[int, int, int, bytes] | None" = None) -> list[Message]:  # fmt: skip
        """Let it hear one message; what it sends then."""
        m = letter(kind, src, self.node, term, index, log_term, commit, ctx, entries, piece)
        self.receive(message(frame(m)))
        self.work()
        return self.take()

    def stand(self) -> list[Message]:
        """Let its election timeout pass; what it sends then."""
        return self.tick(HIGH_MS)

    def lead(self) -> list[Message]:
        """Let it win an election with the votes it needs; what it sends then."""
        core = self.core
        sent = self.stand()
        for voter in core.members.voters:
            if core.role == PRE_CANDIDATE and voter != self.node:
                sent = self.hear(PRE_VOTE_REPLY, voter, core.term + 1, GRANTED)
        for voter in core.members.voters:
            if core.role == CANDIDATE and voter != self.node:
                sent = self.hear(VOTE_REPLY, voter, core.term, GRANTED)
        assert core.role == LEADER
        return sent

    def replicate(self) -> None:
        """Let all others acknowledge all that it has as a leader."""
        self.work()
        self.out.clear()
        for peer in self.core.members.voters:
            if peer != self.node:
                self.replicate_to(peer)

    def replicate_to(self, peer: int) -> None:
        """Let this one acknowledge all that it has as a leader."""
        self.hear(APPEND_REPLY, peer, self.core.term, index=self.log.last, ctx=1)

    def hard_state(self) -> tuple[int, int]:
        """(term, vote) that a power cut at this moment would leave."""
        store = Store(self.flash.copy(), self.node)
        return store.term, store.vote


def settled_leader(
    voters: tuple[int, ...] = (1, 2, 3), terms: tuple[int, ...] = (), sectors: int = SECTORS,
    **options: "int | bool",
) -> Member:  # fmt: skip
    """Node 1, which leads and has committed all that it has; its rounds so far are 1 and 2."""
    node = Member(1, voters, terms=terms, sectors=sectors, **options)  # type: ignore[arg-type]
    node.lead()
    node.replicate()
    return node


class Group(Scenario):
    """A scenario of Members, also of those that join later."""

    def __init__(self, count, draw=highest, ram_bytes=CACHED_BYTES, **options):
        self._draw_timeout, self._ram_bytes = draw, ram_bytes
        super().__init__(count, **options)

    def new_server(self, node, founders):
        draw, ram_bytes = self._draw_timeout, self._ram_bytes
        return Member(node, founders, draw=draw, ram_bytes=ram_bytes, **self._options)


def settled(count: int = 3, **options) -> Scenario:
    """Node 1 leads, and all know what is committed."""
    group = Group(count, **options)
    group.elect(1)
    group.beat(1)
    return group


def pass_term(group: Scenario, candidate: int) -> None:
    """All that are up have voted for a node in a new term, and hear no more of it."""
    for member in group.up():
        member.store.append(True, member.core.term + 1, candidate, 0, ())
        group.restart(member.node)


def far_behind(size: int = 0, count: int = 3) -> Scenario:
    """Node 1 leads; the last node is down, and what it lacks is only in the others' snapshots.

    These stand for the entries 1 to 11 and have `size` bytes at least; it has the first entry.
    """
    group = settled(count, ram_bytes=0)
    group.crash(count)
    for i in range(10):
        group.propose(1, b"command %d" % i)
        group.deliver_all()
    group.beat(1)
    for member in group.up():
        group.compact(member.node, size)
    return group
