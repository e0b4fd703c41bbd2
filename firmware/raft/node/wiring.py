"""Builds a node's parts from its configuration, and connects them."""

from raft import interpreter, version
from raft.consensus.constants import ELECTION_MS, HEARTBEAT_MS
from raft.consensus.raft import Raft
from raft.interpreter import HAS_PSRAM, IS_CPYTHON, SMALL_HEAP, ticks_ms
from raft.limits import SMALL_STATE_KB, STATE_KB, WATCH_KB
from raft.loader import BEFORE_FOUNDING, end_stage
from raft.node.capacity.capacities import Capacities
from raft.node.events import Events
from raft.node.report.reporter import Reporter
from raft.state.blobs import Blobs
from raft.state.kv import KeyValue
from raft.state.machines import Machines
from raft.state.sessions import SESSION_S, Sessions
from raft.storage.compaction import Compaction, sectors_needed
from raft.storage.log import Log
from raft.storage.store import Store
from raft.wire import messages
from raft.wire.access import Gate
from raft.wire.handshake import Greeter
from raft.wire.messages import Codec, Message
from raft.wire.seal import Seal
from raft.wire.udp import ANY, BROADCAST, LOOPBACK, Endpoint, loopback_of, resolve

if not (IS_CPYTHON and HAS_PSRAM):
    from raft.node.server.service import Service
else:
    from raft.node.server.batching import BatchingService as Service  # type: ignore[assignment]

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

FLASH_STEP_BYTES = 8192  # the unit in which room for long values is announced (table.py)
MAX_FLASH_KB = 120
REPORT_MS = 2000  # between two `stat` events
DEAD_S = 600  # without a word from a voter: it is taken for dead
LEAST_VOTERS = 3  # that are left when the dead are removed


class Wiring:
    """The parts of a node, and the state that they share.

    config: as in `raft-node.json` (manual/configuration.md). machine: the state machine; by
    default a key-value store. events: where its event lines go; by default to stdout.
    now: when the clock was last looked at, in ticks. tick_count: changes with each tick
    (board/supervision/watchdog.py). facts: dicts of what `stat` events and the status tell beside
    the node's own; about: what only the status does. on_update: None, or answers orders of the
    cluster's owner that bring another version (board/ota/update.py). idle: None, or an iterator
    that takes a step whenever the node has nothing to do (board/memory/heap.py).
    Raises ConfigError.

    own_max_bytes: its capacity in RAM for keys and values; `own_kv.max_bytes` is the cluster's.
    own_flash_bytes: its capacity for long values besides.
    stuck: for how many periods in a row its log was full, or its commit index has stood still.
    """

    VERSION = version.VERSION
    core: "Raft" = None  # type: ignore[assignment] # until it is opened
    is_offline = False  # it is open, and its board's first attempt to join is under way
    own_flash_bytes = 0
    _watch_kb = WATCH_KB  # One more instance attribute would enlarge the node's dict on a board.

    def __init__(self, config, machine=None, events=None):
        found = config.get("checked")
        if found is None:
            from raft.config import checked  # here: a board has unloaded it (board/boot.py)

            found = checked(config)
        self.id, self.cluster, keys, peers, self._founders = found
        self._given = config, keys, peers  # until it is opened
        self.events = events or Events(self.id)
        state_kb = STATE_KB if HAS_PSRAM else config.get("room_kb", SMALL_STATE_KB)
        self.own_max_bytes = config.get("state_kb", state_kb) * 1024
        self.own_kv = KeyValue(self.own_max_bytes)
        self.sessions = Sessions(Machines(machine or self.own_kv))
        self.capacities = Capacities(self, not machine)
        # No attribute may be added once it runs: a fragmented heap has no piece for a larger dict.
        self.app_watches = False  # then `changes` stay, however short the heap is
        self._stale_ms = messages.MAX_NUMBER  # at the last tick: see `stale_ms`
        self.outage_time = 0  # the cluster's, when its copy was last stale for more than OUTAGE_MS
        self.applied = self.stuck = self._checked_commit = 0
        self.changes = None  # the latest, once they are wanted
        if "watch_kb" in config:
            self._watch_kb = config["watch_kb"]
        if HAS_PSRAM:  # else a board has no room for them before somebody watches
            self.keep_changes(False)
        self.dropped = 0  # datagrams that were no messages
        self.appended = 0  # entries made durable since start
        self.tick_count = 0
        self.facts = []
        self.about = {}
        self.on_update = self.idle = None
        self._heartbeat_ms = config.get("heartbeat_ms", HEARTBEAT_MS)
        self.dead_ms = config.get("dead", {}).get("after_s", DEAD_S) * 1000
        self._report_ms = config.get("report_ms", REPORT_MS)
        self.is_secret = config.get("secrecy", True)
        self._message = Message()
        self._is_amid = False  # a step has begun, and not ended
        self._awake = 0  # turns for which it doesn't go to sleep
        # The last append had several entries. The leader is the bottleneck then, so a follower
        # gains nothing by staying awake.
        self._is_batched = False
        # A board is applying a long log, and only ticks do that. If each datagram also took a burst
        # of entries, it would be silent for longer than an election timeout.
        self._has_backlog = False
        self._tasks = []
        self._failure = None  # has its place now: there may be no memory for that then
        self._is_stopped = False
        self._reserve_attributes()

    def open(self, partition, memory=None, keeper=None):
        """Read the flash log, and open the sockets.

        partition: its block device. memory: a second place for the identity of the flash, with
        `load() -> int` (0: none) and `save(int)`; without one, a flash that was wiped or swapped
        isn't recognised. keeper: of the log's note (`check_note`); without one, a lost end of the
        log passes for a power cut. Raises ConfigError, StoreError, OSError.
        """
        # A board unloads this module.
        from raft.storage.recovery import check_note, identify, needs_mending, tell

        config, keys, peers = self._given
        del self._given  # some heap
        dead = config.get("dead", {})
        self.draw = interpreter.draw
        self.store = Store(partition, self.id)
        needed = sectors_needed(self.sessions.max_bytes)
        if self.store.sectors < needed:
            from raft.config import refuse_partition

            refuse_partition(self.store.sectors, needed, self.sessions.max_bytes)
        mended = 0, 0
        if needs_mending(self.store):
            from raft.storage.mending import mend

            mended = mend(self.store, partition)
        while self.store.idle():  # Erase ahead now, or it could delay the first election.
            pass
        stranger = identify(self.store, memory, self.draw) if memory else None
        if keeper:
            check_note(self.store, keeper)
        self.seal = Seal(self.id, keys, self.draw, self.is_secret, "trial" in self.about)
        self.codec = Codec(self.id, self.seal.sessions)
        self.gate = Gate(self.id, keys, self.draw, self.codec.buf, self.is_secret)
        self.core = Raft(
            self.id, self._founders, Log(self.store), self.store.term, self.store.vote,
            self.draw, self._heartbeat_ms, config.get("election_ms", ELECTION_MS),
            self.store.doubt, config.get("lease", False),
            self.dead_ms if dead.get("remove") else 0, dead.get("least", LEAST_VOTERS),
        )  # fmt: skip
        self.compaction = Compaction(self.store, self.core, self.sessions)
        if SMALL_HEAP:
            self._use_blobs(partition, min(config.get("flash_kb", 0), MAX_FLASH_KB) * 1024)
        if HAS_PSRAM:
            from raft.node.capacity.admission import Admission

            self.admission = Admission(self)
        self._reporter = Reporter(self)  # type: ignore[arg-type] # `Node` has `pass_time`.
        self.now = self._reported = self._greeted = self._checked_at = ticks_ms()
        places = {
            peer: (entry["host"], entry["port"], entry["client_port"])
            for peer, entry in peers.items()
        }
        host, port, client_port = places[self.id]
        host = loopback_of(host)
        listen = config.get("listen", host or ANY)
        broadcast = config.get("broadcast", (host,) if host else BROADCAST)
        heads = messages.heads_of(self.id, keys)
        self.endpoint = Endpoint(port, self.codec.buf, heads, listen)
        self._clients = Endpoint(client_port, self.codec.buf if SMALL_HEAP else b"", (), listen)
        self.service = Service(self, self._clients, config.get("session_s", SESSION_S))  # type: ignore[arg-type]
        self.core.admit = self.service.admit  # type: ignore[assignment]
        # Of other nodes, those that were members too; None: not known yet
        self.addresses = {peer: None for peer in places if peer != self.id}
        # Where nodes listen to clients, as far as that is known
        self.clients = {self.id: resolve(LOOPBACK if listen == ANY else listen, client_port)}
        self.greeter = Greeter(
            self, self.seal, self._clients, places, self.addresses, self.clients, broadcast
        )
        tell(self, stranger, interpreter.NAME, mended)
        if not self.store.last:
            if SMALL_HEAP:  # This is the peak of a board's first start.
                end_stage(BEFORE_FOUNDING)
            from raft.node.founding.first_id import prepare

            prepare(self, all([entry.get("join") for entry in peers.values()]))

    def _reserve_attributes(self) -> None:
        """Give the node's dict its final size: in `open`, a full heap may lack a block for that."""
        unset: Any = None
        self.draw = self.store = self.seal = self.codec = self.gate = self.core = unset
        self.compaction = self._reporter = self.endpoint = self._clients = self.service = unset
        self.addresses = self.clients = self.greeter = unset
        self.now = self._reported = self._greeted = self._checked_at = self.own_flash_bytes = 0  # type: ignore[assignment, unused-ignore]

    def _use_blobs(self, partition, flash_bytes: int) -> None:
        """Leave long commands and values in the flash; of the values as many as its log allows."""
        blobs = Blobs(self.store, partition, self.codec.view, self.failed)
        self.store.blobs = self.codec.blobs = self.own_kv.blobs = blobs
        if self.changes:  # its app has asked for them already
            self.changes.blobs = blobs
        machines, in_ram = self.sessions.machine, self.sessions.max_bytes
        if machines.default is self.own_kv:
            machines.has_blobs = True
            flash_bytes -= flash_bytes % FLASH_STEP_BYTES
            while flash_bytes and sectors_needed(in_ram + flash_bytes) > self.store.sectors:
                flash_bytes -= FLASH_STEP_BYTES
            self.own_flash_bytes = flash_bytes
            self.compaction.reserve(in_ram + flash_bytes)

    def keep_changes(self, is_for_app: bool = True) -> None:
        """Know the latest changes from now on: the app or a client watches."""
        if is_for_app:
            self.app_watches = True
        if self.changes is None:
            from raft.state.changes import Changes

            self.changes = Changes(self._watch_kb * 1024, self.applied, self.own_kv.blobs)
            self.sessions.machine.default.on_change = self.changes.add

    def evict_changes(self) -> bool:
        """A tenant of the heap's gate, unless the app watches. Clients' watches then get `Gone`."""
        if self.app_watches or not self.changes:
            return False
        self.changes = self.sessions.machine.default.on_change = None
        return True

    def drop_state(self) -> None:
        """Empty the state, and apply nothing until a snapshot arrives (capacity/overfull.py)."""
        self.sessions.reset()
        self.core.overfull_sectors = self.store.snapshot_sectors
        self.core.delay_ms = self.core.election_high  # The other voters campaign first.
        self.compaction.restored = False
        self.applied = self.own_kv.max_bytes = self.own_kv.flash_bytes = 0

    def counted(self) -> int:
        """What the store's contents take of `own_max_bytes`."""
        return self.own_kv.counted(self.own_flash_bytes)

    def age_ms(self):
        """How old its copy of the state may be, in ms: see `Core.age_ms`."""
        if self.applied < self.core.commit:
            return messages.MAX_NUMBER
        return self.core.age_ms()

    def others(self):
        """The ids of all other members; where it knows none, of all other nodes."""
        return sorted([node for node in self.core.members.ids or self.addresses if node != self.id])

    def failed(self, name, error):
        """End `serve` with that error; whoever is around the node starts it anew."""
        self._failure = self._failure or error
        self._is_stopped = True  # first: to tell it may take more memory than there is
        self.events("crash", task=name, error=repr(error))

    def _begin_step(self):
        """Whether another step may begin; who has begun one sets `_is_amid` back at its end.

        Not after one that has failed in the middle: what that has left in RAM must not get into
        the flash, nor to other nodes, while the node comes to its end.
        """
        if self._is_amid:
            return False
        self._is_amid = True
        return True
