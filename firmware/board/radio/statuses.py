"""Carries statuses between nodes by ESP-NOW. Loaded for each request."""

from raft.node.server.request import Request
from raft.wire.access import UNKNOWN
from raft.wire.messages import BUSY, STALE, STATUS
from raft.wire.udp import SHORT_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.radio.espnow import EspNow
    from board.radio.link import Link
    from raft._hints import Buffer
    from raft.node.node import Node


def reply_by_radio(node: "Node", radio: "EspNow", frame: bytes, mac: bytes) -> None:
    """The node's gate authenticates the request and the reply, as it does for UDP."""
    fields = node.gate.hear(frame, node.now)
    if not fields:
        return
    type_, number, payload, guest = fields
    request, service = Request(mac, number, guest), node.service

    def reply(request: Request, outcome: int, result: "Buffer") -> None:
        size = node.gate.reply(guest, number, outcome, node.core.leader, result)
        radio.send(node.gate.frame(size), None, mac)

    if type_ == UNKNOWN:
        reply(request, STALE, node.gate.challenge)
    elif type_ != STATUS:
        reply(request, BUSY, service.short_status())
    elif request.copy_key not in [other.copy_key for other in service.unfinished]:
        service.finish_later(request, service.report(request, STATUS, bytes(payload[:3]), reply))


class ByRadio:
    """As much of an Endpoint as raft/health/survey.py needs, to one member by ESP-NOW."""

    _chunks: "list | tuple" = ()  # of the reply, since a small heap may have no block of its size

    def __init__(self, link: "Link", member: int, buffer: memoryview) -> None:
        self._link, self._member, self._buffer = link, member, buffer
        link.callers += (self,)

    def send(self, data: memoryview, address: None) -> None:
        self._link.radio.send(data, address, self._link.macs[self._member])

    def take_reply(self, frame: memoryview) -> None:
        if frame[2] == self._member:
            starts = range(0, len(frame), SHORT_BYTES)
            self._chunks = [bytes(frame[at : at + SHORT_BYTES]) for at in starts]

    def receive(self) -> "memoryview | None":
        end = 0
        for chunk in self._chunks:
            self._buffer[end : end + len(chunk)] = chunk
            end += len(chunk)
        self._chunks = ()
        return self._buffer[:end] if end else None

    def close(self) -> None:
        self._link.callers = tuple([one for one in self._link.callers if one is not self])
