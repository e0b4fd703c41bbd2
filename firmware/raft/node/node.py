"""The driver: the only place where core, store, transport and clock meet.

The core (consensus/) decides, and does no input or output. For each event, the driver

1. takes in the datagrams that have arrived, and the time;
2. steps the core with each message;
3. persists the term, the vote and the entries that the core's `Ready` lists;
4. sends the core's messages: votes and acknowledgements only after that write;
5. applies committed entries to the state machine, and replies to their clients.

Nothing here awaits, so events never interleave. The base classes beside it build the node's parts
and run the tasks that call it. A first reading can skip the branches for SMALL_HEAP.
"""

import asyncio

# These come first, because deeply nested imports overflow MicroPython's stack.
# isort: off
from raft.wire import seal, messages, udp  # noqa: F401
from raft.consensus import leader, raft  # noqa: F401
from raft.storage import ring  # noqa: F401
from raft.node.server.service import Service  # noqa: F401
from raft.node import wiring, housekeeping  # noqa: F401

# isort: on
from raft.interpreter import HAS_PSRAM, IS_CPYTHON, SMALL_HEAP, ticks_diff, ticks_ms
from raft.limits import APPLY_BYTES
from raft.node.lifecycle import Lifecycle
from raft.node.pacing import AWAKE_TURNS
from raft.state.kv import TABLE
from raft.state.sessions import ANNOUNCEMENT_BYTES
from raft.wire.messages import APPEND, EMPTY_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.ready import Ready
    from raft.consensus.rpc import Message

MAX_BURST = 16  # datagrams taken in before anything else has its turn
APPLY_BURST = 16  # entries applied before anything else has its turn


class Node(Lifecycle):
    """One node of a cluster; it takes part once it is opened and served.

    node/wiring.py describes its arguments and attributes.
    """

    apply_burst = APPLY_BURST
    apply_bytes = APPLY_BYTES

    # The four events: a peer's datagram, a client's request, a tick, and a call of the app

    def hear_peers(self):
        if self._begin_step():
            # A debt of slices goes first. The socket stays readable, so another turn follows.
            if not self._keep_pace() and self._take_in(True):
                self._awake = 0 if self._is_batched and not self.core.leading else AWAKE_TURNS
                self._drive()
            self._is_amid = False

    def _hear_clients(self):
        if self._begin_step():
            self._awake = AWAKE_TURNS
            if not (self.core.leading and self._keep_pace()):
                self.service.receive(MAX_BURST)
                self._drive()
                # Acknowledgements may have come meanwhile. After a slow request they get a turn.
                if not self.service.unfinished and self._take_in(True):
                    self._drive()
            self._is_amid = False

    def _pass_tick(self):
        self._take_in()  # after a stall, what has waited in the socket goes first
        self._reporter.before_tick()
        self.core.tick()
        self._propose_due()
        self._drive()
        if self._has_backlog:  # Heartbeats and replies have left, so now one burst is applied.
            self._has_backlog = False
            self._drive()
        self._keep_house()

    def do(self, call, *args):
        """Run `call(*args)` for the app, as one event. If it raises, the node has failed."""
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

    # 1. Take in

    def pass_time(self):
        """Read the clock. Call it after each receive, so a stalled node uses no expired lease."""
        now = ticks_ms()
        if now != self.now:
            self.core.pass_time(ticks_diff(now, self.now))
            self.now = now

    def _take_in(self, hurries: bool = False) -> bool:
        """Step the core with the peers' messages. Returns whether `_drive` may have work.

        hurries: return as soon as a client can be answered. A tick must not hurry, or the election
        timeout could expire while a heartbeat waits in the socket.
        """
        taken = 0
        has_work = False
        # One read may give several frames. All are handled, because sending reuses their buffer.
        while taken < MAX_BURST or not self.endpoint.is_empty():
            frame = self.endpoint.receive()
            if frame is not None or not taken:
                self.pass_time()
            if frame is None:
                break
            taken += 1
            if self._step(frame):
                has_work = True
                if SMALL_HEAP and self._is_buffer_in_use():
                    taken = MAX_BURST
                if hurries and self._can_answer_client():
                    break
            if hurries and self._has_drained_socket():
                break
        return has_work or self.applied < self.core.commit

    def _is_buffer_in_use(self) -> object:
        """Whether the core has a command or a chunk that another read would overwrite."""
        return self.store.blobs.is_borrowed or self.core.log.chunks

    def _can_answer_client(self) -> object:
        if HAS_PSRAM and not self.core.leading:
            return False  # A follower reads on, so that the appends that wait share one write.
        has_answer = self.applied < self.core.commit or self.core.outbox.reads
        return has_answer and self.endpoint.is_empty()

    def _has_drained_socket(self) -> bool:
        """Whether the last read took all that waited. An empty read would cost as much again."""
        return self.endpoint.joins and self.endpoint.is_empty()

    # 2. Step

    def _step(self, frame: memoryview) -> bool:
        """Step the core with one frame. Returns whether `_drive` may have work."""
        m = self._message
        if not self.codec.decode(frame, m):
            self._drop_frame()
            return False
        if m.kind == APPEND:
            self._pace_by_append(len(m.entries))
            if len(frame) == EMPTY_BYTES and self.core.step_idle_heartbeat(m):
                self._echo_heartbeat(frame, m)
                return False
        elif m.kind <= messages.VOTE and m.kind != messages.PRE_VOTE_REPLY:
            self._reporter.on_vote_request(m)
        return self.core.step(m) or self.applied < self.core.commit

    def _drop_frame(self) -> None:
        self.dropped += 1
        self.endpoint.refuse()
        if self.codec.stranger:
            self.greeter.meet(self.codec.stranger)
            self.codec.stranger = 0

    def _echo_heartbeat(self, frame: memoryview, m: "Message") -> None:
        """Reply to a heartbeat that changes nothing, by rewriting the bytes that it came in."""
        address = self.addresses.get(m.src)
        if address:
            self.codec.answer(frame, m)
            self.endpoint.send(frame, address)

    # 3. Persist, and 4. send

    def _drive(self) -> None:
        """Carry out each Ready of the core, and then apply and reply."""
        core = self.core
        has_written = False
        while True:
            self._check_invariants()
            ready = core.ready()
            if ready is None:
                break
            if ready.save or ready.entries or ready.chunks:
                self._persist(ready)
                has_written = True
            else:
                if self.applied < core.commit:
                    self._apply()  # Clients get their replies before peers get the commit index.
                    if IS_CPYTHON:
                        self.service.send_replies()
                if ready.early:
                    self._send(ready.early)
            if ready.after:
                self._send(ready.after)
            if ready.reads:
                self.service.on_confirmed(ready.reads)
            if not core.advance():
                break
        self._reporter.on_core_stepped()
        self._apply_and_reply()
        if has_written:
            self._keep_pace()
            self._reporter.on_flash_written()
        if core.log.durable < core.log.last:  # Commands that were pending have been proposed.
            self._drive()

    def _check_invariants(self) -> None:
        core = self.core
        if not self.applied <= core.commit <= core.log.last or core.term < self.store.term:
            raise RuntimeError(
                "the commit index is beyond the log or behind what was applied, or the term "
                "has fallen: this is a bug, please report it"
            )

    def _persist(self, ready: "Ready") -> None:
        """Write the Ready to the flash. A leader's new entries travel meanwhile.

        They wait only for a new term, and for a command that lies in the datagrams' buffer.
        """
        writes_first = ready.save or SMALL_HEAP and self.store.blobs.is_borrowed
        if ready.early and not writes_first:
            self._send(ready.early)
        self.store.write(ready)
        self.appended += len(ready.entries)
        if ready.installed:
            self.compaction.restored = False
            self.core.overfull_sectors = self.core.delay_ms = 0
        if ready.early and writes_first:
            self._send(ready.early)

    def _send(self, letters):
        self.codec.held = None
        for m in letters:
            self._send_one(m)

    def _send_one(self, m):
        if SMALL_HEAP and m.kind == messages.SNAPSHOT:
            self.core.snapshots.fill(m)
        address = self.addresses.get(m.dst)
        n = self.codec.encode(m) if address else 0
        if n:
            self.endpoint.send(self.codec.frame(n), address)
        else:
            self.greeter.meet(m.dst)

    # 5. Apply

    def _apply_and_reply(self) -> None:
        if self.applied < self.core.commit:
            self._apply()
        if self.service.pending:
            self.service.settle()
        if self.service.confirmed_reads:
            self.service.answer_reads()
        if self.service.watching:
            self.service.watching.look()
        if IS_CPYTHON:
            self.service.send_replies()

    def _apply(self):
        """All servers: if commitIndex > lastApplied, apply the next entries (Figure 2)."""
        core = self.core
        if core.overfull_sectors or self._has_backlog:
            return
        if self.applied < core.log.snapshot().index and not self.compaction.restored:
            self._restore()
            return
        last = min(core.commit, self.applied + self.apply_burst)
        while self.applied < last and not core.overfull_sectors:
            if core.log.has_in_ram(self.applied + 1):
                if self._apply_one(self.applied + 1, core.log.entry(self.applied + 1)):
                    return
                continue
            entries = core.log.slice(self.applied + 1, self.apply_bytes, 0)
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
        self.service.on_applied(index, term, result)
        above = self.capacities.review_above
        if is_news or self.own_kv.used > above and self.counted() > above:  # `used` is quicker.
            self.capacities.on_entry_applied(data)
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
        if index or self.counted() > self.capacities.review_above:
            self.capacities.on_node_changed()
