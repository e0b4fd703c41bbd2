"""Asks the leader whether it knows a command of an app's state machine (custom.py).

A leader drops a forwarded command that it doesn't know, and says so only at its client port.
"""

from raft.interpreter import SMALL_HEAP, sleep_ms, ticks_diff, ticks_ms
from raft.requests import STOPPED, NotCommitted, has_ended, outage
from raft.state.sessions import command
from raft.wire.client_codec import caller_of
from raft.wire.messages import BAD, OK, STALE, STATE_FULL, WRITE
from raft.wire.udp import Endpoint

LISTEN_MS = 5  # between two looks for an answer
RESEND_MS = 50  # to a leader that doesn't answer; twice as long each time
MAX_RESEND_MS = 400
NO_SESSION = (1 << 32) - 1  # no log gets so far


async def check(node, payload, wait: bool):
    """Raises NotCommitted if the leader doesn't know such a command, or there is none."""
    request = command(NO_SESSION, 1, payload)
    while True:
        try:
            return await _ask(node, request, ticks_ms(), node.timeout_ms)
        except NotCommitted as e:
            if not (wait and e.is_outage):
                raise


async def _ask(node, request, began, timeout_ms):
    """Send that WRITE to the leader until it accepts it. Raises NotCommitted."""
    caller = caller_of(node)
    # The codec's buffer is free whenever a task has its turn.
    endpoint = Endpoint(None, node.codec.buf)
    sent_at, wait_ms = began, 0
    try:
        while True:
            if not SMALL_HEAP and has_ended(node):
                raise NotCommitted(STOPPED)
            if ticks_diff(ticks_ms(), began) >= timeout_ms:
                raise outage("no leader has answered in time: is a majority connected?")
            leader = node.core.leader
            if _is_known_to_agree(node, leader):
                return
            address = node.clients.get(leader)
            if address and ticks_diff(ticks_ms(), sent_at) >= wait_ms:
                n = caller.request(leader, WRITE, 1, request)
                endpoint.send(caller.frame(n), address)
                sent_at = ticks_ms()
                wait_ms = min(2 * wait_ms or RESEND_MS, MAX_RESEND_MS)
            await sleep_ms(LISTEN_MS)
            frame = endpoint.receive()
            while frame is not None:  # all of them, for the buffer is used to send, too
                reply = caller.read(frame)
                frame = endpoint.receive()
                if reply is None:
                    continue
                status, result = reply[2], reply[4]
                if status in (OK, STATE_FULL):
                    return
                if status == BAD:
                    raise NotCommitted("the leader runs another version or app")
                if status == STALE and result:
                    wait_ms = 0  # now that its challenge is known
    finally:
        endpoint.close()


def _is_known_to_agree(node, leader: int) -> bool:
    """Whether a node with ESP-NOW needn't ask: the leader's hello has named the same machines."""
    link = node.endpoint  # see board/radio/link.py
    if getattr(link, "indirect", None) is None:
        return False
    return leader == node.id or link.hellos.get(leader) == link.own_hello
