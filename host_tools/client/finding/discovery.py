"""Finds nodes whose host is "auto", by a request that all of them answer.

It is broadcast, and sent to where a node may be (hints.py). firmware/raft/wire/access.py tells
more.
"""

# mypy: allow-untyped-calls

import errno
import socket
import sys
from collections.abc import Iterable, Iterator
from ipaddress import IPv4Interface

from host_tools.client.finding.hints import Hints
from host_tools.config.cluster import BROADCAST
from host_tools.raftlib import access, client_codec, draw, messages
from host_tools.virtual.loopback import ADDRESSES

Reply = tuple[int, int, int, int, bytes]  # see Caller.read

IS_MAC = sys.platform == "darwin"
FIRST_PAUSE_S = 0.25  # between two questions; more than a round trip
LAST_PAUSE_S = 2.0
JITTER_PERCENT = 25
CAUSES = (
    'where `host` is "auto", a firewall such as ufw may drop the replies to broadcasts, and '
    "WSL2's NAT the broadcasts: `raftctl up` notes the addresses of boards on USB, or give them "
    "as `host`"
)
DENIED = (
    "macOS doesn't let this program use the local network: allow the terminal in System Settings, "
    "Privacy & Security, Local Network"
)


def own_networks() -> Iterator[str]:
    """The broadcast address of each network that this machine is in.

    255.255.255.255 goes to one of them, that of the default route; without one, to none.
    """
    import ifaddr  # It takes long to import, and known addresses need no search.

    for adapter in ifaddr.get_adapters():
        for address in adapter.ips:
            if address.is_IPv4:
                network = IPv4Interface(f"{address.ip}/{address.network_prefix}").network
                if not network.is_loopback and network.num_addresses > 2:
                    yield str(network.broadcast_address)


class Finder:
    """Asks by the socket, whose owner hands over what comes.

    caller: its requests, as its owner has them. broadcast: addresses that reach nodes on other
    machines. ports: of clients, by node. is_denied: the system has refused the local network.
    """

    def __init__(
        self,
        caller: client_codec.Caller,
        asking: socket.socket,
        broadcast: Iterable[str],
        hints: Hints,
    ) -> None:
        asking.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        self.ports: dict[int, int] = {}
        self.caller = caller
        self.is_denied = False
        self._missed: set[int] = set()  # the nodes that didn't reply to the request before
        self._socket = asking
        self._hints = hints
        self._hinted: set[int] = set()  # the nodes whose hints get the latest request
        self._asked: set[tuple[str, int]] = set()  # where it was sent
        networks = tuple(own_networks()) if tuple(broadcast) == BROADCAST else ()
        # Those of this machine are what a node on it may have; none is asked twice.
        self._targets = (*broadcast, *networks, *ADDRESSES)
        # 255.255.255.255 reaches one of those networks a second time, and each datagram takes
        # memory on every board: it is added only after a node has failed to reply.
        self._usual_targets = (*networks, *ADDRESSES) if networks else self._targets
        self._question = 0
        self._frame = b""
        self._missing: set[int] = set()  # who hasn't answered the question
        self._due = 0.0
        self._pause = FIRST_PAUSE_S

    def ask(self, now: float, is_hurried: bool = False) -> None:
        """Ask all of them where they are, unless that was done a moment ago. now: monotonic, s.

        is_hurried: there may be no time for a second request.
        """
        if now >= self._due:
            self._start(now, is_hurried)
        self._hints.look_up(self._missed & self._missing, now)
        # Also between two requests: a name may have been resolved since.
        nodes = sorted(self._hinted & self._missing)
        self._send((host, self.ports[node]) for node in nodes for host in self._hints.of(node))

    @property
    def misses_any(self) -> bool:
        """Whether a node has left the last two requests unanswered."""
        return bool(self._missed & self._missing)

    def _start(self, now: float, is_hurried: bool) -> None:
        # With jitter: many clients miss the same node at the same time.
        self._due = now + max(FIRST_PAUSE_S, self._pause * draw(100 - JITTER_PERCENT, 100) / 100)
        self._pause = min(2 * self._pause, LAST_PAUSE_S)
        targets = self._targets if self._missing else self._usual_targets
        self._missed, self._missing = self._missing, set(self.ports)
        self._hinted = self._missed
        if not self._question:
            self._hinted = set(self.ports)
            if not is_hurried and all(map(self._hints.of, self.ports)):
                targets = ()  # with a broadcast, each board would get the request twice
        self._question = draw(1, messages.MAX_NUMBER)
        self._asked.clear()
        n = self.caller.request(access.EVERYBODY, messages.STATUS, self._question)
        self._frame = bytes(self.caller.frame(n))
        self._send((host, port) for port in set(self.ports.values()) for host in targets)

    def _send(self, addresses: Iterable[tuple[str, int]]) -> None:
        for address in addresses:
            if address not in self._asked:
                self._asked.add(address)
                try:
                    self._socket.sendto(self._frame, address)
                except OSError as e:  # there is no such network now
                    self.note(e)

    def note(self, error: OSError) -> None:
        """Of a send. That is all that shows a denied Local Network permission, from macOS 15 on."""
        self.is_denied |= IS_MAC and error.errno == errno.EHOSTUNREACH

    def hear(self, reply: Reply, now: float) -> int:
        """The node that answers the latest question with this, 0: none does."""
        node, number, status, _, _ = reply
        if (number, status) != (self._question, messages.STALE) or node not in self._missing:
            return 0
        self._missing.remove(node)
        # The replies of nodes that were never missed say nothing about the one that is.
        if node in self._missed or not self._missing:
            self._pause = FIRST_PAUSE_S
            self._due = min(self._due, now + FIRST_PAUSE_S)
        return node
