"""Where a node whose host is "auto" may be, for networks in which broadcasts don't work."""

from collections.abc import Iterable
from ipaddress import IPv4Address

from host_tools.client.finding import address_book
from host_tools.client.finding.resolver import Names
from host_tools.config.cluster import Cluster, is_address

LOOK_UP_S = 10.0  # between two look-ups of a name


def board_names(node: int) -> tuple[str, ...]:
    """The host name that a board gives its router (firmware/board/boot.py), and that of mDNS."""
    return f"raft-{node}", f"raft-{node}.local"


class Hints:
    """A node's last address, the one that another node has for it, and its board's names."""

    def __init__(self, cluster: Cluster) -> None:
        self._file = cluster.path.absolute()
        self._last: dict[int, str] = {}
        self._names = Names()
        self._due: dict[str, float] = {}  # by name
        # A cluster that is looked for on this machine alone has no boards in the network.
        is_local = all(IPv4Address(host).is_loopback for host in cluster.broadcast)
        self._hosts = {
            member.id: board_names(member.id)
            for member in cluster.nodes.values()
            if member.mac and not is_local
        }

    def of(self, node: int) -> list[str]:
        """The addresses that are known so far."""
        if node not in self._last:
            self._last[node] = address_book.load(self._file, node)
        hosts = self._hosts.get(node, ())
        found = [host if is_address(host) else self._names.found.get(host, "") for host in hosts]
        return [address for address in dict.fromkeys([self._last[node], *found]) if address]

    def found(self, node: int, address: str) -> None:
        """The node has replied from there."""
        if address != self._last.get(node):
            self._last[node] = address
            address_book.save(self._file, node, address)

    def add(self, node: int, address: str) -> None:
        """Another node has that address for it."""
        names = [host for host in self._hosts.get(node, ()) if not is_address(host)]
        self._hosts[node] = (address, *names)

    def look_up(self, nodes: Iterable[int], now: float) -> None:
        """Start to resolve their names, without waiting. now: monotonic, s."""
        names = [host for node in nodes for host in self._hosts.get(node, ())]
        due = [name for name in names if not is_address(name) and now >= self._due.get(name, now)]
        self._due |= dict.fromkeys(due, now + LOOK_UP_S)
        self._names.look_up(due)
