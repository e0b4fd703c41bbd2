"""An SNTP client (RFC 4330) that never blocks. Loaded if cluster.toml names a server."""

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
# Each pause is between one and two times these, so nine boards ask three times an hour.
FIRST_RETRY_S, MAX_RETRY_S, INTERVAL_S, DENIED_S = 15, 900, 7200, 86400
CONFIRM_S = 60  # doubled for each doubted reading, up to 16 minutes


async def keep_time(clock, host: str, port: int) -> None:
    """clock: a clock.Clock."""
    names, failures, doubts = None, 0, 0
    if not host.replace(".", "").isdigit():
        from raft.wire.resolver import Names

        names = Names()
    await sleep_ms(draw(0, TIMEOUT_MS))
    while True:
        pause_s = INTERVAL_S
        try:
            address = resolve(await _look_up(names, host) if names else host, port)
            if not (clock.correct(await _query(address), "sntp") or _is_doubted(clock)):
                raise OSError("the server's time is implausible")
            failures = 0
        except OSError as e:
            if not failures:
                clock.node.events("sntp_failed", error=e)
            if str(e) in ("DENY", "RSTR"):
                pause_s = DENIED_S
            elif not clock.set_at:
                pause_s = MAX_RETRY_S if str(e) == "RATE" else FIRST_RETRY_S << failures
            failures += FIRST_RETRY_S << failures < MAX_RETRY_S
        doubts = doubts + 1 if _is_doubted(clock) else 0
        await _pause(clock, draw(pause_s, 2 * pause_s), CONFIRM_S << min(doubts + failures, 4))


def _is_doubted(clock) -> bool:
    return bool(clock.doubt) and clock.doubt[0] == "sntp"


async def _pause(clock, seconds: int, doubted_s: int) -> None:
    """doubted_s: the pause if its last reading is doubted, which may show only meanwhile."""
    for passed_s in range(0, seconds, FIRST_RETRY_S):
        if passed_s >= doubted_s and _is_doubted(clock) and seconds < DENIED_S:
            return
        await sleep_ms(1000 * min(FIRST_RETRY_S, seconds - passed_s))


async def _look_up(names, host: str) -> str:
    names.find(host)
    names.go_on(0)
    for _ in range(LOOKUP_POLLS):
        await sleep_ms(POLL_MS)
        if address := names.find(host):
            return address
    raise OSError("no address for " + host)


async def _query(address) -> int:
    """The time in ms. A random number, which the reply must repeat, stands for the own time."""
    nonce = struct.pack("<II", draw(1, (1 << 30) - 1), draw(1, (1 << 30) - 1))
    endpoint, began, passed_ms = Endpoint(None), ticks_ms(), 0
    try:
        endpoint.send(REQUEST + bytes(PACKET_BYTES - 9) + nonce, address)
        while passed_ms < TIMEOUT_MS:
            await sleep_ms(POLL_MS)
            reply = (endpoint.receive_from(PACKET_BYTES) or (b"",))[0]
            passed_ms = ticks_diff(ticks_ms(), began)
            if len(reply) == PACKET_BYTES and reply[24:32] == nonce and passed_ms < TIMEOUT_MS:
                return _time_in(reply) + passed_ms // 2
    finally:
        endpoint.close()
    raise OSError("no reply")


def _time_in(reply: bytes) -> int:
    seconds, fraction = struct.unpack_from(">IH", reply, 40)
    if not reply[1] and reply[12:16] in (b"DENY", b"RSTR", b"RATE"):  # a kiss of death
        raise OSError(reply[12:16].decode())
    is_server = reply[0] & 7 == SERVER_MODE and reply[0] >> 6 != UNSYNCHRONIZED
    if not (is_server and 0 < reply[1] <= MAX_STRATUM and seconds):
        raise OSError("the server doesn't know the time")
    # The 32 bits of seconds wrap in 2036.
    return (seconds - DAYS_TO_1970 * 86400) % (1 << 32) * 1000 + (fraction * 1000 >> 16)
