"""A client's requests: finding the leader, resending, and the session that makes writes unique.

The coroutines wait only through `pause`. With asyncio that sleeps while another task calls
`receive`; blocking.py passes one that blocks, and so needs no event loop.
"""

import struct
from binascii import unhexlify

from raft.interpreter import draw, ticks_diff, ticks_ms
from raft.requests import NotCommitted, Unknown, outage, read
from raft.state.records import BROKEN
from raft.state.sessions import DONE, EXPIRED_TRIES, NO_EFFECT, OPEN, command, had_no_effect
from raft.wire import messages, udp
from raft.wire.access import EVERYBODY, Credential
from raft.wire.client_codec import Caller
from raft.wire.udp import ANY, AUTO, BROADCAST, Endpoint, resolve

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

NO_LEADER = "no leader has answered in time: check the network, the nodes and the credential"
IN_DOUBT = "the write may have happened, or still may: read the key"
FULL = "the store is full: delete some keys"
TIMEOUT_MS = 5000
POLL_MS = 5  # between two checks for a reply
FIRST_WAIT_MS, MAX_WAIT_MS = 200, 800  # for a reply, doubled with each copy
REFUSED_MS = 100  # at most, before a refused request is sent again
UNANSWERED = 2  # copies, until the leader is looked for

# What `saved` returns: session, its last command, seconds that it may still be used, whether that
# command is in doubt, `renewals`; the leader's id and challenge. Its address follows as text.
SAVED = "<IIIBBB8s"
SAVED_BYTES = 23
# After a session has expired early, so many wake-ups open a new one without trying the old one.
# Other clients probably evict it during each sleep, and to try costs a round trip.
RENEWALS = 30


class Session:
    """Applies commands once each, and one at a time. It is opened by its first command."""

    def __init__(self, connection) -> None:
        self._connection = connection
        self._queue: list = []  # a session has one command under way: the first of these
        self.id = self.number = self.usable_ms = self.renewals = 0
        self.used = ticks_ms()
        self.in_doubt = False  # whether the last command may still take effect

    async def command(
        self, payload: bytes, timeout_ms: int = TIMEOUT_MS, wait=False, began=None
    ) -> bytes:
        """Apply a command once, and return its result. Raises NotCommitted or Unknown.

        wait: an outage doesn't end the call. See `client.Client`.
        """
        ticket, began = object(), began or ticks_ms()
        self._queue.append(ticket)
        try:
            while self._queue[0] is not ticket:
                if not wait and ticks_diff(ticks_ms(), began) >= timeout_ms:
                    raise outage(NO_LEADER)
                await self._connection.pause(POLL_MS)
            if wait:
                began = ticks_ms()
            result = None
            while result is None:
                result = await self._try_command(payload, began, None if wait else timeout_ms)
            return result
        finally:
            self._queue.remove(ticket)

    async def _try_command(self, payload: bytes, began, timeout_ms: "int | None"):
        """The result; None if the session has expired, and the command has had no effect."""
        is_old = abs(ticks_diff(began, self.used)) >= self.usable_ms
        # A command in doubt can take effect until a later one of the same session is done.
        if not self.id or is_old and not self.in_doubt:
            opened = await self._connection.call(messages.WRITE, OPEN, began, timeout_ms)
            self.id, life_s = struct.unpack_from("<II", opened, 1)
            # Half its life, because the cluster's clock may run faster.
            self.usable_ms = 500 * life_s
            self.used, self.number = began, 0
        self.number += 1  # never used again: a copy may still be on its way
        request = command(self.id, self.number, payload)
        doubts: list = []
        was_in_doubt, self.in_doubt = self.in_doubt, True  # also if the caller is cancelled
        call, sent = self._connection.call, ticks_ms()
        try:
            for _ in range(EXPIRED_TRIES):
                try:
                    result = await call(messages.WRITE, request, began, timeout_ms, doubts)
                except NotCommitted as e:
                    if not doubts or str(e) != FULL:
                        raise
                    # Another copy may still find room. Under the same number, either the command
                    # or this is applied, so the result tells what has happened.
                    payload = NO_EFFECT
                    request = command(self.id, self.number, payload)
                    result = await call(messages.WRITE, request, began, timeout_ms, doubts)
                if not doubts or result[0] == DONE or len(result) > 1:
                    break
        except NotCommitted as e:
            if not doubts:
                self.in_doubt = was_in_doubt
                raise
            raise Unknown("%s (%s)" % (IN_DOUBT, e))
        else:
            self.in_doubt = False
            if result[0] == DONE:
                self.used = began
                if payload == NO_EFFECT and result[1:] == BROKEN:
                    raise NotCommitted(FULL)
                return result[1:]
            self.id, self.renewals = 0, RENEWALS
            if not doubts or had_no_effect(result, abs(ticks_diff(ticks_ms(), sent))):
                return None
        raise Unknown(IN_DOUBT)


class Connection:
    """config: see manual/configuration.md.

    leader: the node that is believed to lead, 0 if none. addresses: of the nodes that have
    replied. on_request: None, or called with (datagram, sender) for what is no reply.
    """

    def __init__(self, config, pause) -> None:
        own = config["credential"]
        secret = unhexlify(own["key"])
        credential = Credential(own["key_number"], own["number"], own["role"], secret)
        self.buffer = messages.take_buffer()
        self._caller = Caller([credential], draw, config.get("secrecy", True), self.buffer)
        places = set()
        for node in config["nodes"].values():
            host = node["host"]
            for name in config.get("broadcast", BROADCAST) if host == AUTO else (host,):
                places.add((name, node["client_port"]))
        self._places = sorted(places)  # a set's order differs from run to run
        self._listen = config.get("listen", ANY)
        self.pause = pause
        self.leader = 0
        self.addresses: dict = {}
        self.on_request: Callable | None = None
        self._replies: dict = {}  # the number of a request that waits -> its reply, or None
        self._request = draw(0, messages.MAX_NUMBER)
        self.session = Session(self)

    def open(self, port=None) -> None:
        """port: its own; None for any. Raises OSError."""
        self.endpoint = Endpoint(port, b"", (), self._listen)

    def receive(self) -> None:
        """Take in one datagram."""
        datagram = self.endpoint.receive_whole()
        if datagram is None:
            return
        reply = self._caller.read(datagram[0])
        if reply is None:
            if self.on_request:
                self.on_request(*datagram)
        elif reply[1] in self._replies:  # else it may be a replay, from another address
            node = reply[0]
            self._replies[reply[1]] = reply
            self.addresses[node] = datagram[1]
            if not self.leader or node == self.leader:
                self.leader = reply[3]

    async def query(self, payload: bytes, timeout_ms: int, wait=False, began=None) -> bytes:
        """A linearizable read. Raises NotCommitted."""
        return await self.call(
            messages.READ, read(payload), began or ticks_ms(), None if wait else timeout_ms
        )

    def command(self, payload: bytes, timeout_ms: int, wait=False, began=None):
        """Await it: see `Session.command`."""
        return self.session.command(payload, timeout_ms, wait, began)

    async def call(self, kind: int, payload: bytes, began, timeout_ms: "int | None", doubts=None):
        """The leader's result (bytes). Raises NotCommitted.

        timeout_ms: None waits for as long as an outage lasts.
        doubts: a list that gets an item if a copy was sent whose outcome isn't known.
        """
        why, is_refused = NO_LEADER, False
        wait_ms, unanswered, number = FIRST_WAIT_MS, 0, 0
        while timeout_ms is None or ticks_diff(ticks_ms(), began) < timeout_ms:
            if timeout_ms:
                wait_ms = min(wait_ms, timeout_ms - ticks_diff(ticks_ms(), began))
            leader = self.leader
            if leader not in self.addresses:
                await self.find(wait_ms)
                wait_ms = min(2 * wait_ms, MAX_WAIT_MS)
                continue
            # Copies have one number, so that the leader logs only one. After a refusal it is
            # another: a duplicate of that refusal must not pass for the next copy's.
            number = number or self._next_request()
            reply = await self.ask(leader, kind, payload, wait_ms, POLL_MS, number)
            if doubts is not None and (reply is None or reply[0] == messages.LOST):
                doubts[:] = (leader,)
            if reply is None:
                wait_ms = min(2 * wait_ms, MAX_WAIT_MS)
                unanswered += 1
                if unanswered % UNANSWERED == 0:
                    self.leader = 0
                continue
            status, result = reply
            if status == messages.OK:
                return result
            if status == messages.REFUSED:
                why, is_refused = result.decode(), True
                # The members of a new cluster need a moment to announce their features (expiry.py).
                if "announced" not in why:
                    raise NotCommitted(why)
                if timeout_ms is None:  # a refusal is no outage
                    began, timeout_ms = ticks_ms(), TIMEOUT_MS
                await self.pause(wait_ms)
            if status == messages.STATE_FULL:
                raise NotCommitted(FULL)
            if status == messages.BAD:
                raise NotCommitted("the leader doesn't understand %r" % payload[:20])
            number = 0
            if status == messages.BUSY:
                why = "the leader has too many requests, or too many clients"
            if status != messages.STALE and self.leader in (leader, 0):
                await self.pause(draw(POLL_MS, REFUSED_MS))
        raise NotCommitted(why) if is_refused else outage(why)

    async def ask(self, node: int, kind: int, payload: bytes, wait_ms: int, poll_ms: int, number=0):
        """Send one copy to a node that has an address; (status, result), or None after wait_ms."""
        number = number or self._next_request()
        self._replies[number] = None
        try:
            self._send(node, kind, number, payload, self.addresses[node])
            sent = ticks_ms()
            while ticks_diff(ticks_ms(), sent) < wait_ms:
                await self.pause(poll_ms)
                reply = self._replies[number]
                if reply and reply[0] == node:
                    return reply[2], reply[4]
            return None
        finally:
            del self._replies[number]

    async def find(self, wait_ms: int, everybody: bool = False) -> None:
        """Ask all nodes where they are and who leads. Wait until the leader has replied.

        everybody: wait for all of wait_ms instead.
        """
        number = self._next_request()
        self._replies[number] = None
        if self.leader not in self.addresses:
            self.leader = 0
        try:
            for host, port in self._places:
                try:
                    self._send(EVERYBODY, messages.STATUS, number, b"", resolve(host, port))
                except OSError:
                    pass  # no network, or no such name now
            sent = ticks_ms()
            while ticks_diff(ticks_ms(), sent) < wait_ms:
                await self.pause(POLL_MS)
                if self.leader in self.addresses and not everybody:
                    return
        finally:
            del self._replies[number]

    def _send(self, node: int, kind: int, number: int, payload: bytes, address) -> None:
        size = self._caller.request(node, kind, number, payload)
        self.endpoint.send(self._caller.frame(size), address)

    def _next_request(self) -> int:
        self._request = self._request % messages.MAX_NUMBER + 1
        return self._request

    def saved(self, sleep_ms: int) -> bytes:
        """What `restore` takes after a sleep of that length. No command may follow in this life."""
        if self.leader not in self.addresses:
            return b""
        address = self.addresses[self.leader]  # bytes on MicroPython's Unix port
        port = address[1] if isinstance(address, tuple) else address[2] << 8 | address[3]
        session = self.session
        left_ms = session.usable_ms - ticks_diff(ticks_ms(), session.used) - sleep_ms
        challenge = self._caller.knows(self.leader).challenge
        left_s = 0 if session.renewals else max(0, left_ms) // 1000
        facts = struct.pack(
            SAVED, session.id, session.number, left_s, session.in_doubt,
            max(0, session.renewals - 1), self.leader, challenge,
        )  # fmt: skip
        return facts + ("%s:%d" % (udp.host_of(address), port)).encode()

    def restore(self, saved: bytes) -> None:
        """Continue a session. The same bytes must never be restored twice: the cluster would take
        a new command for a copy of an earlier one, and acknowledge it without any effect."""
        session, facts = self.session, struct.unpack_from(SAVED, saved)
        session.id, session.number, left_s, in_doubt = facts[:4]
        session.renewals, self.leader, challenge = facts[4:]
        session.usable_ms, session.in_doubt = 1000 * left_s, bool(in_doubt)
        self._caller.knows(self.leader).challenge = challenge
        host, port = saved[SAVED_BYTES:].decode().split(":")
        self.addresses[self.leader] = resolve(host, int(port))
