"""A client that asks one node alone, and only once. So it can write on each side of a partition."""

# mypy: allow-untyped-calls

import struct

from host_tools.aio import AsyncClient
from host_tools.client.transport.pending import ClusterError, Each, Request, Steps
from host_tools.raftlib import messages, requests, sessions

REFUSAL_S = 0.5  # A commit can take much longer, and the view shows it.


class AimedClient(AsyncClient):
    _aimed_session = _number = 0

    async def open_session(self) -> None:
        """That takes a majority, which a later write may lack. Raises ClusterError."""
        await self._run(self._opened())

    async def put_on(self, node: int, key: str, value: str) -> None:
        """Raises ClusterError if the node refuses it, and ValueError."""
        await self._run(self._put_on(node, requests.put(key.encode(), value.encode())))

    def _opened(self) -> Steps[None]:
        request = Request(messages.WRITE, sessions.OPEN)
        if (result := (yield request)) is None:
            raise self._asks.failure(request)
        self._aimed_session = struct.unpack_from("<I", result, 1)[0]

    def _put_on(self, node: int, payload: bytes) -> Steps[None]:
        if not self._aimed_session:
            yield from self._opened()
        self._number += 1
        data = sessions.command(self._aimed_session, self._number, payload)
        reply = yield Each({node}, messages.WRITE, data, self._asks.now() + REFUSAL_S, False, False)
        if reply and reply[1] != messages.OK:
            raise ClusterError(f"node {node} has refused the write")
