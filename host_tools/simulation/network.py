"""A Wi-Fi network: datagrams arrive late, out of order, twice or never."""

import errno
from collections import Counter, deque
from collections.abc import Callable
from typing import Protocol

from host_tools.simulation.timeline import Timeline
from host_tools.virtual import lwip
from host_tools.virtual.hardware.arguments import as_bytes

Address = tuple[str, int]

# Between boards a round trip takes 6 to 31 ms, and 14 as a rule: each way the lower of two draws.
DELAY_MS = (3, 15)
LATE_MS = (20, 300)  # more, for a frame that the radio had to send again
OWN_MS = 1  # to the sender's own address
EPHEMERAL = 49152  # the first port for sockets that are bound to none
BROADCAST = "255.255.255.255"


class Station(Protocol):
    def is_deaf(self) -> bool:
        """Whether its radio is off, or has no link."""

    def is_saving(self) -> bool:
        """Whether its radio sleeps from beacon to beacon."""


class Receiver(Protocol):
    def arrived(self, data: bytes, sender: Address) -> None: ...


class Network:
    """Carries datagrams between the stations in `boards`, to the receivers in `bound`.

    lost, doubled, late: per mille of all datagrams. cuts: (from, to), of hosts between which
    nothing arrives. max_bytes: by (from, to), the longest datagram that a poor link carries.
    counts: datagrams, by what has become of them. hearer: sees each that is sent.
    servers: behind the router; each gets a request and returns its replies. names: their addresses.
    """

    def __init__(self, timeline: Timeline, randint: Callable[[int, int], int]) -> None:
        self.timeline = timeline
        self.lost, self.doubled, self.late = 10, 2, 5
        self.cuts: set[tuple[str, str]] = set()
        self.max_bytes: dict[tuple[str, str], int] = {}
        self.counts = Counter[str]()
        self.bound: dict[Address, Receiver] = {}
        self.boards: dict[str, Station] = {}
        self.servers: dict[Address, Callable[[bytes], list[bytes]]] = {}
        self.names: dict[str, str] = {}
        self.hearer: Callable[[bytes, Address], None] | None = None
        self._randint = randint
        self._ephemeral = EPHEMERAL

    def count(self, what: str, number: int = 1) -> None:
        self.counts[what] += number

    def free_port(self) -> int:
        self._ephemeral += 1
        return self._ephemeral

    def send(self, data: bytes, sender: Address, to: Address, time: int) -> None:
        """time: when the datagram leaves, in ms."""
        if to[0] != BROADCAST:
            return self.carry(data, sender, to, time, to[0] == sender[0])
        for host in self.boards:
            if host != sender[0]:
                self.carry(data, sender, (host, to[1]), time, False)

    def carry(self, data: bytes, sender: Address, to: Address, time: int, is_own: bool) -> None:
        """The same for one receiver. is_own: it is on the sender's board."""
        randint = self._randint
        self.counts["sent"] += 1
        if self.hearer:
            self.hearer(data, to)
        if is_own:
            self.timeline.at(time + OWN_MS, self._arrive, data, sender, to)
            return
        for _ in range(1 + (randint(0, 999) < self.doubled)):
            if randint(0, 999) < self.lost:
                self.count("lost in the air")
                continue
            delay = min(randint(*DELAY_MS), randint(*DELAY_MS))
            if randint(0, 999) < self.late:
                delay += randint(*LATE_MS)
            self.timeline.at(time + delay, self._arrive, data, sender, to)

    def _arrive(self, data: bytes, sender: Address, to: Address) -> None:
        if to in self.servers:
            for reply in self.servers[to](data):
                self.carry(reply, to, sender, self.timeline.now, False)
            return
        station = self.boards.get(to[0])
        if station is None:
            return
        if (sender[0], to[0]) in self.cuts:
            self.count("lost by a partition")
        elif self.max_bytes and len(data) > self.max_bytes.get((sender[0], to[0]), len(data)):
            self.count("lost by their length")
        elif station.is_deaf():
            self.count("lost by a radio that is off")
        elif station.is_saving():  # the access point keeps it until the next beacon
            beacon = (self.timeline.now // lwip.BEACON_MS + 1) * lwip.BEACON_MS
            self.count("late by power save")
            self.timeline.at(beacon, self._reach, data, sender, to)
        else:
            self._reach(data, sender, to)

    def _reach(self, data: bytes, sender: Address, to: Address) -> None:
        receiver = self.bound.get(to)
        if receiver:
            receiver.arrived(data, sender)
        else:
            self.count("to nobody")


class Socket:
    """A non-blocking UDP socket of the station at `host`, without any quirks of a board.

    now: the time at which that station's code runs. on_arrival: called after each datagram.
    has_router: whether it reaches the servers.
    """

    def __init__(self, network: Network, host: str, now: Callable[[], int]) -> None:
        self.on_arrival: Callable[[], None] | None = None
        self.has_router: Callable[[], bool] = lambda: True
        self.waiting = deque[tuple[bytes, Address]]()
        self._network = network
        self._host = host
        self._now = now
        self._address: Address | None = None
        self._number = network.free_port()

    def fileno(self) -> int:
        """A number for `Loop.add_reader`; -1 once the socket is closed."""
        return self._number

    def setblocking(self, flag: bool) -> None:
        """It never blocks."""

    def setsockopt(self, *option: int) -> None:
        """Broadcasts are always allowed."""

    def bind(self, address: Address) -> None:
        address = self._host, address[1]
        if address in self._network.bound:
            raise OSError(errno.EADDRINUSE, f"port {address[1]} is in use")
        self._network.bound[address] = self
        self._address = address

    def sendto(self, data: bytes, address: Address) -> int:
        if self._number < 0:
            raise OSError(errno.EBADF, "the socket is closed")
        if self._address is None:
            self.bind((self._host, self._number))
        assert self._address
        if address[0] == "127.0.0.1" and address not in self._network.servers:
            address = self._host, address[1]
        is_routed = address not in self._network.servers or self.has_router()
        if is_routed and not self._network.boards[self._host].is_deaf():
            self._network.send(as_bytes(data), self._address, address, self._now())
        return len(data)

    def recvfrom(self, size: int) -> tuple[bytes, Address]:
        if not self.waiting:
            raise BlockingIOError(errno.EAGAIN, "no datagram waits")
        data, sender = self.waiting.popleft()
        return data[:size], sender

    def close(self) -> None:
        if self._address:
            del self._network.bound[self._address]
        self._address, self._number = None, -1

    def arrived(self, data: bytes, sender: Address) -> None:
        self.waiting.append((data, sender))
        if self.on_arrival:
            self.on_arrival()
