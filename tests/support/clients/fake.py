"""Nodes that are not: they answer clients on real loopback sockets, as badly as a test wants."""

import selectors
import socket
import struct
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from host_tools.client.reports import membership
from host_tools.client.reports.membership import Known
from host_tools.config.cluster import LOOPBACK, Cluster, Member
from host_tools.raftlib import Machines, kv, messages, sessions
from host_tools.raftlib import members as records
from tests.support.portable import sealing
from tests.support.processes.clusters import KEYS, write

NAME = "test"
LOOK_UP = socket.getaddrinfo

running: list["FakeCluster"] = []


@dataclass(frozen=True)
class Request:
    """What a client has asked of a node."""

    node: int
    kind: int
    number: int
    payload: bytes
    guest: Any = field(compare=False, repr=False)  # see access.Gate

    @property
    def is_open(self) -> bool:
        return self.kind == messages.WRITE and self.payload == sessions.OPEN

    @property
    def is_command(self) -> bool:
        return self.kind == messages.WRITE and self.payload != sessions.OPEN

    @property
    def command_number(self) -> int:
        return int.from_bytes(self.payload[4:8], "little")


@dataclass(frozen=True)
class Reply:
    status: int
    leader: int = 0
    result: bytes = b""
    number: int | None = None  # of the request; None: of the one that it answers


Behaviour = Callable[[Request], list[Reply | bytes]]


def without_names(host: str, port: int, family: int, kind: int) -> Any:
    """`socket.getaddrinfo` where no name is known, and no name server asked."""
    return LOOK_UP(host, port, family, kind, flags=socket.AI_NUMERICHOST)


def silent(request: Request) -> list[Reply | bytes]:
    return []


def follows(leader: int) -> Behaviour:
    """A follower of that node; 0: of nobody."""
    return lambda request: [Reply(messages.NOT_LEADER, leader)]


class Leader:
    """Leads, and commits at once. `spoil` may replace its replies."""

    def __init__(self, node: int, spoil: Callable[[Request, Reply], list[Reply | bytes]]) -> None:
        self.machine = Machines(kv.KeyValue(1 << 20))
        self.applied: list[bytes] = []  # commands, as often as they were applied
        self._sessions = sessions.Sessions(self)
        self.time = 0  # of the cluster, in s
        self._node = node
        self._spoil = spoil
        self._index = 0

    def apply(self, payload: memoryview, now: int) -> bytes:
        self.applied.append(bytes(payload))
        result: bytes = self.machine.apply(payload, now)
        return result

    def __call__(self, request: Request) -> list[Reply | bytes]:
        answer = self._answer(request)
        status = messages.BAD if answer is None else messages.OK
        return self._spoil(request, Reply(status, self._node, answer or b""))

    def _answer(self, request: Request) -> bytes | None:
        answer: bytes | None = b"{}"
        if request.kind == messages.WRITE:
            self._index += 1
            answer = self._sessions.apply(self._index, sessions.entry(self.time, request.payload))
        elif request.kind == messages.READ:
            answer = self.machine.query(request.payload[1:])
        return answer


def members_answer(index: int, members: Iterable[Known]) -> bytes:
    """What a node answers to MEMBERS; a leader if it tells the states of all."""
    configuration = progress = b""
    for member in members:
        role = records.ROLES.index(member.role)
        place = member.host, member.port, member.client_port
        configuration += records.record(member.id, role, member.priority, *place)
        if member.state is not None:
            state = membership.STATES.index(member.state) if member.state else membership.LEADER
            progress += struct.pack("<BII", state, member.match, member.heard_ms)
    return struct.pack("<IBH", index, 9, len(configuration)) + configuration + progress


def leads(
    node: int, spoil: Callable[[Request, Reply], list[Reply | bytes]] = lambda _, reply: [reply]
) -> Leader:
    return Leader(node, spoil)


class FakeCluster:
    """requests: all that came, in order. sockets: of the nodes, by id."""

    def __init__(self, file: Path, behaviours: dict[int, Behaviour], keys: Sequence[str]) -> None:
        self.file = file
        self.requests: list[Request] = []
        self.senders: list[tuple[str, int]] = []
        self.behaviours = behaviours
        self.sockets: dict[int, socket.socket] = {}
        self._gates = {node: sealing.gate(node, NAME, keys) for node in behaviours}
        self._selector = selectors.DefaultSelector()
        self._answering = threading.Lock()
        members = {}
        for node in behaviours:
            self.sockets[node] = made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            made.bind((LOOPBACK, 0))
            self._selector.register(made, selectors.EVENT_READ, node)
            members[node] = Member(node, LOOPBACK, node, made.getsockname()[1])
        write(Cluster(file, NAME, members), keys=keys)

    def commands(self) -> list[Request]:
        return [request for request in self.requests if request.is_command]

    def frame(self, request: Request, reply: Reply) -> bytes:
        """A node's reply as it goes over the wire."""
        gate = self._gates[request.node]
        number = request.number if reply.number is None else reply.number
        n = gate.reply(request.guest, number, reply.status, reply.leader, reply.result)
        return bytes(gate.frame(n))

    def serve(self, stop: threading.Event) -> None:
        while not stop.is_set():
            self._selector.select(0.02)
            self.answer_all()

    def answer_all(self) -> None:
        """Return when every request that has arrived is handled. Any thread may call this."""
        with self._answering:
            while ready := self._selector.select(0):
                for key, _ in ready:
                    self._answer(key.data)

    def close(self) -> None:
        self._selector.close()
        for bound in self.sockets.values():
            bound.close()

    def _answer(self, node: int) -> None:
        data, sender = self.sockets[node].recvfrom(messages.MAX_DATAGRAM + 1)
        gate = self._gates[node]
        decoded = gate.hear(data)
        assert decoded, "a client's datagram that is none"
        kind, number, payload, guest = decoded
        request = Request(node, kind, number, bytes(payload), guest)
        if kind == 0:
            stale = Reply(messages.STALE, result=gate.challenge)
            self.sockets[node].sendto(self.frame(request, stale), sender)
            return
        self.senders.append(sender)
        self.requests.append(request)
        for reply in self.behaviours[node](request):
            if isinstance(reply, Reply):
                reply = self.frame(request, reply)
            self.sockets[node].sendto(reply, sender)


@contextmanager
def fake_cluster(
    file: Path, *behaviours: Behaviour, keys: Sequence[str] = KEYS
) -> Iterator[FakeCluster]:
    """Nodes 1, 2, ... that behave so, described in the file. keys: the nodes', and the client's."""
    cluster = FakeCluster(file, dict(enumerate(behaviours, 1)), keys)
    stop = threading.Event()
    thread = threading.Thread(target=cluster.serve, args=(stop,))
    thread.start()
    running.append(cluster)
    try:
        yield cluster
    finally:
        running.remove(cluster)
        stop.set()
        thread.join()
        cluster.close()
