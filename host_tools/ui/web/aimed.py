"""A client that asks one node alone, and only once. So it can write on each side of a partition.

Each write has a session of its own: a minority's write commits after later ones, and a session
skips a command that is older than its newest.
"""

# mypy: allow-untyped-calls

import asyncio
import struct
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from host_tools.aio import AsyncClient
from host_tools.client.transport.pending import ClusterError, Each, Request, Steps
from host_tools.raftlib import messages, requests, sessions

REFUSAL_S = 0.5  # A commit can take much longer, and the view shows it.
SPARE_SESSIONS = 3  # Opening one takes a majority, which a later write may lack.
SPARE_S = sessions.SESSION_S / 2  # The other half of its life is left for the write to commit.
POLL_S = 0.25


class AimedClient(AsyncClient):
    def __init__(self, cluster: Path, timeout: float) -> None:
        super().__init__(cluster, timeout)
        self._spares: dict[int, float] = {}  # unused sessions, and when each was opened

    async def keep_spares(self, is_calm: Callable[[], bool]) -> None:
        """Open sessions ahead. Only while `is_calm()`, so that none gets into a partition."""
        while True:
            self._drop_old_spares()
            if len(self._spares) < SPARE_SESSIONS and is_calm():
                with suppress(ClusterError):
                    session = await self._run(self._opened())
                    self._spares[session] = time.monotonic()
                    continue
            await asyncio.sleep(POLL_S)

    async def put_on(self, node: int, key: str, value: str) -> None:
        """Raises ClusterError if the node refuses it, and ValueError."""
        await self._run(self._put_on(node, requests.put(key.encode(), value.encode())))

    def _drop_old_spares(self) -> None:
        oldest = time.monotonic() - SPARE_S
        self._spares = {session: at for session, at in self._spares.items() if at > oldest}

    def _opened(self) -> Steps[int]:
        request = Request(messages.WRITE, sessions.OPEN)
        if (result := (yield request)) is None:
            raise self._asks.failure(request)
        return int(struct.unpack_from("<I", result, 1)[0])

    def _put_on(self, node: int, payload: bytes) -> Steps[None]:
        session = self._spares.popitem()[0] if self._spares else (yield from self._opened())
        data = sessions.command(session, 1, payload)
        reply = yield Each({node}, messages.WRITE, data, self._asks.now() + REFUSAL_S, False, False)
        if reply and reply[1] != messages.OK:
            raise ClusterError(f"node {node} has refused the write")
