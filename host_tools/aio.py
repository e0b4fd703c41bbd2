"""A client of a cluster for asyncio programs: as many calls at the same time as they like.

    async with AsyncClient("cluster.toml") as client:
        await client.put("lamp", b"on")
        async for change in client.watch("lamp"):
            print(change.value)

Its methods are those of `Client` (client.py), which tells what they do, return and raise, with
`await`. A call may be cancelled: as after Unknown, a command may then have taken effect, or may
yet, until the next one is done.
"""

# mypy: allow-untyped-calls

import asyncio
import math
import os
import socket
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from functools import partial
from typing import Any, Concatenate

from host_tools.client import Client, expiring, operations, run_request, settings
from host_tools.client.operations import Copy
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.schedules import Job, Run
from host_tools.client.transport import connection, pending
from host_tools.client.transport.limiter import Turns
from host_tools.client.transport.pending import P, Question, Steps, T, as_bytes
from host_tools.client.transport.protocol import Exchange, HasExchange
from host_tools.client.watch import Change, Following
from host_tools.config import cluster as cluster_file
from host_tools.config.cluster import DEFAULT_FILE, Member
from host_tools.raftlib import admin, messages, requests

__all__ = [
    "AsyncClient",
    "AsyncWatch",
    "ClusterError",
    "Gone",
    "NotCommitted",
    "Refused",
    "Unknown",
]

ClusterError = pending.ClusterError
Gone = requests.Gone
NotCommitted = pending.NotCommitted
Refused = pending.Refused
Unknown = pending.Unknown


class AsyncClient(HasExchange):
    """Talks to the cluster of the file `cluster`; each call takes at most `timeout` seconds.

    An async context manager, for the tasks of one event loop. Calls beyond what the cluster takes
    at the same time wait here, in order. Raises ClusterFileError and SecretsError; and
    OSError when it is entered, if no host of the file can be found.
    """

    def __init__(
        self, cluster: str | os.PathLike[str] = DEFAULT_FILE, timeout: float = 5.0
    ) -> None:
        super().__init__(Exchange(cluster_file.load(cluster), timeout, time.monotonic))
        self._file = os.path.abspath(self.cluster.path)
        self._start()

    def _start(self) -> None:
        self._turns = Turns(self._asks)
        self._timer: asyncio.TimerHandle | None = None
        self._wakes_at = math.inf

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self._file, self.timeout)

    async def __aenter__(self) -> "AsyncClient":
        if self._asks.pid != os.getpid():
            self._asks.renew()
            self._start()
        if self._asks.has_names():  # a name server may take its time
            await asyncio.to_thread(self._asks.look_names_up)
        self._loop = asyncio.get_running_loop()
        own = self._connect()
        own.setblocking(False)
        self._asks.open(own)
        self._asks.use_batches(self._loop.call_soon)
        # No transport of asyncio's: that takes 256 KB for each datagram, and reads one a turn.
        self._receiver: asyncio.Task[None] | None = None
        try:
            self._loop.add_reader(own, self._hear)
        except NotImplementedError:  # in Windows' default loop
            self._receiver = self._loop.create_task(self._receive(own))
        return self

    def _connect(self) -> socket.socket:
        return connection.connect()

    async def __aexit__(self, *exc_info: object) -> None:
        """What is still asked ends as if its time were over."""
        if self._receiver:
            self._receiver.cancel()
        elif self._asks.socket.fileno() >= 0:
            self._loop.remove_reader(self._asks.socket)
        self._asks.close()
        self._set_timer()
        if self._receiver:
            await asyncio.wait([self._receiver])

    async def put(self, key: str | bytes, value: str | bytes, ttl_s: int | None = None) -> None:
        command = operations.put(key, value, ttl_s)
        await self._write(key, command, partial(settings.put, self._asks, key, value, ttl_s))

    async def get(self, key: str | bytes, node: int = 0) -> bytes | None:
        deadline = self._asks.now() + self.timeout
        return await self._run(
            self._turns.read(operations.get(self._asks, key, node, deadline), deadline)
        )

    async def delete(self, key: str | bytes) -> bool:
        return await self._command(requests.delete(as_bytes(key))) == b"\1"

    async def cas(self, key: str | bytes, expected: str | bytes | None, new: str | bytes) -> bool:
        command = operations.cas(key, expected, new)
        checked = partial(settings.cas, self._asks, key, expected, new)
        return await self._write(key, command, checked) == b"\1"

    async def add(self, key: str | bytes, delta: int = 1) -> int:
        result = await self._write(key, requests.add(as_bytes(key), operations.whole(delta)))
        sum_: int = requests.add_result(result)
        return sum_

    async def lock(self, key: str | bytes, owner: str | bytes, ttl_s: int) -> tuple[int, int]:
        result = await self._write(
            key, requests.lease(as_bytes(key), as_bytes(owner), operations.whole(ttl_s))
        )
        number, seconds = requests.lease_result(result)
        return number, seconds

    async def unlock(self, key: str | bytes, owner: str | bytes) -> bool:
        return await self._command(requests.unlock(as_bytes(key), as_bytes(owner))) == b"\1"

    async def keys(self, prefix: str | bytes = "") -> list[Any]:
        deadline = self._asks.now() + self.timeout
        return await self._run(self._turns.read(operations.keys(self._asks, prefix), deadline))

    async def ttls(self, prefix: str | bytes = "") -> dict[Any, int]:
        deadline = self._asks.now() + self.timeout
        return await self._run(self._turns.read(expiring.ttls(self._asks, prefix), deadline))

    async def local(self, key: str | bytes, node: int = 0) -> Copy:
        return await self._run(operations.local(self._asks, key, node))

    def watch(self, prefix: str | bytes = "", after: int | None = None) -> "AsyncWatch":
        """An async iterator. Without `after` it begins when it is first waited for, or entered."""
        return AsyncWatch(self, Following(self._asks, prefix, after))

    async def statuses(self, nodes: Iterable[int] | None = None) -> dict[int, dict[str, Any]]:
        return await self._run(operations.statuses(self._asks, nodes))

    async def jobs(self) -> list[Job]:
        return await self._in_thread(Client.jobs)

    async def job_history(self, name: str) -> list[Run]:
        return await self._in_thread(lambda client: client.job_history(name))

    async def run_job(
        self, name: str, on: int = 0, wait_s: float = run_request.WAIT_S
    ) -> tuple[int, int]:
        return await self._in_thread(lambda client: client.run_job(name, on, wait_s))

    async def stop_job(self, name: str) -> int | None:
        return await self._in_thread(lambda client: client.stop_job(name))

    async def pause_job(self, name: str, seconds: float | None = None) -> None:
        await self._in_thread(lambda client: client.pause_job(name, seconds))

    async def unpause_job(self, name: str) -> bool:
        return await self._in_thread(lambda client: client.unpause_job(name))

    async def members(self) -> Membership:
        return await self._run(operations.members(self._asks))

    async def add_member(self, member: Member) -> None:
        await self._run(operations.add(self._asks, member))

    async def remove_member(self, node: int) -> None:
        await self._run(operations.change(self._asks, admin.REMOVE, node))

    async def promote(self, node: int) -> None:
        await self._run(operations.change(self._asks, admin.PROMOTE, node))

    async def transfer(self, node: int = 0) -> int:
        return await self._run(operations.transfer(self._asks, node))

    async def recover(self, node: int, survivors: Iterable[int]) -> None:
        await self._run(operations.recover(self._asks, node, survivors))

    async def _in_thread(self, call: Callable[[Client], T]) -> T:
        """A thread outlives a cancellation, so a request for a run is still withdrawn in time."""

        def work() -> T:
            with Client(self._file, self.timeout) as client:
                return call(client)

        return await asyncio.to_thread(work)

    async def _write(
        self,
        key: str | bytes,
        payload: bytes,
        checked: Callable[[float], Steps[bytes]] | None = None,
    ) -> bytes:
        """See `Client._write`."""
        if not settings.is_setting(key):
            return await self._command(payload)
        deadline = self._asks.now() + self.timeout
        checked = checked or partial(settings.unchecked, self._asks, key, payload)
        payload = await self._run(self._turns.read(checked(deadline), deadline))
        return await self._run(self._turns.command(payload, deadline))

    def _command(self, payload: bytes) -> Awaitable[bytes]:
        return self._run(self._turns.command(payload))

    def perform(
        self,
        operation: Callable[Concatenate[Exchange, P], Steps[T]],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> Awaitable[T]:
        """As `Client.perform`: for the host tools, and no part of the stable API."""
        return self._run(operation(self._asks, *args, **kwargs))

    # Waiting: one future for each call, and one timer for all of them

    async def _run(self, steps: Steps[T]) -> T:
        """Take the steps; what they return."""
        if self._asks.is_open and (
            self._asks.pid != os.getpid() or self._loop is not asyncio.get_running_loop()
        ):
            raise RuntimeError(
                "this client was entered in another process or event loop: enter one here, with "
                "`async with`"
            )
        question = None
        try:
            while True:
                question = self._asks.step(steps, question)
                if not question.answers and not question.is_over:
                    await self._news(question)
        except StopIteration as e:
            result: T = e.value
            return result
        finally:
            steps.close()
            if question and not question.is_over:
                self._asks.drop(question)
            self._set_timer()

    def _news(self, question: Question) -> asyncio.Future[None]:
        """Of the question: an answer, or that there will be none."""
        future = self._loop.create_future()
        question.on_news = partial(_wake, future)
        self._set_timer()
        return future

    def _set_timer(self) -> None:
        """It may go off too early, but not when there is nothing to wait for."""
        wake_at = self._asks.wake_at
        if self._wakes_at <= wake_at < math.inf or wake_at == self._wakes_at:
            return
        if self._timer:
            self._timer.cancel()
        self._wakes_at = wake_at
        self._timer = None
        if wake_at < math.inf:  # another loop than asyncio's may have a clock of its own
            self._timer = self._loop.call_later(wake_at - self._asks.now(), self._go_on)

    def _go_on(self) -> None:
        self._wakes_at, self._timer = math.inf, None
        self._asks.go_on()
        self._set_timer()

    def _hear(self) -> None:
        asks = self._asks
        for _ in range(asks.under_way() or 1):
            try:
                data, sender = asks.socket.recvfrom(messages.MAX_DATAGRAM + 1)
            except OSError:
                break  # there is none
            asks.hear(data, sender)
        self._set_timer()

    async def _receive(self, own: socket.socket) -> None:
        while own.fileno() >= 0:
            try:
                data, sender = await self._loop.sock_recvfrom(own, messages.MAX_DATAGRAM + 1)
            except OSError:  # a datagram was too long, or a node's port is closed
                await asyncio.sleep(0)
                continue
            self._asks.hear(data, sender)
            self._hear()  # those that wait behind it


class AsyncWatch:
    """An async iterator of `Change`s; see `Client.watch`. In an `async with` it begins at once."""

    def __init__(self, client: AsyncClient, follows: Following) -> None:
        self._client = client
        self._follows = follows

    @property
    def after(self) -> int | None:
        """The index up to which all changes were told; None: it hasn't begun."""
        return self._follows.after

    async def __aenter__(self) -> "AsyncWatch":
        await self._client._run(self._follows.begin())
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        return

    def __aiter__(self) -> AsyncIterator[Change]:
        return self

    async def __anext__(self) -> Change:
        return await self._client._run(self._follows.next())


def _wake(waiting: asyncio.Future[None]) -> None:
    if not waiting.done():
        waiting.set_result(None)
