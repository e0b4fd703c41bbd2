"""The driver: the only place where core, store, transport and clock meet."""

import asyncio

from raft import interpreter, version
from raft.consensus.core import ELECTION_MS, HEARTBEAT_MS, Core, Ready, Refused
from raft.consensus.replication import OTHERS_PACE_MS
from raft.fsm.machines import Machines
from raft.fsm.sessions import (
    ANNOUNCEMENT_BYTES,
    BY_LEADER,
    CHECKPOINT_S,
    NO_EFFECT,
    SESSION_S,
    Sessions,
    entry,
)
from raft.interpreter import (
    HAS_PSRAM,
    SMALL_HEAP,
    WAKES_LATE,
    forget,
    sleep_ms,
    ticks_diff,
    ticks_ms,
)
from raft.kv import TABLE, KeyValue
from raft.limits import (
    APPLY_BYTES,
    SMALL_STATE_KB,
    SNAPSHOT_BYTES,
    STATE_KB,
    WATCH_KB,
)
from raft.server.events import Events
from raft.server.memory import make_room
from raft.server.on_demand import review_capacity, unload_snapshot_code
from raft.server.reporter import Teller
from raft.server.service import Service
from raft.storage.compaction import Compaction, sectors_needed
from raft.storage.log import Log
from raft.storage.ring import Snapshot
from raft.storage.sector import Reader
from raft.storage.store import Store
from raft.values.blobs import Blobs
from raft.wire import messages, udp
from raft.wire.access import Gate
from raft.wire.handshake import Greeter
from raft.wire.messages import APPEND, EMPTY_BYTES, Codec, Message
from raft.wire.seal import Key, Seal, version_in
from raft.wire.udp import Endpoint, resolve

FLASH_STEP_BYTES = 8192  # the unit in which room for long values is announced (capacity.py)
MAX_FLASH_KB = 120
REPORT_MS = 2000  # between two `stat` events
DEAD_S = 600  # without a word from a voter: it is taken for dead
LEAST_VOTERS = 3  # that are left when the dead are removed
LEAVE_STEP_MS = 10
STOP_MS = 50  # between two looks whether it was stopped
MAX_BURST = 16  # datagrams taken in before anything else has its turn
LATE_MS = 10  # by which a board is woken late that waits for a datagram: FreeRTOS's ticks
# So long, or for so many turns of the event loop, a node stays awake: a few round trips to its
# neighbours. Each turn takes a piece of heap, and so brings the next collection nearer.
AWAKE_MS, AWAKE_TURNS = 25, 300
APPLY_BURST = 16  # entries applied before anything else has its turn
PUBLISH_TICKS = 3  # after an election: clients are served before a board loads the code for that
STUCK_MS = 2000  # and an election timeout: a period of `Node.stuck`
HURRIED_SLICES = 4  # of a snapshot, at each tick while commands wait for its end
NO_EPOCH = b"\0\0\0\0"  # of a node with another machine in the store's place, and so no table


class Node:
    """One node of a cluster; it takes part once it is opened and served.

    config: as in `raft-node.json` (host_tools/CONFIGURATION.md). machine: the state machine; by
    default a key-value store. events: where its event lines go; by default to stdout.
    now: when the clock was last looked at, in ticks. has_ticked: set whenever it has run
    (board/supervision/watchdog.py). facts: dicts of what `stat` events and the status tell beside
    the node's own; about: what only the status does. on_update: None, or answers orders of the
    cluster's owner that bring another version (board/ota/update.py). idle: None, or an iterator
    that takes a step whenever the node has nothing to do (board/memory/heap.py). evict: None, or
    frees heap that the board can do without (server/memory.py). Raises ConfigError.

    own_max_bytes: its room in RAM for keys and values; `own_kv.max_bytes` is that of member
    `smallest`. own_flash_bytes: its room for long values besides.
    `review` is due in `review_in` ticks (0: never), and when `counted` exceeds `review_above`.
    stuck: for how many periods in a row its log was full, or its commit index has stood still.
    relief: None, or what it keeps while a member is overfull (overfull.py).

    epoch: of the cluster (4 bytes); empty while it isn't known. is_mixed: whether a leader of an
    earlier version may follow. published: the term in which this node has logged the cluster's
    table, 0 if a peer has restarted since. See publisher.py.
    """

    VERSION = version.VERSION
    core: "Core" = None  # type: ignore[assignment] # until it is opened
    is_offline = False  # it is open, and its board's first attempt to join is under way
    own_flash_bytes = 0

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
        self.smallest = self.id
        self.review_in = self.review_above = self.published = 0
        self.epoch = NO_EPOCH if machine else b""
        # No attribute may be added once it runs: a fragmented heap has no piece for a larger dict.
        self.is_mixed = False
        self.app_watches = False  # then `changes` stay, however short the heap is
        self.recovered_in = 0  # the term in which `raftctl recover` has made it the leader
        self.relief = None
        self.applied = self.stuck = self._checked_commit = 0
        self.changes = None  # the latest, once they are wanted
        self._watch_kb = config.get("watch_kb", WATCH_KB)
        if HAS_PSRAM:  # else a board has no room for them before somebody watches
            self.keep_changes(False)
        self.dropped = 0  # datagrams that were no messages
        self.appended = 0  # entries made durable since start
        self.has_ticked = False
        self.facts = []
        self.about = {}
        self.on_update = self.idle = self.evict = None
        self._heartbeat_ms = config.get("heartbeat_ms", HEARTBEAT_MS)
        self.dead_ms = config.get("dead", {}).get("after_s", DEAD_S) * 1000
        self._report_ms = config.get("report_ms", REPORT_MS)
        self.is_secret = config.get("secrecy", False)
        self._message = Message()
        self._is_amid = False  # a step has begun, and not ended
        self._awake = 0  # turns for which it doesn't go to sleep
        # The last append had several entries. The leader is the bottleneck then, so a follower
        # gains nothing by staying awake.
        self._is_batched = False
        self._tasks = []
        self._failure = None  # has its place now: there may be no memory for that then
        self._is_stopped = False

    def open(self, partition, memory=None):
        """Read the flash log, and open the sockets.

        partition: its block device. memory: a second place for the identity of the flash, with
        `load() -> int` (0: none) and `save(int)`; without one, a flash that was wiped or swapped
        isn't recognised. Raises ConfigError, StoreError, OSError.
        """
        from raft.storage.recovery import identify, needs_mending, tell  # a board unloads it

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

            forget("raft.storage", "mending")
            mended = mend(self.store, partition, "trial" not in self.about)
        stranger = identify(self.store, memory, self.draw) if memory else None
        self.seal = Seal(self.id, keys, self.draw, self.is_secret, "trial" in self.about)
        self.codec = Codec(self.id, self.seal.sessions)
        self.gate = Gate(self.id, keys, self.draw, self.codec.buf)
        self.core = Core(
            self.id, self._founders, Log(self.store), self.store.term, self.store.vote,
            self.draw, self._heartbeat_ms, config.get("election_ms", ELECTION_MS),
            self.store.doubt, config.get("lease", False),
            self.dead_ms if dead.get("remove") else 0, dead.get("least", LEAST_VOTERS),
        )  # fmt: skip
        self.compaction = Compaction(self.store, self.core, self.sessions)
        if SMALL_HEAP:
            self.compaction.make_room = self.make_room  # type: ignore[assignment]
            self._use_blobs(partition, min(config.get("flash_kb", 0), MAX_FLASH_KB) * 1024)
        if HAS_PSRAM:
            from raft.server.admission import Admission

            self.admission = Admission(self)
        self._teller = Teller(self)
        self.now = self._reported = self._greeted = self._checked_at = ticks_ms()
        places = {
            peer: (entry["host"], entry["port"], entry["client_port"])
            for peer, entry in peers.items()
        }
        _, port, client_port = places[self.id]
        heads = messages.heads_of(self.id, keys)
        self.endpoint = Endpoint(port, self.codec.buf, heads)
        self._clients = Endpoint(client_port, self.codec.buf if SMALL_HEAP else b"")
        self.service = Service(self, self._clients, config.get("session_s", SESSION_S))
        self.core.admit = self.service.admit  # type: ignore[assignment]
        # Of other nodes, those that were members too; None: not known yet
        self.addresses = {peer: None for peer in places if peer != self.id}
        # Where nodes listen to clients, as far as that is known
        self.clients = {self.id: resolve(udp.OWN, client_port)}
        self.greeter = Greeter(self, self.seal, self._clients, places, self.addresses, self.clients)
        tell(self, stranger, interpreter.NAME, mended)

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

    def make_room(self, size: int = SNAPSHOT_BYTES) -> None:
        """See server/memory.py."""
        make_room(self, size)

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

    async def serve(self):
        """Take part until `stop` is called; raises what a task has failed with.

        After a failure nothing in RAM is to be trusted: make a new Node from the flash.
        """
        self.greet()
        self._start("peers", self.endpoint.serve, self.hear_peers)
        self._start("clients", self._clients.serve, self._hear_clients)
        self._start("tick", self._tick)
        try:
            while not self._is_stopped:  # an asyncio.Event would take 600 bytes of a board's heap
                await sleep_ms(STOP_MS)
        finally:
            self._is_stopped = True
            for task in self._tasks:
                task.cancel()
            self.endpoint.close()
            self._clients.close()
        if self._failure:
            raise self._failure

    def keep_changes(self, is_for_app: bool = True) -> None:
        """Know the latest changes from now on: the app or a client watches."""
        if is_for_app:
            self.app_watches = True
        if self.changes is None:
            from raft.fsm.changes import Changes

            self.changes = Changes(self._watch_kb * 1024, self.applied, self.own_kv.blobs)
            self.sessions.machine.default.on_change = self.changes.add

    def stop(self):
        """End `serve`. What was acknowledged is durable already."""
        self._is_stopped = True

    def do(self, call, *args):
        """A step that a program wants, and `call` begins. If it fails, the node has."""
        if self._begin_step():
            try:
                self.pass_time()
                call(*args)
                self._drive()
                self._is_amid = False
            except asyncio.CancelledError:  # the node would else stand still until its watchdog
                self.failed("program", RuntimeError("it was cancelled"))
            except Exception as e:
                self.failed("program", e)

    async def leave(self):
        """Hand leadership over, if this node has it and another can take it, and `stop`.

        Takes as long as an election timeout at most.
        """
        left_ms = self.core.election_high if self._begins_to_hand_over() else 0
        while left_ms > 0 and (self.core.leading or self.service.held):
            await sleep_ms(LEAVE_STEP_MS)
            left_ms -= LEAVE_STEP_MS
        self.stop()

    def _begins_to_hand_over(self):
        if not self._begin_step():
            return False
        begins = True
        try:
            try:
                self.core.transfer()
            except Refused:  # another leads, or this one alone can: nothing to wait for
                begins = False
            self._drive()
            self._is_amid = False
        except Exception as e:
            begins = False
            self.failed("leave", e)
        return begins

    # The tasks

    def listen(self, name: str, endpoint) -> None:
        """Hear peers whenever the socket of another link is readable, too."""
        self._start(name, interpreter.serve, endpoint, self.hear_peers)

    def _start(self, name, task, *args):
        self._tasks.append(asyncio.create_task(self._supervise(name, task, *args)))

    async def _supervise(self, name, task, *args):
        try:
            await task(*args)
            self.failed(name, RuntimeError("it has ended"))
        except asyncio.CancelledError:
            if self._is_stopped:
                raise
            self.failed(name, RuntimeError("it was cancelled"))
        except Exception as e:
            self.failed(name, e)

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

    async def _tick(self):
        while True:
            pause_ms = self._pause_ms()
            if WAKES_LATE and pause_ms:
                # While an answer is due, the others have their turns, and nobody goes to sleep.
                begun = ticks_ms()
                while ticks_diff(ticks_ms(), begun) < pause_ms:
                    if ticks_diff(ticks_ms(), self.now) >= AWAKE_MS:
                        self._awake = 0
                    if self.idle:
                        next(self.idle)
                    await sleep_ms(0 if self._awake else min(pause_ms, LATE_MS))
                    self._awake -= self._awake > 0
                if self._awake:
                    self.hear_peers()  # who waits for an answer goes before the tick
            else:
                await sleep_ms(pause_ms)
            if self._begin_step():
                if self.own_kv.expiry:
                    from raft.server.reaper import reap

                    reap(self)
                self._pass_tick()
                self._is_amid = False

    def is_awaited(self):
        """Whether a command or a read waits here for what other nodes answer."""
        leading = self.core.leading
        return leading and leading.uncommitted or self.service.has_reads()

    def _pause_ms(self):
        if self.applied < self.core.commit and not self.core.overfull_sectors:
            return 0  # a long log is being applied: others have their turn, and on it goes
        leading = self.core.leading
        if leading and leading.others_wait:
            return min(OTHERS_PACE_MS, max(1, leading.due_ms()))
        # At most a heartbeat's time: a follower may become leader meanwhile.
        return max(1, min(self.core.due_ms(), self._heartbeat_ms))

    def _use_quiet(self):
        """Nothing is to be sent for a while: erase a sector, or write a slice of a snapshot."""
        self.store.idle() or self.compaction.step(self.applied)

    # Their steps, none of which waits for anything but the flash

    def _pass_tick(self):
        self._take_in()  # after a stall, what has waited in the socket goes first
        self.core.tick()
        if self.core.leading:
            self._log_time()
            if self.published != self.core.term:
                self.review_in = min(self.review_in or PUBLISH_TICKS, PUBLISH_TICKS)
        if self.review_in and self.core.leader:
            self.review_in -= 1
            if not self.review_in:
                self.review(None)
        self._drive()
        self._check_progress()
        self.greet()
        self.has_ticked = True
        self.service.pace -= self.service.pace > 0
        if self.service.watching:
            self.service.watching.tick()
        if self.core.due_ms() >= self._heartbeat_ms // 2:
            self._use_quiet()
        if ticks_diff(self.now, self._reported) >= self._report_ms:
            self._reported = self.now
            if self.seal.renew():
                self.greeter.look()
            self._teller.report()
            self.service.rest()
            if SMALL_HEAP:
                unload_snapshot_code(self.core)

    def _check_progress(self) -> None:
        core = self.core
        if not self.store.has_room(messages.MAX_DATA):
            self._hurry()
        elif core.commit != self._checked_commit or core.commit >= core.goal():
            self._checked_at, self._checked_commit, self.stuck = self.now, core.commit, 0
        if not core.leader:
            self._checked_at = self.now
        elif ticks_diff(self.now, self._checked_at) >= STUCK_MS + core.election_high:
            self._checked_at = self.now
            self.stuck += 1
            if core.leading:
                from raft.server.stuck import give_way

                forget("raft.server", "stuck")
                give_way(self)
                self._drive()

    def _hurry(self) -> None:
        """The log is full: finish the snapshot before elections use up the rest of the ring."""
        for _ in range(HURRIED_SLICES):
            if self.compaction.step(self.applied) or not self._pause_ms():
                self.core.put_off_campaign(0)

    def _log_time(self) -> None:
        """Log the time when a lock expires in a quiet cluster, or the next leader revives it."""
        time, now = self.sessions.time, self.core.leading.stamp()
        for until in self.own_kv.locks.values():
            is_due = time < until and min(until, time + CHECKPOINT_S) <= now
            if is_due and self.applied == self.core.log.last:
                try:
                    self.core.propose(messages.COMMAND, entry(now, BY_LEADER + NO_EFFECT))
                except Refused:
                    return  # again at the next tick

    def met(self, peer: int, incarnation: bytes) -> None:
        """A peer has started: perhaps with another version, and with gaps in its table."""
        self.published = 0
        if version_in(incarnation) < self.own_kv.version:  # until the review
            self.own_kv.version, self.own_kv.outdated = version_in(incarnation), peer
            self.review_in = 1

    def greet(self):
        """Ask other nodes who and where they are, if it is time to."""
        self.greeter.step(ticks_diff(self.now, self._greeted))
        self._greeted = self.now

    def pass_time(self):
        """Look at the clock. By it is judged what has come already, and never what comes later.

        Else a node that has stood still in between would believe in a lease that is over.
        """
        now = ticks_ms()
        if now != self.now:
            self.core.pass_time(ticks_diff(now, self.now))
            self.now = now

    def hear_peers(self):
        if self._begin_step():
            if self._take_in(True):
                self._awake = 0 if self._is_batched and not self.core.leading else AWAKE_TURNS
                self._drive()
            self._is_amid = False

    def _hear_clients(self):
        if self._begin_step():
            self._awake = AWAKE_TURNS
            self.service.receive(MAX_BURST)
            self._drive()
            if self._take_in(True):  # acknowledgements that came while the command was written
                self._drive()
            self._is_amid = False

    def _take_in(self, hurries=False):
        """Take in what peers have sent; returns whether anything may be to do now.

        hurries: what somebody waits for goes before the rest. Before a tick all has to be heard.
        """
        # Until all that was read is taken: then the buffer is free for what is to be sent.
        m = self._message
        taken = 0
        is_stirred = False
        while taken < MAX_BURST or not self.endpoint.is_empty():
            if hurries and taken and self.endpoint.joins and self.endpoint.is_empty():
                break  # that read took all that waited, and an empty one costs as much
            frame = self.endpoint.receive()
            if frame is None:
                if taken == 0:
                    self.pass_time()
                break
            self.pass_time()
            taken += 1
            if self.codec.decode(frame, m):
                if m.kind == APPEND:
                    self._is_batched = len(m.entries) > 1
                    if self.core.silence_ms < AWAKE_MS:
                        self._awake = AWAKE_TURNS  # too soon for a heartbeat: read upon read
                    if len(frame) == EMPTY_BYTES and self.core.hears_again(m):
                        self._answer(frame, m)
                        continue
                if SMALL_HEAP and m.kind == messages.SNAPSHOT and not self.core.log.coming:
                    self.make_room()
                if self.core.step(m) or self.applied < self.core.commit:
                    is_stirred = True
                    if SMALL_HEAP and (self.store.blobs.is_borrowed or self.core.log.chunks):
                        taken = MAX_BURST  # another read would overwrite them
                    if hurries and self._has_answer() and self.endpoint.is_empty():
                        break  # what is left in the socket comes next
            else:
                self.dropped += 1
                self.endpoint.refuse()
                if self.codec.stranger:
                    self.greeter.meet(self.codec.stranger)
                    self.codec.stranger = 0
        return is_stirred or self.applied < self.core.commit

    def _has_answer(self):
        return self.applied < self.core.commit or self.core.reads

    def _answer(self, frame, m):
        """Answer a heartbeat that says nothing new, in the very bytes that it came in."""
        address = self.addresses.get(m.src)
        if address:
            self.codec.answer(frame, m)
            self.endpoint.send(frame, address)

    def _drive(self):
        """Do what the core wants done, in the order that Ready names."""
        core = self.core
        has_written = False
        while True:
            if not self.applied <= core.commit <= core.log.last or core.term < self.store.term:
                raise RuntimeError(
                    "the commit index is beyond the log or behind what was applied, or the term "
                    "has fallen: this is a bug, please report it"
                )
            ready = core.ready()
            if ready is None:
                break
            if self.applied < core.commit and not (ready.save or ready.entries or ready.chunks):
                self._apply()  # who waits for a result goes before the news of the commit
            # A leader's entries travel while it writes them itself. Its term, if new, goes
            # to flash before anybody hears of it, and so does a command in the datagrams' buffer.
            writes_first = ready.save or SMALL_HEAP and self.store.blobs.is_borrowed
            if ready.early and not writes_first:
                self._send(ready.early)
            if ready.save or ready.entries or ready.chunks:
                self.store.write(ready)
                self.appended += len(ready.entries)
                if ready.installed:
                    self.compaction.restored = False
                    core.overfull_sectors = core.delay_ms = 0
                has_written = True
            if ready.early and writes_first:
                self._send(ready.early)
            if ready.after:
                self._send(ready.after)
            if ready.reads:
                self.service.confirmed(ready.reads)
            if not core.advance():
                break
        self._teller.look()
        if self.applied < core.commit:
            self._apply()
        if self.service.held:
            self.service.settle()
        if self.service.reads_wait:
            self.service.answer_reads()
        if self.service.watching:
            self.service.watching.look()
        if has_written:
            self.compaction.keep_pace(self.applied)
            self._teller.look_at_flash()
        if core.log.durable < core.log.last:  # commands that were held have been proposed
            self._drive()

    def _send(self, letters):
        self.codec.held = None
        for m in letters:
            self._send_one(m)

    def _send_one(self, m):
        if SMALL_HEAP and m.kind == messages.SNAPSHOT:
            m.data = self.store.see_snapshot(m.offset)  # see `Sending._send_pieces`
        address = self.addresses.get(m.dst)
        n = self.codec.encode(m) if address else 0
        if n:
            self.endpoint.send(self.codec.frame(n), address)
        else:
            self.greeter.meet(m.dst)

    def _apply(self):
        core = self.core
        if core.overfull_sectors:
            return
        if self.applied < core.log.snapshot().index and not self.compaction.restored:
            self._restore()
            return
        last = min(core.commit, self.applied + APPLY_BURST)
        while self.applied < last and not core.overfull_sectors:
            if core.log.has_in_ram(self.applied + 1):
                if self._apply_one(self.applied + 1, core.log.entry(self.applied + 1)):
                    return
                continue
            entries = core.log.slice(self.applied + 1, APPLY_BYTES, 0)
            while entries and self.applied < last and not core.overfull_sectors:
                if self._apply_one(self.applied + 1, entries.pop(0)):
                    return

    def _apply_one(self, index, logged):
        """Returns whether the burst must end: a board has imported code, which takes long."""
        if self.changes:
            self.changes.index = index
        term, kind, data = logged
        result, is_news = b"", len(data) == ANNOUNCEMENT_BYTES
        if kind == messages.COMMAND:
            result = self.sessions.apply(index, self._command_in(data))
        elif kind == messages.NOOP and data and data != self.own_kv.record(TABLE):
            self.own_kv.restore(data)  # the leader's table (publisher.py)
            is_news = True
        self.applied = index
        self.service.applied(index, term, result)
        if is_news or self.counted() > self.review_above:
            self.review(data)
            return SMALL_HEAP
        return False

    def _command_in(self, data):
        if SMALL_HEAP and type(data) is bytearray:
            return self.store.blobs.begin_to_apply(data)
        return data

    def _restore(self):
        index = self.compaction.restore()
        if index is not None:
            self.applied = index
            if self.changes:
                self.changes.reset(index)
            self.events("restored", index=index)
        if index or self.counted() > self.review_above:
            self.review(b"")

    def review(self, data):
        """The cluster's capacity may have changed, or the state outgrown it: see capacity.py."""
        review_capacity(self, data)

    def meet(self):
        """The configuration is another one: look for members that aren't known yet."""
        for peer in self.others():
            self.addresses.setdefault(peer, None)
            if peer not in self.seal.sessions:
                self.greeter.meet(peer)


def forget_start():  # noqa: F811
    """Forget what only makes a node: some KB of heap for who has made the only one."""
    global forget_start
    for made in (
        Node, Store, Seal, Key, Codec, Gate, Core, Log, Compaction, Greeter, Service, Sessions,
        Machines, KeyValue, Teller, Ready, Reader, Blobs,
    ):  # fmt: skip
        made.__init__ = None  # type: ignore[assignment, method-assign]
    Node.open = Node._use_blobs = Snapshot.copy = None  # type: ignore[assignment, method-assign]
    Reader.numbers = Reader.before = None  # type: ignore[assignment, method-assign]
    Log.configurations = None  # type: ignore[assignment, method-assign]
    Sessions.max_bytes = Machines.max_bytes = None  # type: ignore[assignment, method-assign]
    forget_start = None  # type: ignore[assignment]
