"""Elects one of a cluster's bridges, by a lock in its store."""

# mypy: allow-untyped-calls

import asyncio
from collections.abc import Collection
from contextlib import suppress

from host_tools.aio import AsyncClient, ClusterError
from host_tools.client.transport.pending import Request, Steps
from host_tools.config.bridge_settings import LOCK_KEY
from host_tools.raftlib import messages, requests

RENEWALS = 3  # within the lock's time
RELEASE_S = 1.0


class LeaderClient(AsyncClient):
    async def get_from_leader(self, key: str) -> bytes | None:
        """Like `get`, which any node may serve. Afterwards `leader` leads, and has a majority."""
        return await self._run(self._from_leader(key))

    def _from_leader(self, key: str) -> Steps[bytes | None]:
        query = requests.read(requests.get_query(key.encode()), messages.LEADER)
        request = Request(messages.READ, query)
        if (reply := (yield request)) is None:
            raise requests.NotCommitted(self._asks.reason(request))
        value: bytes | None = requests.get_answer(bytes(reply))
        return value


class Election:
    """A bridge's part in it. Only taking and renewing the lock write to the boards' flash."""

    def __init__(self, client: LeaderClient, name: str, ttl_s: int) -> None:
        self.number = 0  # the lock's fencing number while this bridge holds it
        self._client = client
        self._now = asyncio.get_running_loop().time
        self._name = name
        self._ttl_s = ttl_s
        self._lock: bytes | None = None  # as last read: "NUMBER OWNER UNTIL", or "NUMBER" if free
        self._expires_at = 0.0  # of another bridge's lock, unless that is renewed
        self._renew_at = 0.0

    @property
    def owner(self) -> str:
        """As last read; empty if the lock is free."""
        return " ".join((self._lock or b"").decode(errors="replace").split(" ")[1:-1])

    async def read(self) -> bool:
        """Whether this bridge has the lock. Raises ClusterError."""
        lock = await self._client.get_from_leader(LOCK_KEY)
        # A lock that is seen for the first time may have expired long ago.
        if self._lock and lock != self._lock:
            self._expires_at = self._now() + self._ttl_s
        self._lock = lock
        return self.owner == self._name

    async def campaign(self, ended: Collection[str]) -> None:
        """After `read`: take or renew the lock if that is due.

        ended: bridges whose connection to the broker is over. They can neither publish nor get a
        command, and never come back under that name, so their lock needn't expire first.
        Raises ClusterError, and ValueError if the key holds no lock.
        """
        now, owner = self._now(), self.owner
        if owner == self._name:
            if self.number and now < self._renew_at:
                return
        else:
            self.number = 0
            if owner in ended:
                await self._client.unlock(LOCK_KEY, owner)
            elif owner and now < self._expires_at:
                return
        self.number, left_s = await self._client.lock(LOCK_KEY, self._name, self._ttl_s)
        self._renew_at = now + self._ttl_s / RENEWALS
        self._expires_at = now + left_s

    async def resign(self) -> None:
        if self.number:
            with suppress(ClusterError, ValueError, TimeoutError):
                async with asyncio.timeout(RELEASE_S):
                    await self._client.unlock(LOCK_KEY, self._name)
