"""Answers raftctl on a client board: its status, and deployments over the network.

To raftctl the board is a cluster of one, with a key of its own. That key is derived one-way from
the cluster's, so a stolen board gives no access to nodes or to other client boards.
"""

from raft.interpreter import draw, ticks_ms
from raft.wire import messages
from raft.wire.access import OWNER, UNKNOWN, Gate
from raft.wire.seal import keys_of

UPDATE = b"\6"  # as in raft/node/server/service.py
FIRST_LOG_ORDER = 10  # of board/logs.py


class Agent:
    """node: a driver.Driver."""

    def __init__(self, node) -> None:
        self._node = node
        self._gate = Gate(node.id, keys_of(node.keys, node.cluster), draw, node.connection.buffer)

    def hear(self, datagram: bytes, sender) -> None:
        node, gate = self._node, self._gate
        request = gate.hear(datagram, ticks_ms())
        if request is None or request[3][0].number != OWNER:
            return
        kind, number, payload, guest = request
        # Who follows the log keeps asking, and must not keep the board from its sleep.
        if kind != messages.ADMIN or len(payload) <= 5 or payload[5] < FIRST_LOG_ORDER:
            node.stay_awake()
        status, result = messages.BAD, b""
        if kind == UNKNOWN:
            status, result = messages.STALE, gate.challenge
        elif kind == messages.STATUS:
            status, result = messages.OK, self._status_page(payload)
        elif kind == messages.ADMIN and payload[:1] == UPDATE and node.on_update:
            status, result = messages.OK, node.on_update(payload)
            if result is None:
                return
        size = gate.reply(guest, number, status, 0, result)
        node.connection.endpoint.send(gate.frame(size), sender)

    def _status_page(self, request: bytes) -> bytes:
        from raft.node.report.pages import packed

        room = self._gate.frame(messages.MAX_REPLY)
        return bytes(packed([self._node.describe()], room, bytes(request)))
