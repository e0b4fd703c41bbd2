"""A node whose sockets are fed by hand; portable."""

from collections.abc import Callable
from typing import Any

from raft.consensus.constants import FOLLOWER, LEADER
from raft.node.events import Events
from raft.node.node import Node
from raft.wire.messages import (
    APPEND,
    APPEND_REPLY,
    COMMAND,
    PRE_VOTE_REPLY,
    VOTE_REPLY,
)
from tests.firmware.consensus.nodes import GRANTED, HIGH_MS, letter
from tests.support.portable import sealing
from tests.support.portable.flash import RamFlash
from tests.support.portable.keys import SECRET

CLUSTER = "test"
TERM = 3  # of the node at the start
SECTORS = 48  # more than a state machine of the default size needs
CLIENT = ("127.0.0.1", 9999)


class FakeSocket:
    """A socket whose datagrams the test puts in and takes out.

    joins: whether it reads on until the buffer is full, as MicroPython's do. is_closed: whether it
    gives nothing but empty datagrams until it is opened anew.
    """

    def __init__(self) -> None:
        self.waiting: list[bytes] = []
        self.sent: list[bytes] = []
        self.joins = False
        self.is_closed = False

    def recv_into(self, buf: bytearray) -> int:
        read = self.recvfrom(len(buf))[0]
        while self.joins and self.waiting and len(read) < len(buf):
            read += self.recvfrom(len(buf) - len(read))[0]
        buf[: len(read)] = read
        return len(read)

    def recvfrom(self, most: int) -> tuple[bytes, tuple[str, int]]:
        if self.is_closed:
            return b"", CLIENT
        if not self.waiting:
            raise BlockingIOError(11, "nothing waits")
        return self.waiting.pop(0)[:most], CLIENT

    def sendto(self, data: bytes, address: object) -> None:
        self.sent.append(bytes(data))

    def close(self) -> None:
        """It is opened anew with what waits in it: nothing else could be counted."""
        self.is_closed = False


class Target:
    """Node 1 of three, with a log of six entries, the first three committed.

    client: one that knows its challenge.
    """

    def __init__(self, role: int, **settings: Any) -> None:
        config = settings | {
            "id": 1,
            "cluster": CLUSTER,
            "keys": [SECRET],
            "nodes": {n: {"host": "127.0.0.1", "port": 0, "client_port": 0} for n in "123"},
        }
        self.node = Node(config, events=Events(1, write=lambda line: None))
        self.node.open(RamFlash(SECTORS))
        self.peers = self.attach(self.node.endpoint)
        self.clients = self.attach(self.node._clients)
        self.client = sealing.caller_of(self.node)
        self.codecs: dict[int, Any] = {}
        self.become(role)
        self.peers.sent.clear()
        assert self.node.core.role == role

    def attach(self, endpoint: Any) -> FakeSocket:
        endpoint.close()
        endpoint.socket = FakeSocket()
        endpoint._open = lambda: None  # opened anew, it is the same one
        return endpoint.socket

    def become(self, role: int) -> None:
        log = [(TERM, COMMAND, b"%d" % i) for i in range(6)]
        self.hear(letter(APPEND, 2, 1, TERM, commit=3, entries=log))
        if role == FOLLOWER:
            return
        self.node.core.tick(HIGH_MS)
        self.hear(letter(PRE_VOTE_REPLY, 3, 1, TERM + 1, GRANTED))
        if role == LEADER:
            self.hear(letter(VOTE_REPLY, 3, 1, TERM + 1, GRANTED))
            self.hear(letter(APPEND_REPLY, 3, 1, TERM + 1, index=5, ctx=1))

    def frame(self, m: Any) -> bytes:
        """The datagram of a message from one of its peers, or from a stranger."""
        if m.src not in self.codecs or m.src not in self.node.seal.sessions:
            self.codecs[m.src] = sealing.codec_to(self.node, m.src)
        codec = self.codecs[m.src]
        return bytes(codec.frame(codec.encode(m)))

    def request(self, kind: int, number: int, payload: bytes) -> bytes:
        """A datagram of the client."""
        return bytes(self.client.frame(self.client.request(self.node.id, kind, number, payload)))

    def replies(self) -> list[Any]:
        """What the client has been answered since the last call."""
        replies = [self.client.read(data) for data in self.clients.sent]
        self.clients.sent.clear()
        return replies

    def hear(self, m: Any) -> None:
        self.peers.waiting.append(self.frame(m))
        self.node.hear_peers()

    def state(self) -> dict[str, Any]:
        """All that a datagram could have changed, the counter of drops apart."""
        node = self.node
        core, store = node.core, node.store
        return {
            "core": (core.role, core.term, core.vote, core.leader, core.commit, core.alarm),
            "doubt": (core.doubt, store.doubt),
            "coming": (core.log.coming, list(core.log.chunks), store.coming),
            "log": [core.log.entry(i) for i in range(1, core.log.last + 1)],
            "peers": [vars(p) | {"_in_flight": list(p._in_flight)} for p in core.peers.values()],
            "flash": (store.term, store.vote, store.last, store.programs),
            "machine": (node.applied, node.sessions.machine.default.used),
            "sent": (list(self.peers.sent), list(self.clients.sent)),
        }

    def take(self, datagrams: list[bytes], socket: FakeSocket, hear: Callable[[], None]) -> None:
        socket.waiting.extend(datagrams)
        while socket.waiting or self.node.service.unfinished:
            hear()
