"""A client's socket behind a stateful firewall, such as ufw. As a program, raftctl behind it.

Broadcasts go out, but their replies come from addresses that nothing was sent to, and are dropped.
"""

import socket
from pathlib import Path

from host_tools.client.finding import discovery
from host_tools.client.transport import connection
from host_tools.config.cluster import LOOPBACK

EVERYBODY = "127.255.255.255"


class Firewalled(socket.socket):
    def __init__(self) -> None:
        super().__init__(socket.AF_INET, socket.SOCK_DGRAM)
        self._admitted: set[tuple[str, int]] = set()

    def sendto(self, data: bytes, address: tuple[str, int]) -> int:  # type: ignore[override]
        if address[0] == EVERYBODY:  # the nodes of tests listen at one address only
            return super().sendto(data, (LOOPBACK, address[1]))
        self._admitted.add(address)
        return super().sendto(data, address)

    def recvfrom(self, size: int) -> tuple[bytes, tuple[str, int]]:  # type: ignore[override]
        data, sender = super().recvfrom(size)
        return (data if sender in self._admitted else b"dropped"), sender


def install(patch=setattr) -> None:
    patch(connection, "connect", Firewalled)
    patch(discovery, "ADDRESSES", ())  # the nodes stand for boards, which aren't on this machine


def use_broadcasts(file: Path) -> None:
    """In a cluster.toml whose nodes are looked for at the loopback address."""
    lines = file.read_text("utf-8").split("\n")
    lines = [f'broadcast = "{EVERYBODY}"' if x.startswith("broadcast =") else x for x in lines]
    file.write_text("\n".join(lines), "utf-8")


if __name__ == "__main__":
    from host_tools import cli

    install()
    cli.main()
