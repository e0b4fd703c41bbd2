"""One request to an SNTP server (RFC 4330), which never blocks. Loaded for that."""

import struct

from raft.interpreter import draw, sleep_ms, ticks_diff, ticks_ms
from raft.wire.udp import Endpoint, resolve

PACKET_BYTES = 48
REQUEST = b"\x23"  # version 4, from a client
SERVER_MODE, UNSYNCHRONIZED, MAX_STRATUM = 4, 3, 15
DAYS_TO_1970 = 25567  # from 1900
POLL_MS = 20
TIMEOUT_MS = 2000  # a reply is wrong by at most half its round trip
LOOKUP_POLLS = 500


async def query(names, host: str, port: int) -> int:
    """The time in ms. names: a resolver.Names, unless the host is an address. Raises OSError."""
    address = resolve(await _look_up(names, host) if names else host, port)
    # The reply must repeat this random number, which stands for the own time.
    nonce = struct.pack("<II", draw(1, (1 << 30) - 1), draw(1, (1 << 30) - 1))
    endpoint = Endpoint(None)
    try:
        endpoint.send(REQUEST + bytes(PACKET_BYTES - 9) + nonce, address)
        return await _receive(endpoint, nonce)
    finally:
        endpoint.close()


async def _receive(endpoint, nonce: bytes) -> int:
    began, passed_ms = ticks_ms(), 0
    while passed_ms < TIMEOUT_MS:
        await sleep_ms(POLL_MS)
        reply = (endpoint.receive_from(PACKET_BYTES) or (b"",))[0]
        passed_ms = ticks_diff(ticks_ms(), began)
        if len(reply) == PACKET_BYTES and reply[24:32] == nonce and passed_ms < TIMEOUT_MS:
            return _time_in(reply) + passed_ms // 2
    raise OSError("no reply")


async def _look_up(names, host: str) -> str:
    names.find(host)
    names.go_on(0)
    for _ in range(LOOKUP_POLLS):
        await sleep_ms(POLL_MS)
        if address := names.find(host):
            return address
    raise OSError("no address for " + host)


def _time_in(reply: bytes) -> int:
    seconds, fraction = struct.unpack_from(">IH", reply, 40)
    if not reply[1] and reply[12:16] in (b"DENY", b"RSTR", b"RATE"):  # a kiss of death
        raise OSError(reply[12:16].decode())
    is_server = reply[0] & 7 == SERVER_MODE and reply[0] >> 6 != UNSYNCHRONIZED
    if not (is_server and 0 < reply[1] <= MAX_STRATUM and seconds):
        raise OSError("the server doesn't know the time")
    # The 32 bits of seconds wrap in 2036.
    return (seconds - DAYS_TO_1970 * 86400) % (1 << 32) * 1000 + (fraction * 1000 >> 16)
