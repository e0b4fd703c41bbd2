"""Serves clients: their writes, reads, watches, and requests for the status.

A board notices that its socket overflows when a client's sequence number skips one amid a run of
requests. Each such loss, and each command that it refuses for a full log or queue, adds 32 ms to
the *pace* in its replies; each heartbeat takes 16 ms off. A client pauses that long before its next
command or read, with 50 % of jitter.

A client sends its request again if the reply is slow, as it is when a board has to load code for
it. Such a request stays in the queue `unfinished` until the socket has been found empty after its
reply. A copy that is read until then was sent before the reply could arrive, and is dropped. A
later copy means that the reply was lost, and is served. The queue also holds the statuses, which
are computed in steps over several turns of the event loop, so that heartbeats stay on time.
"""

import struct

from raft.consensus.constants import LEADER
from raft.heap_gate import STATUS, WATCH, admits, make_room, optional
from raft.interpreter import GROWN_BYTES, HAS_PSRAM, SMALL_HEAP, WAKES_LATE, ticks_diff
from raft.limits import LAST_INDEX, MAX_WAITING, MAX_WAITING_BYTES
from raft.node.server.request import IN_DOUBT, UNPROPOSED, Request
from raft.refusals import Busy, Full, HandingOver, NotLeader, Refused, TooLong
from raft.state.kv import GET, MAX_KEY, value_at
from raft.state.records import STEADY
from raft.state.sessions import HEADER_BYTES, OPEN, SESSION_S, STAMP_BYTES, entry
from raft.wakeup import wake_all
from raft.wire import messages
from raft.wire.access import OWNER, ROLES, TOO_OFTEN, UNKNOWN, role_for

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Iterable, Iterator

    from raft._hints import Address, Buffer
    from raft.node.server import ServingNode
    from raft.node.server.watchers import Watching
    from raft.wire.udp import Endpoint

BURST_MS = 30  # for requests, which then share one flash write; then peers have their turn
CROWD = 4  # datagrams in a row: then one that is missing was lost by a full socket, not in the air
PACE_STEP = 2  # by which the pace rises for each such loss, or BUSY; each tick lowers it by one
MAX_BACKLOG = 16  # datagrams in a row, after which `unfinished` goes on although more wait
UPDATE = b"\6"  # how an admin request starts that isn't for admin.py
# Of a request that a node sends for its app (app/data/opening.py). Other clients start at random.
NODES_REQUEST = 1
# MemoryErrors in a row that end the node. A read that fails leaves its datagram in the socket, so a
# fragmented heap would otherwise keep the node deaf to clients and hellos for ever.
MAX_MEMORY_ERRORS = 200

_GET = bytes((0, GET))  # how a query for a key's value begins
_MAX_GET = 2 + MAX_KEY
_IN_EXPIRING = 9  # where the store's command begins in one for state/expiry.py
_STATUS = {
    NotLeader: messages.NOT_LEADER,
    Busy: messages.BUSY,
    Full: messages.STATE_FULL,
    TooLong: messages.BAD,
    Refused: messages.REFUSED,
}


class Service:
    """Owns the requests that wait at a node, and replies through its gate and `endpoint`.

    pace: how long its clients are to pause between requests (messages.py).
    """

    def __init__(
        self, node: "ServingNode", endpoint: "Endpoint", session_s: int = SESSION_S
    ) -> None:
        self.node = node
        self._core = node.core
        # That sessions live unused, unless there are many. The second of a use may be nearly over.
        self.session_s = session_s + 1
        self._sessions = node.sessions
        self._gate = node.gate
        self.endpoint = endpoint
        self.writes: "dict[int, Request]" = {}  # by the index of the entry that each waits for
        self._write_keys: "dict[tuple, int]" = {}  # those indexes by `copy_key`
        self._reads: "list[Request]" = []  # These wait for the leader's confirmation.
        self.confirmed_reads: "list[Request]" = []  # These wait until their index is applied.
        self.pending: "list[Request]" = []  # These wait until the next leader is known.
        self.dropped = self.pace = 0
        self._backlog = 0  # datagrams that were read since the socket was last empty
        self._memory_errors = 0  # in a row
        self.has_begun = False  # to change anything for the present request
        self.sleepers: list = []  # The app's commands are woken when an entry is applied.
        self.watching: "Watching | None" = None  # It is loaded for the first watch.
        self.unfinished: "list[Request]" = []  # the oldest first

    def receive(self, count: int) -> None:
        """Take in up to `count` waiting requests, and then go on with the unfinished ones.

        It starts nothing new after BURST_MS.
        """
        node = self.node
        node.pass_time()
        began = node.now
        for _ in range(count):
            if ticks_diff(node.now, began) >= BURST_MS:
                return
            self.has_begun = False
            try:
                may_go_on = self._receive_one()
                self._memory_errors = 0
                if not may_go_on:
                    return
            except MemoryError:  # Many have come at once. The client will send it again.
                self._memory_errors += 1
                if self.has_begun or self._memory_errors == MAX_MEMORY_ERRORS:
                    raise
                self.dropped += 1
                make_room(GROWN_BYTES)  # That evicts all optional work.

    def _receive_one(self) -> bool:
        """Whether another one may follow in this step."""
        may_read = self._backlog < MAX_BACKLOG or not self.unfinished
        datagram = may_read and self.endpoint.receive_from(messages.MAX_REQUEST)
        if not datagram:
            self._backlog = 0
            return self._go_on() if self.unfinished else False
        self._backlog += 1
        data, sender = datagram
        if not isinstance(sender, tuple):
            sender = bytes(sender)  # the unix port's raw address, made hashable
        if not self.node.greeter.hear(data, sender):
            self._hear(data, sender)
        # A long command stays in the buffer until it is written, and the next would overwrite it.
        return type(data) is not memoryview

    def _go_on(self) -> bool:
        """The socket is empty: go on with the oldest unfinished request. False ends the turn."""
        queue = self.unfinished
        for request in queue[:]:
            if not request.steps:
                queue.remove(request)
        for request in queue:
            for _ in request.steps:
                return False
            request.steps = ()
            self.node.pass_time()
            return True
        return False

    def finish_later(self, request: Request, steps: "Iterable") -> None:
        """Queue the request. If the queue is full, its client will send it again.

        steps: a generator that yields to end a turn, or () if the request has its reply.
        """
        if len(self.unfinished) < MAX_WAITING:
            request.steps = steps
            self.unfinished.append(request)

    def _hear(self, data: bytes, sender: "Address") -> None:
        fields = self._gate.hear(data, self.node.now)
        if fields is None:
            self.dropped += 1
        else:
            self.node.pass_time()
            if self._gate.has_missed and self._backlog >= CROWD:
                self._slow_down()
            kind, number, payload, guest = fields
            self._take(Request(sender, number, guest), kind, payload)

    def _slow_down(self) -> None:
        if SMALL_HEAP or WAKES_LATE:  # on a board
            self.pace = min(self.pace + PACE_STEP, messages.MAX_PACE)

    def _take(self, request: Request, kind: int, payload: bytes) -> None:
        for other in self.unfinished:
            if other.copy_key == request.copy_key:
                return
        if kind == UNKNOWN:
            self.reply(request, messages.STALE, self._gate.challenge)
        elif kind == TOO_OFTEN:
            self.reply(request, messages.BUSY)
        elif request.sent_with().role < role_for(kind):
            roles = ROLES[request.sent_with().role], ROLES[role_for(kind)]
            why = Refused("the credential's role is %s, and this needs %s" % roles)
            self.refuse(request, why)
        elif kind == messages.WRITE:
            self._write(request, payload)
        elif kind == messages.STATUS or kind == messages.MEMBERS:
            self.finish_later(request, self.report(request, kind, bytes(payload[:3]), self.reply))
        elif (
            kind != messages.ADMIN
            and not self._core.leader
            and any(self.node.greeter.foreign.values())
        ):
            self.reply(request, messages.NOT_LEADER)  # Another founding has taken over.
        elif kind == messages.READ:
            self.read(request, bytes(payload))
        elif kind == messages.WATCH:
            self._watch(request, bytes(payload))
        else:
            self.has_begun = True
            self.finish_later(request, self._order(request, payload))

    def report(self, request: Request, kind: int, cursor: bytes, reply: "Callable") -> "Iterator":
        """The steps that serve a STATUS or MEMBERS request. reply: such as `Service.reply`."""
        try:
            if admits(STATUS):
                return (yield from optional(self._report_steps, request, kind, cursor, reply))
        except Busy:
            pass
        reply(request, messages.BUSY, self.short_status())

    def _report_steps(
        self, request: Request, kind: int, cursor: bytes, reply: "Callable"
    ) -> "Iterator":
        from raft.node.report.status import first_steps

        # Each module is freed when the next one takes over, so no variable may keep it. status.py
        # returns the steps of page_reply.py, and those return the arguments for pages.py, or None.
        stage: Iterable = first_steps(self.node, request, kind, cursor, reply)
        del first_steps
        stage = yield from stage  # type: ignore[assignment, func-returns-value]
        stage = yield from stage  # type: ignore[assignment, func-returns-value]
        if stage:
            from raft.node.report.pages import packed

            reply(request, messages.OK, packed(*stage))

    def short_status(self) -> bytes:
        node, core = self.node, self._core
        return struct.pack(
            messages.SHORT_STATUS, core.role, core.term, core.commit, node.applied, core.log.last,
            core.doubt, node.own_kv.used, node.own_kv.outside,
        ) + bytes(core.members.voters)  # fmt: skip

    def on_tick_ended(self) -> None:
        self.pace -= self.pace > 0
        if self.watching:
            self.watching.tick()

    def on_applied(self, index: int, term: int, result: bytes) -> None:
        """The entry at `index` is applied: answer whoever waits for it."""
        core = self._core
        if core.leading and core.term == term:
            core.leading.cluster_time.advance_to(self._sessions.time)
        if index in self.writes:
            self._answer_write(index, term, result)
        if self.sleepers:
            wake_all(self.sleepers)

    def _answer_write(self, index: int, term: int, result: bytes) -> None:
        request = self.writes.pop(index)
        del self._write_keys[request.copy_key]
        if request.proposed_term != term:
            self.reply(request, messages.LOST)
        elif self._sessions.is_alive(index):  # this entry has opened a session
            channel = self._gate.channel(request.guest)
            if channel:
                channel.asked, channel.opened = request.number, index
            self._reply_opened(request, index)
        else:
            self.reply(request, messages.OK, result)

    def _reply_opened(self, request: Request, session: int) -> None:
        result = self._sessions.opened(session)
        self.reply(request, messages.OK, result[:1] + self._translated(result[1:]))

    def _translated(self, data: bytes) -> bytes:
        """XOR the session id with which `data` begins with the epoch, in either direction.

        In the state a session's id is a log index, which the next cluster will use again. An id
        from another epoch becomes that of no session, so its client is told that it has expired.
        """
        result, epoch = bytearray(data), self.node.capacities.epoch
        for i in range(4):
            result[i] ^= epoch[i]
        return bytes(result)

    def on_confirmed(self, reads: "list[tuple[Request, int]]") -> None:
        """Each of these reads may be answered once its index is applied."""
        for request, index in reads:
            self._reads.remove(request)
            request.read_index = index
            self.confirmed_reads.append(request)

    def has_reads(self) -> bool:
        return bool(self._reads or self.confirmed_reads)

    def answer_reads(self) -> None:
        """Answer the confirmed reads whose index is applied."""
        if not self.node.compaction.restored:
            return  # A snapshot is being read back, so the state is incomplete.
        applied = self.node.applied
        while self.confirmed_reads and self.confirmed_reads[0].read_index <= applied:
            request = self.confirmed_reads.pop(0)
            self._answer(request, request.payload)
            if self.unfinished:  # Slow replies get a turn each, and another turn follows soon.
                return

    def on_removed(self) -> None:
        """The node is no member any more, so no leader will confirm its reads or send entries."""
        self._core.read_requests.drop()
        for request in self._reads + self.confirmed_reads:
            self.reply(request, messages.NOT_LEADER)
        self._reads.clear()
        self.confirmed_reads.clear()

    def on_deposed(self) -> None:
        """The writes' outcome is unknown. Their clients learn that with the next leader."""
        for index in sorted(self.writes):  # MicroPython's dicts have no order.
            self.hold(self.writes[index], IN_DOUBT)
        self.writes.clear()
        self._write_keys.clear()

    def hold(self, request: Request, reason: int, command: "Buffer" = b"") -> None:
        """Keep the request until `settle`, if there is room. reason: see request.py."""
        # A long command lies in the buffer for datagrams, and can't wait there.
        if type(command) is memoryview or _is_full(self.pending, command):
            return self.reply(request, messages.LOST if reason == IN_DOUBT else messages.BUSY)
        request.pending_as, request.payload = reason, bytes(command)
        self.pending.append(request)

    def settle(self) -> None:
        """Serve the pending requests, if it is known by now which node leads."""
        core = self._core
        leading = core.leading
        if leading:
            # While it applies earlier terms, trying each request again would only slow it down.
            is_replaying = self.node.applied < min(core.commit, leading.own_term_from)
            if leading.leadership_transfer.target or is_replaying:
                return
        elif not (core.leader or self._is_leaving()):
            return
        pending, self.pending = self.pending, []
        for request in pending:
            if request.pending_as == IN_DOUBT:
                self.reply(request, messages.LOST)
            elif request.pending_as == UNPROPOSED:
                # A new request, so that the command doesn't stay in the heap beside its entry.
                self._write(Request(request.sender, request.number, request.guest), request.payload)
            elif leading:
                self.refuse(request, Refused("it wasn't elected in time: try again"))
            else:
                self.reply(request, messages.OK)

    def _is_leaving(self) -> bool:
        """A former leader that is no member any more never learns of the next one."""
        return self._core.successor != 0 and self._core.node not in self._core.members.ids

    def _write(self, request: Request, data: bytes) -> None:
        if request.copy_key in self._write_keys:
            return
        leading = self._core.leading
        if not leading:  # This comes first, because another node may judge the command differently.
            return self.reply(request, messages.NOT_LEADER)
        if not self._sessions.is_valid(data):
            # A board that is being updated lacks its app's machines, and soon hands the lead over.
            can_judge = not self._sessions.machine.stand_in
            return self.reply(request, messages.BAD if can_judge else messages.BUSY)
        node, head = self.node, bytes(data[:HEADER_BYTES])
        epoch = node.capacities.epoch
        # Epoch and free room are known once all earlier terms are applied.
        is_behind = node.applied < leading.own_term_from
        if not epoch or is_behind and self._sessions.machine.default is node.own_kv:
            return self.hold(request, UNPROPOSED, data)
        if data == OPEN:
            channel = self._gate.channel(request.guest)
            # Or else a client that has to wait, and so asks again, would open one with each copy.
            if channel and channel.asked == request.number:
                return self._reply_opened(request, channel.opened)
        elif head[:4] == epoch:
            return self.reply(request, messages.BAD)  # it would become the session 0
        else:
            head = self._translated(head)
        number = request.sent_with().number  # of the credential
        opener = self._sessions.opened_by(head)
        if opener is not None and opener != number:
            return self.refuse(request, Refused("another client has opened this session"))
        result = self._sessions.known_result(head)
        if result is not None:
            return self.reply(request, messages.OK, result)
        if not self._sessions.is_usual(head):
            from raft.node.server.crowd import is_served

            if is_served(self, request, head):
                return
        try:
            now = leading.cluster_time.now()
            life = self._sessions.ttl_of(now, self.session_s) if data == OPEN else 1
            if len(self.writes) >= MAX_WAITING or not life:
                return self.reply(request, messages.BUSY)
            stamped = self._joined(entry(now, head, life, number), data)
            self.has_begun = True
            index = self._core.propose(messages.COMMAND, stamped)
        except HandingOver:
            return self.hold(request, UNPROPOSED, data)
        except Refused as e:
            return self.refuse(request, e)
        self.wait_for(index, request)

    def _joined(self, head: bytes, command: "Buffer") -> "Buffer":
        """The data of an entry. Those of a long command are put together in its buffer."""
        rest = memoryview(command)[HEADER_BYTES:]
        if type(command) is not memoryview:
            return head + rest
        data = self.node.codec.view[-len(head) - len(rest) :]
        data[len(head) :] = rest  # they may overlap
        data[: len(head)] = head
        return data

    def admit(self, data: bytes) -> None:
        """Check a command that is about to enter the log, from whatever sender. Raises Refused."""
        command = memoryview(data)[STAMP_BYTES:]
        self.check(command[HEADER_BYTES:])
        if not self._sessions.room_for(command):
            raise Full
        if HAS_PSRAM:
            self.node.admission.check(data)

    def check(self, payload: "Buffer") -> None:
        """Raises Refused at the log's last index, and for a write that would break a job."""
        node, at = self.node, _IN_EXPIRING if payload and payload[0] else 1
        is_suspect = self._core.log.last >= LAST_INDEX
        if node.own_kv.locks or getattr(node, "known_jobs", None):
            from raft.state.counters import may_break_job

            command = memoryview(payload)[at:]
            is_suspect |= may_break_job(node, command, value_at(command), at > 1)
        if is_suspect:
            from raft.node.server.vetoes import check

            check(node, payload, at)

    def refuse(self, request: Request, error: Refused) -> None:
        status, why = _STATUS[type(error)], b""
        if status == messages.BUSY:
            self._slow_down()  # to refuse a long command takes nearly as long as to log it
        elif status == messages.REFUSED:
            from raft.node.server.texts import text

            why = text(error).encode()
        self.reply(request, status, why)

    def wait_for(self, index: int, request: Request) -> None:
        """Answer when the entry at `index` is applied."""
        request.proposed_term = self._core.term
        self.writes[index] = request
        self._write_keys[request.copy_key] = index

    def _order(self, request: Request, payload: bytes) -> "Iterable":
        """Returns the steps that are left to serve an ADMIN request."""
        node = self.node
        if payload[:1] != UPDATE or request.sent_with().number != OWNER or not node.on_update:
            return self._order_steps(request, bytes(payload))
        answer = node.on_update(payload)
        if answer:
            self.reply(request, messages.OK, answer)
        return ()

    def _order_steps(self, request: Request, order: bytes) -> "Iterator":
        """A change of members loads more code than any other request, so a board gives it a turn.

        These steps are resident, since the gate can't evict the code of a paused function.
        """
        for is_loaded in False, True:
            if not self._advance_order(request, order, is_loaded):
                return
            if WAKES_LATE:  # The second lets the entry be sent before another request goes on.
                yield

    def _advance_order(self, request: Request, order: bytes, is_loaded: bool) -> bool:
        from raft.node.server.admin import advance

        return advance(self, request, order, is_loaded)

    def read(self, request: Request, payload: bytes) -> None:
        how, query = payload[0] if payload else messages.LOCAL, payload[1:]
        if how > messages.LOCAL:
            return self.reply(request, messages.BAD)
        if how == messages.LOCAL:
            return self._read_here(request, query)
        # On a node that applies nothing, reads would pile up and make it BUSY for good.
        is_sick = self._core.overfull_sectors or self.node.stuck
        if (how == messages.LEADER or is_sick) and self._core.role != LEADER:
            return self.reply(request, messages.NOT_LEADER)
        waiting = self._reads + self.confirmed_reads
        for other in waiting:
            if other.copy_key == request.copy_key:
                return
        if _is_full(waiting, query):
            return self.reply(request, messages.BUSY)
        request.payload = query
        self.has_begun = True
        try:
            self._core.read(request)
        except NotLeader:
            return self.reply(request, messages.NOT_LEADER)
        self._reads.append(request)

    def read_for_node(self, replies: list, query: bytes) -> None:
        """Make a linearizable read for the app or a watch. `replies` gets its (status, result)."""
        request = Request(b"", id(replies), ())
        request.is_local, request.replies = True, replies
        self.read(request, bytes((messages.ANY,)) + query)

    def _watch(self, request: Request, payload: bytes) -> None:
        if self.watching is None:
            if not admits(WATCH):
                return self.reply(request, messages.BUSY)
            from raft.node.server.watchers import Watching

            self.watching = Watching(self.node, self.reply)
        self.has_begun = True
        self.watching.ask(request, payload)

    def evict_watches(self) -> bool:
        """A tenant of the heap's gate. The clients repeat their polls."""
        had_any, self.watching = bool(self.watching), None
        return had_any

    def _read_here(self, request: Request, query: bytes) -> None:
        if not self.node.compaction.restored:
            return self.reply(request, messages.BUSY)  # its copy isn't whole yet
        age = struct.pack("<I", self.node.age_ms())
        self._answer(request, query, age)

    def _answer(self, request: Request, query: bytes, before: bytes = b"") -> None:
        if request.is_local:
            pass
        elif query[:2] != _GET:
            if SMALL_HEAP or WAKES_LATE:  # A board may have to load code for it.
                self.finish_later(request, ())
        elif SMALL_HEAP and 2 < len(query) <= _MAX_GET:
            kv = self.node.own_kv
            record = kv.record(bytes((len(query) - 2,)) + query[2:])
            if type(record) is bytearray:  # from the flash into the reply, past the heap
                return self.reply(request, messages.OK, kv.blobs.see(record, before + b"\1"))
        if query[:1] == STEADY:
            from raft.node.server.steady import steady_times

            answer = steady_times(self.node, bytes(query[1:]))
        else:
            answer = self._sessions.machine.query(query)
        if answer is None or len(before) + len(answer) > messages.MAX_REPLY:
            self.reply(request, messages.BAD)
        else:
            self.reply(request, messages.OK, before + answer if before else answer)

    def reply(self, request: Request, status: int, result: "Buffer" = b"") -> None:
        if request.is_local:
            return request.replies.append((status, result))
        number = request.number
        leader = self._core.leader or self._core.successor
        pace = 0 if number == NODES_REQUEST else self.pace  # a node finds replies by their length
        n = self._gate.reply(request.guest, number, status, leader, result, pace)
        self.endpoint.send(self._gate.frame(n), request.sender)

    def send_replies(self) -> None:
        """Send the replies that were collected. Only batching.py collects any."""


def _is_full(waiting: "list[Request]", payload: "Buffer") -> bool:
    """Whether the queue has no room for one more request with that payload."""
    total = len(payload)
    for request in waiting:
        total += len(request.payload)
    return len(waiting) >= MAX_WAITING or total > MAX_WAITING_BYTES
