"""Puts the requests that a client makes in one turn of its event loop into shared datagrams.

raft/wire/batches.py has the format. No request waits for a timer: a batch leaves as soon as the
tasks that are ready have run. Only first copies go in batches, so whatever keeps a batch from being
served costs one retransmission.
"""

import math
from collections.abc import Callable

from host_tools.client.transport.pending import Question
from host_tools.raftlib import access, batches, messages

PROBE_S = 1.0  # until a node that hasn't replied is asked again whether it takes batches
_HOW = bytes((batches.BATCH,))
_AROUND_BYTES = messages.REQUEST_BYTES + messages.ROOM + len(_HOW) + access.TRAILER_BYTES
MAX_BYTES = messages.MAX_REQUEST - _AROUND_BYTES  # of the parts of one batch


class Batcher:
    """send(node, payload) sends a batch. call_soon: that of the event loop."""

    def __init__(
        self,
        send: Callable[[int, bytes], None],
        call_soon: Callable[[Callable[[], None]], object],
    ) -> None:
        self._send = send
        self._call_soon = call_soon
        self._parts: dict[int, list[bytes]] = {}  # by node
        self._probe_at: dict[int, float] = {}  # by node
        self._takers: set[int] = set()  # the nodes that take batches

    def add(self, node: int, question: Question, now: float) -> bool:
        """Returns False if the request has to be sent alone."""
        is_too_long = batches.HEAD_BYTES + len(question.payload) > MAX_BYTES
        if question.kind not in batches.PART_KINDS or is_too_long:
            return False
        if node not in self._takers:
            if now >= self._probe_at.get(node, now):
                self._probe_at[node] = now + PROBE_S
                self._send(node, _HOW)
            return False
        if not self._parts:
            self._call_soon(self._flush)
        part = batches.part(question.number, question.kind, question.payload)
        self._parts.setdefault(node, []).append(part)
        return True

    def on_reply(self, node: int, status: int) -> None:
        """The node has replied to a batch."""
        if status == messages.OK:
            self._takers.add(node)
        else:
            self._takers.discard(node)
            self._probe_at[node] = math.inf

    def on_new_challenge(self, node: int) -> bool:
        """The node may have restarted with another version. Returns whether it took batches."""
        has_taken = node in self._takers
        self._takers.discard(node)
        self._probe_at.pop(node, None)
        return has_taken

    def _flush(self) -> None:
        while self._parts:
            node, parts = self._parts.popitem()
            for batch in batches.grouped(parts, MAX_BYTES):
                self._send(node, _HOW + batch)
