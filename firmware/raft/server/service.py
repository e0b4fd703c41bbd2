"""What a node does for clients: their commands, reads and questions after its state."""

import struct

from raft.consensus.core import LEADER, Busy, HandingOver, NotLeader, Refused, TooLong
from raft.fsm.sessions import HEADER_BYTES, IS_LEGACY, OPEN, SESSION_S, STAMP_BYTES, entry
from raft.interpreter import (
    HAS_PSRAM,
    SMALL_HEAP,
    WAKES_LATE,
    ticks_diff,
)
from raft.kv import CAS, GET, MAX_KEY, PUT
from raft.limits import (
    CLIENT_CODE_BYTES,
    LAST_INDEX,
    MAX_WAITING,
    MAX_WAITING_BYTES,
)
from raft.refusals import Full
from raft.server.memory import has_room_for_status, make_room
from raft.wakeup import wake_all
from raft.wire import messages
from raft.wire.access import OWNER, ROLES, TOO_OFTEN, UNKNOWN, role_for

BURST_MS = 30  # for requests, which then share one flash write; then peers have their turn
CROWD = 4  # datagrams in a row: then one that is missing was lost by a full socket, not in the air
PACE_STEP = 2  # by which the pace rises for each such loss, or BUSY; each tick lowers it by one
COPY_MS = 50  # after a status has left: requests for it that are read until then have crossed it
UPDATE = b"\6"  # how an order begins that isn't for admin.py
MAX_REQUEST = 1225  # bytes: the longest command is a cas of a key of 64 and a value of 1,024
# Of the request by which a node opens a session for its app (opening.py). Other clients start at a
# random number.
NODES_REQUEST = 1
# MemoryErrors in a row that end the node. A read that fails leaves its datagram in the socket, so a
# fragmented heap would otherwise keep the node deaf to clients and hellos for ever.
MAX_MEMORY_ERRORS = 200

_GET = bytes((0, GET))  # how a query for a key's value begins
_IN_EXPIRING = 9  # where the store's command begins in one for fsm/expiry.py
_STATUS = {
    NotLeader: messages.NOT_LEADER,
    Busy: messages.BUSY,
    Full: messages.STATE_FULL,
    TooLong: messages.BAD,
    Refused: messages.REFUSED,
}


class Service:
    """Serves the clients of `node`, and answers through its gate and `endpoint`.

    pace: how long its clients are to pause between requests (messages.py).
    """

    def __init__(self, node, endpoint, session_s=SESSION_S):
        self.node = node
        self._core = node.core
        self.session_s = session_s  # that sessions live unused, unless there are many
        self._sessions = node.sessions
        self._gate = node.gate
        self.endpoint = endpoint
        self.writes = {}  # index -> (term, client): commands in the log that wait
        self._clients = {}  # client -> index: so that a copy isn't proposed again
        self._reads = []  # (client, query): asked for, not yet confirmed
        self.reads_wait = []  # (index, client, query): confirmed, until that index is applied
        # (client, command; None if it is in the log; False if it is the wish for another leader):
        # until it is known who leads next
        self.held = []
        self.dropped = self.pace = 0
        self._backlog = 0  # datagrams that were read since the socket was last empty
        self._memory_errors = 0  # in a row
        self._has_begun = False  # to change anything for the present request
        self.sleepers = []  # the app's commands, which are woken when an entry is applied
        self.watching = None  # nobody has asked yet
        # When the latest status left (ticks), then the numbers of the requests answered last
        self.told: tuple[int, ...] = (0,)

    def receive(self, most):
        """Take in up to `most` waiting requests, or as many as BURST_MS are enough for."""
        node = self.node
        node.pass_time()
        began = node.now
        for _ in range(most):
            if ticks_diff(node.now, began) >= BURST_MS:
                return
            self._has_begun = False
            try:
                may_go_on = self._receive_one()
                self._memory_errors = 0
                if not may_go_on:
                    return
            except MemoryError:  # many have come at once: who is dropped asks again
                self._memory_errors += 1
                if self._has_begun or self._memory_errors == MAX_MEMORY_ERRORS:
                    raise
                self.dropped += 1
                if SMALL_HEAP:
                    make_room(node, messages.MAX_NUMBER)  # evict all that clients have loaded

    def _receive_one(self) -> bool:
        """Whether another one may follow in this step."""
        datagram = self.endpoint.receive_from(MAX_REQUEST)
        if datagram is None:
            self._backlog = 0
            return False
        self._backlog += 1
        data, sender = datagram
        if not isinstance(sender, tuple):
            sender = bytes(sender)  # the unix port's raw address, made hashable
        was_idle = not self.writes
        if not self.node.greeter.hear(data, sender):
            self._hear(data, sender)
        if WAKES_LATE and was_idle and self.writes:
            # A lone write goes to the peers at once: even an empty read takes a board long.
            self._backlog = 0
            return False
        # A long command stays in the buffer until it is written, and the next would overwrite it.
        return type(data) is not memoryview

    def _hear(self, data, sender):
        request = self._gate.hear(data, self.node.now)
        if request is None:
            self.dropped += 1
        else:
            self.node.pass_time()
            if self._gate.has_missed and self._backlog >= CROWD:
                self._slow_down()
            kind, number, payload, guest = request
            self._take(sender, kind, number, payload, guest)

    def _slow_down(self) -> None:
        if SMALL_HEAP or WAKES_LATE:  # on a board
            self.pace = min(self.pace + PACE_STEP, messages.MAX_PACE)

    def _take(self, sender, kind, number, payload, guest):
        client = (sender, number, guest)
        if kind == UNKNOWN:
            self.reply(client, messages.STALE, self._gate.challenge)
        elif kind == TOO_OFTEN:
            self.reply(client, messages.BUSY)
        elif guest[0].role < role_for(kind):
            roles = ROLES[guest[0].role], ROLES[role_for(kind)]
            why = Refused("the credential's role is %s, and this needs %s" % roles)
            self.refuse(client, why)
        elif kind == messages.WRITE:
            self._write(client, payload)
        elif kind == messages.STATUS or kind == messages.MEMBERS:
            self._tell(client, kind, payload)
        elif (
            kind != messages.ADMIN
            and not self._core.leader
            and any(self.node.greeter.foreign.values())
        ):
            self.reply(client, messages.NOT_LEADER)  # Another founding has taken over.
        elif kind == messages.READ:
            self.read(client, bytes(payload))
        elif kind == messages.WATCH:
            self._watch(client, bytes(payload))
        else:
            self._has_begun = True
            self._order(client, payload)

    def _tell(self, client, kind, payload):
        # Both sockets fill up while a status is computed, also with copies of its request.
        node, told = self.node, self.told
        recent = told[1:4] if 0 <= ticks_diff(node.now, told[0]) < COPY_MS else ()
        if client[1] in recent:
            return
        if not has_room_for_status(node):
            return self.reply(client, messages.BUSY, self._short_status())
        from raft.report import status

        self.reply(client, messages.OK, status.result_for(node, kind, payload))
        node.pass_time()
        self.told = (node.now, client[1]) + recent

    def _short_status(self) -> bytes:
        node, core = self.node, self._core
        return struct.pack(
            messages.SHORT_STATUS, core.role, core.term, core.commit, node.applied, core.log.last,
            core.doubt, node.own_kv.used, node.own_kv.outside,
        ) + bytes(core.members.voters)  # fmt: skip

    def applied(self, index, term, result):
        """The entry at `index` is applied: answer whoever waits for it."""
        core = self._core
        if core.leading and core.term == term:
            core.leading.set_time(self._sessions.time)
        if index in self.writes:
            self._answer_write(index, term, result)
        wake_all(self.sleepers)

    def _answer_write(self, index, term, result):
        proposed_in, client = self.writes.pop(index)
        del self._clients[client]
        if proposed_in != term:
            self.reply(client, messages.LOST)
        elif self._sessions.is_alive(index):  # this entry has opened a session
            channel = self._gate.channel(client[2])
            if channel:
                channel.asked, channel.opened = client[1], index
            self._reply_opened(client, index)
        else:
            self.reply(client, messages.OK, result)

    def _reply_opened(self, client, session: int) -> None:
        result = self._sessions.opened(session)
        if client[1] != NODES_REQUEST and not self.node.is_mixed:
            result = result[:1] + self._translated(result[1:])
        self.reply(client, messages.OK, result)

    def _translated(self, data: bytes) -> bytes:
        """XOR the session id with which `data` begins with the epoch, in either direction.

        In the state a session's id is a log index, which the next cluster will use again. An id
        from another epoch becomes that of no session, so its client is told that it has expired.
        """
        result = bytearray(data)
        for i in range(4):
            result[i] ^= self.node.epoch[i]
        return bytes(result)

    def confirmed(self, reads):
        """These (token, index) may be answered once `index` is applied."""
        for token, index in reads:
            self._reads.remove(token)
            self.reads_wait.append((index, token[0], token[1]))

    def has_reads(self):
        """Whether any waits for its answer."""
        return self._reads or self.reads_wait

    def answer_reads(self):
        """Answer the confirmed reads whose index is applied."""
        if not self.node.compaction.restored:
            return  # a snapshot is being read back: the machine's state is none that ever was
        applied = self.node.applied
        while self.reads_wait and self.reads_wait[0][0] <= applied:
            _, client, query = self.reads_wait.pop(0)
            self._answer(client, query)

    def drop_reads(self):
        """This node is out: no leader will answer it, nor bring it what it would have to apply."""
        self._core.drop_reads()
        for client, _ in self._reads:
            self.reply(client, messages.NOT_LEADER)
        for _, client, _ in self.reads_wait:
            self.reply(client, messages.NOT_LEADER)
        self._reads.clear()
        self.reads_wait.clear()

    def lost_leadership(self):
        """What waits for a commit has an open outcome: told when there is another leader.

        Reads wait for that one, too.
        """
        for index in sorted(self.writes):  # a dictionary's order is the interpreter's
            self.hold(self.writes[index][1], None)
        self.writes.clear()
        self._clients.clear()

    def hold(self, client, command):
        # A long command lies in the buffer for datagrams, and can't wait there.
        if type(command) is not memoryview and not _is_full([c for _, c in self.held], command):
            self.held.append((client, command))
        else:
            self.reply(client, messages.LOST if command is None else messages.BUSY)

    def settle(self):
        """Leadership may have moved, or stayed: answer who has waited for that."""
        core = self._core
        leading = core.leading
        if leading and leading.successor or not (leading or core.leader or self._is_leaving()):
            return
        held, self.held = self.held, []
        for client, command in held:
            if command is None:
                self.reply(client, messages.LOST)
            elif command is False and leading:
                self.refuse(client, Refused("it wasn't elected in time: try again"))
            elif command is False:
                self.reply(client, messages.OK)
            elif leading:
                self._write(client, command)
            else:
                self.reply(client, messages.NOT_LEADER)

    def _is_leaving(self):
        # Nobody will tell a node that has led, and is no member any more, who leads next.
        return self._core.successor and self._core.node not in self._core.members.ids

    def _write(self, client, data):
        if client in self._clients:
            return  # a copy of one that waits
        if self._core.role != LEADER:  # before all else: another node may see it differently
            return self.reply(client, messages.NOT_LEADER)
        if not self._sessions.is_valid(data):
            return self.reply(client, messages.BAD)
        node, head = self.node, bytes(data[:HEADER_BYTES])
        # Epoch and free room are known once all earlier terms are applied.
        is_behind = node.applied < self._core.leading.own_term_from
        if not node.epoch or is_behind and self._sessions.machine.default is node.own_kv:
            return self.hold(client, data)
        if data == OPEN:
            channel = self._gate.channel(client[2])
            # Or else a client that has to wait, and so asks again, would open one with each copy.
            if channel and channel.asked == client[1]:
                return self._reply_opened(client, channel.opened)
        elif head[:4] == node.epoch:
            return self.reply(client, messages.BAD)  # it would become the session 0
        elif head[3] & 0x80 or not node.epoch[3] & IS_LEGACY:
            head = self._translated(head)
        number = client[2][0].number  # of the credential
        if self._sessions.opened_by(head) not in (None, number):
            return self.refuse(client, Refused("another client has opened this session"))
        result = self._sessions.known_result(head)
        if result is not None:
            return self.reply(client, messages.OK, result)
        try:
            now = self._core.leading.stamp()
            life = self._sessions.life(now, self.session_s) if data == OPEN else 1
            if len(self.writes) >= MAX_WAITING or not life:
                return self.reply(client, messages.BUSY)
            stamped = self._joined(entry(now, head, life, number), data)
            self._has_begun = True
            index = self._core.propose(messages.COMMAND, stamped)
        except HandingOver:
            return self.hold(client, data)
        except Refused as e:
            return self.refuse(client, e)
        self.wait_for(index, client)

    def _joined(self, head: bytes, command):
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
        self.check(memoryview(data)[STAMP_BYTES + HEADER_BYTES :])
        if not self._sessions.room_for(memoryview(data)[STAMP_BYTES:]):
            raise Full
        if HAS_PSRAM:
            self.node.admission.check(data)

    def check(self, payload) -> None:
        """Raises Refused at the log's last index, and for a write that would break a lock."""
        is_suspect, locks, at = self._core.log.last >= LAST_INDEX, self.node.own_kv.locks, 0
        if locks and payload:
            at = _IN_EXPIRING if payload[0] else 1
            if len(payload) > at + 1 and payload[at] in (PUT, CAS):
                is_suspect |= bytes(payload[at + 1 : at + 2 + payload[at + 1]]) in locks
        if is_suspect:
            from raft.server.vetoes import check

            check(self.node, payload, at)

    def refuse(self, client, error):
        status, why = _STATUS[type(error)], b""
        if status == messages.BUSY:
            self._slow_down()  # to refuse a long command takes nearly as long as to log it
        elif status == messages.REFUSED:
            from raft.server.texts import text

            why = text(error).encode()
        self.reply(client, status, why)

    def wait_for(self, index, client):
        """Answer when the entry at `index` is applied."""
        self.writes[index] = (self._core.term, client)
        self._clients[client] = index

    def _order(self, client, order):
        if client in self._clients or (client, False) in self.held:
            return  # a copy of one that waits
        if order[:1] == UPDATE and client[2][0].number == OWNER and self.node.on_update:
            answer = self.node.on_update(order)
            return answer and self.reply(client, messages.OK, answer)
        from raft.server import admin

        admin.serve(self, self._core, client, bytes(order))

    def read(self, client, payload):
        how, query = payload[0] if payload else messages.LOCAL, payload[1:]
        if how > messages.LOCAL:
            return self.reply(client, messages.BAD)
        if how == messages.LOCAL:
            return self._read_here(client, query)
        # On a node that applies nothing, reads would pile up and make it BUSY for good.
        is_sick = self._core.overfull_sectors or self.node.stuck
        if (how == messages.LEADER or is_sick) and self._core.role != LEADER:
            return self.reply(client, messages.NOT_LEADER)
        token = (client, query)
        if token in self._reads:
            return  # a copy of one that waits
        waiting = [read[1] for read in self._reads] + [read[2] for read in self.reads_wait]
        if _is_full(waiting, query):
            return self.reply(client, messages.BUSY)
        self._has_begun = True
        try:
            self._core.read(token)
        except NotLeader:
            return self.reply(client, messages.NOT_LEADER)
        self._reads.append(token)

    def _watch(self, client, question):
        if self.watching is None:
            if SMALL_HEAP and not make_room(self.node, CLIENT_CODE_BYTES):
                return self.reply(client, messages.BUSY)
            from raft.server.watchers import Watching

            self.watching = Watching(self.node, self.reply)
        self._has_begun = True
        self.watching.ask(client, question)

    def _read_here(self, client, query):
        if not self.node.compaction.restored:
            return self.reply(client, messages.BUSY)  # its copy isn't whole yet
        age = struct.pack("<I", self.node.age_ms())
        self._answer(client, query, age)

    def _answer(self, client, query, before=b""):
        if SMALL_HEAP and client[2] and query[:2] == _GET and 2 < len(query) <= 2 + MAX_KEY:
            kv = self.node.own_kv
            record = kv.record(bytes((len(query) - 2,)) + query[2:])
            if type(record) is bytearray:  # from the flash into the reply, past the heap
                return self.reply(client, messages.OK, kv.blobs.see(record, before + b"\1"))
        answer = self._sessions.machine.query(query)
        if answer is None or len(before) + len(answer) > messages.MAX_REPLY:
            self.reply(client, messages.BAD)
        else:
            self.reply(client, messages.OK, before + answer)

    def reply(self, client, status, result=b""):
        sender, number, guest = client
        if guest is None:  # a program of this very node (client.py)
            return sender.append((status, result))
        leader = self._core.leader or self._core.successor
        pace = 0 if number == NODES_REQUEST else self.pace  # a node finds replies by their length
        n = self._gate.reply(guest, number, status, leader, result, pace)
        self.endpoint.send(self._gate.frame(n), sender)


def _is_full(waiting, new):
    """Whether one more is too much to wait. Of each its bytes, or what has none."""
    total = sum([len(data) for data in waiting + [new] if data])
    return len(waiting) >= MAX_WAITING or total > MAX_WAITING_BYTES
