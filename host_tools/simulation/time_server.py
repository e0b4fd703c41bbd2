"""An SNTP server behind the router, which has the simulation's true date."""

import math
import struct
from collections.abc import Callable

from host_tools.simulation.network import Network

ADDRESS = "192.0.2.123"  # to which its name resolves
UNIX_EPOCH_S = 2_208_988_800  # NTP counts from 1900
PACKET = struct.Struct(">BBBbII4s8s8s8s8s")
MODE_BITS, VERSION_BITS, CLIENT, SERVER = 0x07, 0x38, 3, 4
STRATUM, PRECISION = 2, -20


class TimeServer:
    """is_on: whether it replies. requests: how many have reached it. replied_at: last, in ms.

    error_s: by which its clock is ahead. edit: gets each correct reply, and returns the datagrams
    to send in its place.
    """

    def __init__(self, network: Network) -> None:
        self.is_on = True
        self.requests = 0
        self.replied_at = -math.inf
        self.error_s = 0.0
        self.edit: Callable[[bytes], list[bytes]] = lambda reply: [reply]
        self._network = network

    def listen(self, host: str, port: int) -> None:
        """host: a name or an address."""
        if not host.replace(".", "").isdigit():
            self._network.names[host] = ADDRESS
            host = ADDRESS
        self._network.servers[host, port] = self._replies

    def _replies(self, request: bytes) -> list[bytes]:
        self.requests += 1
        if not self.is_on or len(request) < PACKET.size or request[0] & MODE_BITS != CLIENT:
            return []
        self.replied_at = self._network.timeline.now
        flags, _, poll, *_, sent = PACKET.unpack_from(request)
        seconds = self._network.timeline.utc() + self.error_s + UNIX_EPOCH_S
        now = (int(seconds * 2**32) % 2**64).to_bytes(8)
        header = flags & VERSION_BITS | SERVER, STRATUM, poll, PRECISION, 0, 0, b"\xc0\0\2\1"
        return self.edit(PACKET.pack(*header, now, sent, now, now))
