"""Replies to a peer's request for the status that has come by ESP-NOW. Loaded for each."""

from raft.server.memory import has_room_for_status
from raft.wire.access import UNKNOWN
from raft.wire.messages import BUSY, OK, STALE, STATUS

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.radio.espnow import EspNow
    from raft.node import Node


def reply_by_radio(node: "Node", radio: "EspNow", frame: bytes, mac: bytes) -> None:
    """The node's gate authenticates the request and the reply, as it does for UDP."""
    fields = node.gate.hear(frame, node.now)
    if not fields:
        return
    type_, number, payload, guest = fields
    if type_ == UNKNOWN:
        outcome, result = STALE, node.gate.challenge
    elif type_ == STATUS and has_room_for_status(node):
        from raft.report import status

        outcome, result = OK, status.result_for(node, STATUS, payload)
    else:
        outcome, result = BUSY, node.service.short_status()
    size = node.gate.reply(guest, number, outcome, node.core.leader, result)
    radio.send(node.gate.frame(size), None, mac)
