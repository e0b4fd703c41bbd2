"""Shares this computer's clock through the key `_clock` (firmware/raft/app/daytime/clock.py).

This runs in a local node, under either interpreter. It publishes a time only when a board asks. To
refresh an old one it blanks the value: boards that still keep the time then ask again. A deleted
key might not fit into a full store again.
"""

import asyncio
import sys
import time

from raft import requests
from raft.app.data.client import Client
from raft.app.daytime import clock
from raft.app.daytime.clock import ASKED, CONFIRMED, KEY, OFFERED

SOURCE = "computer"
BLANK = clock.packed(CONFIRMED, 0, 0, "")
POLL_S = 1
JUMP_S = 10  # within one poll: the clock was set, or the computer and its nodes' ticks slept
REFRESH_S = 6 * 3600
YIELD_S = 2  # to a board that knows the current time, before a request is answered
RETRY_S = 5
TIMEOUT_MS = 5000
ATTEMPTS = 3
UNSYNCHRONIZED_US = 16000000  # Linux's maximum error of a clock that nothing disciplines


def is_synchronized() -> bool:
    """False unless Linux has a bound for its clock's error. Other systems' clocks are trusted."""
    return sys.platform != "linux" or _max_error_us() < UNSYNCHRONIZED_US


def _max_error_us() -> int:
    """By adjtimex(2), which only reads when it gets zeros. `timedatectl` goes by the same field."""
    if sys.implementation.name == "micropython":
        from array import array

        import ffi  # type: ignore[import-not-found]

        timex = array("l", [0] * 64)
        state = ffi.open(None).func("i", "adjtimex", "p")(timex)
    else:
        ctypes = __import__("ctypes")
        timex = (ctypes.c_long * 64)()
        state = ctypes.CDLL(None).adjtimex(timex)
    return UNSYNCHRONIZED_US if state < 0 else timex[3]


async def share(node, needs_sync: bool) -> None:
    """needs_sync: whether to withhold a clock that isn't synchronized."""
    client, has_warned, has_jumped = Client(node, TIMEOUT_MS), False, False
    while True:
        before = time.time()
        await asyncio.sleep(POLL_S)
        has_jumped |= abs(time.time() - before) > JUMP_S
        value = _own_copy(node)
        state, _, set_at, source = clock.unpacked(value)
        is_old = has_jumped or abs(time.time() - set_at) > REFRESH_S
        # An app would set its own time again, and the boards would go back and forth.
        is_old = is_old and state == CONFIRMED and value != BLANK and source != "app"
        if not (state == ASKED or is_old) or len(value) != clock.SIZE:
            continue
        if needs_sync and not is_synchronized():
            if not has_warned:
                node.events("clock_withheld")
            has_warned = True
            continue
        await asyncio.sleep(YIELD_S if set_at and not is_old else 0)
        try:
            if await client.get(KEY) == value:  # the own copy may be behind
                await (client.cas(KEY, value, BLANK) if is_old else _publish(client, value))
                has_jumped = False
        except (requests.ClusterError, OSError):
            await asyncio.sleep(RETRY_S)


def _own_copy(node) -> bytes:
    """Empty if there is none."""
    machines = node.sessions.machine
    if not (node.core.leader and node.compaction.restored and machines.default is node.own_kv):
        return b""
    return (machines.query(requests.get_query(KEY)) or b"")[1:]


async def _publish(client: Client, value: bytes) -> None:
    """By `cas`, so that one of several computers wins."""
    for _ in range(ATTEMPTS):
        now = time.time()  # not ticks, which stop while a computer is suspended
        fields = int(now), int(now), SOURCE
        seen, value = value, clock.packed(OFFERED, *fields)
        if not await client.cas(KEY, seen, value):
            return
        if abs(time.time() - now) < clock.PROMPT_MS / 1000:
            await asyncio.sleep(clock.CONFIRM_MS / 1000)
            await client.cas(KEY, value, clock.packed(CONFIRMED, *fields))
            return
