"""The service of a node on a computer, which also takes batches of requests (wire/batches.py).

A board takes none: it has room for six waiting commands, and must not be busy for long.
"""

from raft.node.server.request import Request
from raft.node.server.service import Service
from raft.wire import messages
from raft.wire.access import OWNER
from raft.wire.batches import BATCH, BATCH_NUMBER, HEAD_BYTES, PART_KINDS, grouped, part, parts_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer
    from raft.node.server import ServingNode
    from raft.wire.udp import Endpoint

_HOW = bytes((BATCH,))


class Part(Request):
    """A request that came in a batch, so its client can read a batch of replies."""


class BatchingService(Service):
    """The replies to parts are collected until `send_replies`, which ends each event."""

    def __init__(self, node: "ServingNode", endpoint: "Endpoint", session_s: int) -> None:
        super().__init__(node, endpoint, session_s)
        self._replies: "dict[tuple, list[bytes]]" = {}  # by sender and guest

    def read(self, request: Request, payload: bytes) -> None:
        # Other credentials have a limit of requests a second, which the gate counts by datagrams.
        is_batch = request.number == BATCH_NUMBER and payload[:1] == _HOW
        if not is_batch or type(request) is Part or request.sent_with().number != OWNER:
            return super().read(request, payload)
        if payload == _HOW:
            return self.reply(request, messages.OK)
        for number, kind, data in parts_in(payload[1:]):
            one = Part(request.sender, number, request.guest)
            if kind in PART_KINDS:
                self._take(one, kind, data)
            else:
                self.reply(one, messages.BAD)

    def reply(self, request: Request, status: int, result: "Buffer" = b"") -> None:
        if type(request) is Part and HEAD_BYTES + len(result) <= messages.MAX_REPLY:
            waiting = self._replies.setdefault((request.sender, request.guest), [])
            waiting.append(part(request.number, status, bytes(result)))
        else:
            super().reply(request, status, result)

    def send_replies(self) -> None:
        while self._replies:
            (sender, guest), parts = self._replies.popitem()
            for batch in grouped(parts, messages.MAX_REPLY):
                super().reply(Request(sender, BATCH_NUMBER, guest), messages.OK, batch)
