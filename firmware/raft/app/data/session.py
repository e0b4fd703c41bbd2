"""Opens a session for an app's client (client.py). A session lasts long, so this is rare."""

from raft.interpreter import SMALL_HEAP, draw, sleep_ms, ticks_diff, ticks_ms
from raft.requests import STOPPED, NotCommitted, has_ended, outage
from raft.state.sessions import RETRIES_S, command, entry
from raft.wire.messages import MAX_NUMBER

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Ticks
    from raft.app.data import DataNode
    from raft.app.data.client import Client

ATTEMPT_MS = 1500
POLL_MS = 5
RESEND_MS = 50  # until the first repetition; the pause doubles each time
MAX_RESEND_MS = 400


async def renew(client: "Client", began: "Ticks") -> None:
    """Try once to give the client a new session. Raises NotCommitted if its time is over.

    began: the ticks at the start of its call.
    """
    passed_ms = ticks_diff(ticks_ms(), began)
    if passed_ms >= client.timeout_ms:
        raise outage("no leader has opened a session in time")
    # An attempt whose entry arrives in a snapshot never ends, so each has a limit. That grows with
    # the time that has passed, or a slow link would never get its session.
    opened = await _submit(client.node, min(ATTEMPT_MS + passed_ms, client.timeout_ms - passed_ms))
    if not opened:
        return
    client.used = began  # type: ignore[assignment, unused-ignore]
    # A late copy of a command in doubt could take effect after those of another session.
    if not (client.in_doubt and client.node.sessions.is_alive(client.session)):
        client.session, client.number = opened, 0


async def _submit(node: "DataNode", limit_ms: int) -> int:
    """Submit the request like any command. Returns the session, or 0 if none was opened in time."""
    sessions = node.sessions
    life_s = sessions.ttl_of(sessions.time, node.service.session_s) or RETRIES_S
    # Random numbers may repeat. The id tells boards apart, and the index tells their starts apart.
    number = (draw(1, MAX_NUMBER) + node.core.log.last) & 0xFFFFFF
    wanted = command(0, number << 8 | node.id, b"")
    sessions.wanted[wanted] = passed_ms = due_ms = 0
    begun = ticks_ms()
    try:
        while passed_ms < limit_ms and not sessions.wanted[wanted]:
            if not SMALL_HEAP and has_ended(node):
                raise NotCommitted(STOPPED)
            if passed_ms >= due_ms:
                node.do(node.core.submit, entry(0, wanted, life_s))
                due_ms = passed_ms + min(passed_ms + RESEND_MS, MAX_RESEND_MS)
            await sleep_ms(POLL_MS)
            passed_ms = ticks_diff(ticks_ms(), begun)
    finally:
        opened = sessions.wanted.pop(wanted)
    return opened
