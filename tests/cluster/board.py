"""One node of a simulated cluster and its hardware: flash, clock, power, sockets; portable."""

from raft.node import wiring
from raft.node.founding.claims import FRESH, LATE, claim_in, record_of
from raft.node.node import Node
from raft.node.server.reaper import reap
from raft.storage.ring import StoreError
from raft.wire.handshake import Greeter
from raft.wire.messages import APPEND_REPLY, Message
from raft.wire.udp import MAX_SEARCHES, Endpoint
from tests.cluster.clients import PEERS
from tests.cluster.invariants import Violation
from tests.cluster.life import Life
from tests.cluster.watched import EagerCompaction, WatchedLog, WatchedMachine, WatchedStore
from tests.firmware.storage.model import Install, Model, Write
from tests.support.portable.dice import small
from tests.support.portable.events import Calls
from tests.support.portable.flash import SECTOR_BYTES, PowerCut, RamFlash

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from tests.cluster.simulator import World

US = 1000  # microseconds of a millisecond: virtual time is counted in the former


class Board:
    """One node's hardware: flash, clock, power. What survives a crash is here."""

    NAME = "simulated"  # as an interpreter's

    def __init__(self, world: "World", number: int) -> None:
        self.world = world
        self.id = number
        self.name = "n%d" % number
        self.dice = world.dice_of(number)
        self.flash = RamFlash(world.plan.sectors)
        if world.plan.old_flash:
            junk = self.dice.bytes(256) * (SECTOR_BYTES // 256)
            for sector in range(world.plan.sectors):
                self.flash.fill(sector, junk)
        # Its ms in 1,000 ms of virtual time
        self.rate = world.decides(self.name, "clock", 1000, self.dice.draw(900, 1100))
        self.node: SimNode | None = None
        self.life: Life | None = None
        self.lives = 0
        self.disk = Model()  # what its flash has to hold
        self.identity = 0  # of its flash, as remembered elsewhere
        self.note = b""  # of its log, as kept elsewhere
        self.has_lost = False  # something that its flash held, since it was last up
        self.write: Write | Install | None = None  # or may hold: what the last crash has cut
        self.is_installed = number in world.plan.voters
        self.joins = False  # it waits until it is added: no founder
        self.busy_until = 0
        self.sends = -1  # datagrams until the power fails; -1 for ever
        self.inbox: list[bytes] = []
        self.requests: list[tuple[bytes, tuple[int, int]]] = []
        self.is_woken = False
        self.incarnations: list[bytes] = []  # of all its lives

    def load(self) -> int:
        return self.identity

    def save(self, identity: int) -> None:
        self.identity = identity

    def load_note(self) -> bytes:
        return self.note

    def save_note(self, note: bytes) -> None:
        self.note = note

    def on_write(self, store: WatchedStore) -> None:
        """Odd nodes note each write, as a computer does. The others' notes lag, as a board's do."""
        if self.id % 2 or not store.programs % 16:
            self.note = store.note()

    def draw(self, low: int, high: int) -> int:
        """What the driver wants of an interpreter."""
        drawn = self.dice.draw(low, high)
        if [low, high] != self.world.plan.election_ms:
            return drawn
        of_all = self.id * (high - low) // (len(self.world.plan.voters) + 1)
        return self.world.decides(self.name, "timeout", min(low + of_all, high), drawn)

    def ticks_ms(self) -> int:
        return small(self.world.now // US * self.rate // 1000)

    def power_on(self) -> None:
        self.busy_until = 0
        self.sends = -1
        self.inbox.clear()
        self.requests.clear()
        self.is_woken = False
        self.node = SimNode(self)
        self.life = Life(self.world.watch, self.node, self.disk, self.write, self.has_lost)
        self.has_lost = False
        self.disk = self.life.disk
        self.write = None

    def power_off(self) -> None:
        assert self.life
        try:
            self.life.look()
        except StoreError:
            if not self.has_lost:
                raise
        self.life.end()
        self.write = self.life.write
        self.node = None
        self.life = None
        self.lives += 1
        self.flash = self.flash.copy()


class Socket(Endpoint):
    """The driver's UDP endpoint without a socket."""

    def __init__(
        self, board: Board, address: tuple[int, int], buf: bytes = b"", heads: "tuple[()]" = (),
        host: str = "",
    ) -> None:  # fmt: skip
        self._board = board
        self.joins = board.world.plan.joins_datagrams
        super().__init__(address, buf, heads)

    def _open(self) -> None:
        """There is nothing to be opened."""

    def _read(self) -> bool:
        """The next datagram, or as many as MicroPython's `readinto` would join and cut off."""
        self._next = self._end = 0
        self._searches = MAX_SEARCHES
        inbox = self._board.inbox
        while inbox and self._end < len(self._buf):
            datagram = inbox.pop(0)[: len(self._buf) - self._end]
            self._view[self._end : self._end + len(datagram)] = datagram
            self._end += len(datagram)
            if not self.joins:
                break
        return self._end > 0

    def receive_from(self, most: int) -> tuple[bytes, tuple[int, int]] | None:
        return self._board.requests.pop(0) if self._board.requests else None

    def send(self, data: memoryview, address: tuple[int, int]) -> None:
        board = self._board
        if address[1] == PEERS:
            if board.sends == 0:
                raise PowerCut("before a datagram is sent")
            board.sends -= board.sends > 0
        board.world.send(self._address, address, bytes(data))


class SimGreeter(Greeter):
    """Where a node's number is the last one of its host."""

    def _find(self, host: str, port: int) -> tuple[int, int]:
        return int(host.split(".")[-1]), port


class SimNode(Node):
    """The shipped driver. Opened, it finds simulated parts under the real ones' names."""

    def __init__(self, board: Board) -> None:
        self.board = board
        world = board.world
        stand_ins = {
            "Compaction": EagerCompaction,
            "Endpoint": lambda port, *how: Socket(board, (board.id, port), *how),
            "Greeter": SimGreeter,
            "Log": lambda store: WatchedLog(store, world.plan.ram_bytes),
            "Store": WatchedStore,
            "interpreter": board,
            "resolve": lambda host, port: (board.id, port),
        }
        stand_ins.update(world.parts)
        WatchedStore.founds = world.plan.founds
        real = {name: getattr(wiring, name) for name in stand_ins}
        for name in stand_ins:
            setattr(wiring, name, stand_ins[name])
        try:
            super().__init__(world.config(board), WatchedMachine(), Calls(self._event))
            memory = board if world.plan.remembers else None
            self.open(board.flash, memory, memory)
        finally:
            for name in real:
                setattr(wiring, name, real[name])
        if not world.plan.founds:
            self.store.founding = record_of(claim_in(b""), FRESH if self._founders.ids else LATE)
        self.store.on_write = board.on_write  # type: ignore[assignment]
        self.store.forgets = world.plan.forgets  # type: ignore[attr-defined]
        self.compaction.eager_at = world.plan.eager_at  # type: ignore[attr-defined]
        self.core.uncommitted_bytes = world.plan.uncommitted_bytes
        world.outsider.watch(self, board)
        self.now = self._greeted = board.ticks_ms()

    def _event(self, what: str, **facts: object) -> None:
        if what == "alarm":
            raise Violation("node %d: alarm %s" % (self.id, facts))
        known = " ".join("%s=%s" % fact for fact in sorted(facts.items()))
        self.board.world.note("n%d %s %s", self.id, what, known)

    def pass_time(self) -> None:
        now = self.board.ticks_ms()
        self.core.pass_time(now - self.now)
        self.now = now

    def _echo_heartbeat(self, frame: memoryview, m: Message) -> None:
        said = self.core.outbox.new([], APPEND_REPLY, m.src)
        said.index, said.ctx = m.index, m.ctx
        self.board.life.sends(said)  # type: ignore[union-attr]
        super()._echo_heartbeat(frame, m)

    def _send_one(self, m: Message) -> None:
        self.board.life.sends(m)  # type: ignore[union-attr]
        super()._send_one(m)

    def _restore(self) -> None:
        super()._restore()
        if self.compaction.restored:
            self.board.life.restored(self.applied)  # type: ignore[union-attr]

    def timer(self) -> None:
        """One turn of the driver's `_tick`."""
        world = self.board.world
        if not world.outsider.permille:  # he may hold back for as long as he likes what was lost
            self.board.life.tells_its_age(world.plan.late_us[1])  # type: ignore[union-attr]
        if self.sessions.machine.default.expiry:
            reap(self)
        self._take_in()
        self.core.tick()
        self._drive()
        self.greet()
        if self.service.watching:
            self.service.watching.tick()
        if self.core.due_ms() >= self._heartbeat_ms // 2:
            self._use_quiet()
