"""The driver: the only place where core, store, transport and clock meet.

The core (consensus/) decides, and does no input or output. For each event, the driver

1. takes in the datagrams that have arrived, and the time;
2. steps the core with each message;
3. persists the term, the vote and the entries that the core's `Ready` lists;
4. sends the core's messages: votes and acknowledgements only after that write;
5. applies committed entries to the state machine, and replies to their clients.

Nothing here awaits, so events never interleave. The base classes in runtime/ build the node's parts
and run the tasks that call it. A first reading can skip the branches for SMALL_HEAP.
"""

import asyncio

# These come first, because deeply nested imports overflow MicroPython's stack.
# isort: off
from raft.wire import seal, messages, udp  # noqa: F401
from raft.consensus.core import Raft  # noqa: F401
from raft.storage import ring  # noqa: F401
from raft.server.service import Service  # noqa: F401
from raft.runtime import wiring, housekeeping  # noqa: F401

# isort: on
from raft.fsm.sessions import ANNOUNCEMENT_BYTES
from raft.interpreter import SMALL_HEAP, ticks_diff, ticks_ms
from raft.kv import TABLE
from raft.limits import APPLY_BYTES
from raft.runtime.lifecycle import Lifecycle
from raft.runtime.pacing import AWAKE_MS, AWAKE_TURNS
from raft.wire.messages import APPEND, EMPTY_BYTES

MAX_BURST = 16  # datagrams taken in before anything else has its turn
APPLY_BURST = 16  # entries applied before anything else has its turn


class Node(Lifecycle):
    """One node of a cluster; it takes part once it is opened and served.

    runtime/wiring.py describes its arguments and attributes.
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
                if self._take_in(True):  # acknowledgements that came while the command was written
                    self._drive()
            self._is_amid = False

    def _pass_tick(self):
        self._take_in()  # after a stall, what has waited in the socket goes first
        self._reporter.before_tick()
        self.core.tick()
        self._propose_due()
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

    # Take in and step

    def pass_time(self):
        """Read the clock. Call it after each receive, so a stalled node uses no expired lease."""
        now = ticks_ms()
        if now != self.now:
            self.core.pass_time(ticks_diff(now, self.now))
            self.now = now

    def _take_in(self, hurries=False):
        """Step the core with the peers' messages. Returns whether `_drive` may have work.

        hurries: return as soon as a client can be answered. A tick must not hurry, or the election
        timeout could expire while a heartbeat waits in the socket.
        """
        # Handle all frames of the last read, because sending reuses their buffer.
        m = self._message
        taken = 0
        is_stirred = False
        while taken < MAX_BURST or not self.endpoint.is_empty():
            if hurries and taken and self.endpoint.joins and self.endpoint.is_empty():
                break  # that read took all that waited, and an empty one costs as much
            frame = self.endpoint.receive()
            if frame is None:
                if not taken:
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
                elif m.kind <= messages.VOTE and m.kind != messages.PRE_VOTE_REPLY:
                    self._reporter.on_vote_request(m)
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

    # Persist and send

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
                self._apply()  # reply to clients before sending the new commit index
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
                self.service.on_confirmed(ready.reads)
            if not core.advance():
                break
        self._reporter.on_core_stepped()
        if self.applied < core.commit:
            self._apply()
        if self.service.pending:
            self.service.settle()
        if self.service.confirmed_reads:
            self.service.answer_reads()
        if self.service.watching:
            self.service.watching.look()
        if has_written:
            self._keep_pace()
            self._reporter.on_flash_written()
        if core.log.durable < core.log.last:  # commands that were pending have been proposed
            self._drive()

    def _send(self, letters):
        self.codec.held = None
        for m in letters:
            self._send_one(m)

    def _send_one(self, m):
        if SMALL_HEAP and m.kind == messages.SNAPSHOT:
            from raft.consensus.snapshot_out import fill  # which has made this message

            fill(m, self.core.log)
        address = self.addresses.get(m.dst)
        n = self.codec.encode(m) if address else 0
        if n:
            self.endpoint.send(self.codec.frame(n), address)
        else:
            self.greeter.meet(m.dst)

    # Apply

    def _apply(self):
        core = self.core
        if core.overfull_sectors:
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
