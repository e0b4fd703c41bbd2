"""Keeps the outcomes of commands certain when there are more clients than sessions in the table.

A session that was used recently is never forgotten: a small heap keeps it in the table, and a large
one may also keep it in state/ended.py. Where that would fail, a new client gets BUSY.

A client whose session has ended can't tell a lost request from a lost reply. So the leader says for
how long that session has certainly applied nothing (`sessions.had_no_effect`). If the client first
sent its command within that time, it sends it again in a new session.

Loaded for a command without a living session, and to open one in a crowded table.
"""

import struct

from raft.interpreter import SMALL_HEAP
from raft.state.sessions import DONE, EXPIRED, MAX_OWN_SESSIONS, OPEN, command, entry
from raft.wire.messages import BUSY, COMMAND, OK

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.server import ServingNode
    from raft.node.server.request import Request
    from raft.node.server.service import Service

OWN_RETRIES_S = 4  # as RETRIES_S, among one credential's sessions; less than a call's usual timeout
FOR_EVER_S = 255


def is_served(service: "Service", request: "Request", head: bytes) -> bool:
    """Reply to a WRITE with that head, if it is not to be logged. The node leads."""
    node, credential = service.node, request.sent_with().number
    if head == OPEN:
        status, result = BUSY, b""
        is_decided = _must_wait(node, credential, len(service.writes))
    else:
        service.has_begun = True
        _sweep(node, head)
        status, result = OK, outcome(node, head, credential)
        is_decided = bool(result)
    if is_decided:
        service.reply(request, status, result)
    return is_decided


def outcome(node: "ServingNode", head: bytes, credential: int) -> bytes:
    """The result of a command whose session has left the table for good; else empty."""
    sessions = node.sessions
    session, number = struct.unpack("<II", head)
    # An id beyond the applied entries is of another epoch, or may not be opened here yet.
    if session in sessions._sessions or session > node.applied or not node.compaction.restored:
        return b""
    last_use = sessions.ended_use
    if not SMALL_HEAP:
        known = sessions.ended.get(session)
        if known:
            return _remembered(known, number, credential)
        last_use = min(last_use, sessions.ended.since)
    return bytes((EXPIRED, min(sessions.time - last_use, FOR_EVER_S)))


def _remembered(known: bytes, number: int, credential: int) -> bytes:
    newest, opener = struct.unpack_from(">IH", known, 8)
    if opener != credential or number < newest:
        return bytes((EXPIRED,))
    return bytes((DONE,)) + known[14:] if number == newest else bytes((EXPIRED, FOR_EVER_S))


def _must_wait(node: "ServingNode", credential: int, under_way: int) -> bool:
    """under_way: commands that aren't applied yet; each may open a session or use an idle one."""
    now = node.core.leading.cluster_time.now()  # type: ignore[union-attr, unused-ignore]
    if not SMALL_HEAP:
        return node.sessions.ended.is_full(now)
    if credential:  # `Sessions.ttl_of` guards the table as a whole.
        for known in node.sessions._sessions.values():
            time, _, _, opener = struct.unpack_from(">IIIH", known)
            under_way += opener == credential and now - time < OWN_RETRIES_S
    return under_way >= MAX_OWN_SESSIONS


def _sweep(node: "ServingNode", head: bytes) -> None:
    """Have a session removed that is over, since a longer life could revive it until then.

    Only an entry that opens a session removes others. No app wants this one: it names no node.
    """
    sessions, session = node.sessions, struct.unpack_from("<I", head)[0]
    if session in sessions._sessions:
        data = entry(0, command(0, (session & 0x3FFFFF | 1) << 8, b""), sessions._life)
        node.core.forwarding.forward([(node.core.term, COMMAND, data)])
