"""The asyncio client, called as the blocking one is: what holds for one must hold for both."""

import asyncio
import functools
import gc
from collections.abc import Iterator
from pathlib import Path
from types import TracebackType
from typing import Any

import pytest

from host_tools.aio import AsyncClient, AsyncWatch
from host_tools.client import Client
from host_tools.client.transport.session import Session
from host_tools.client.watch import Change


class Awaited:
    """Has all methods of the client; its loop runs while one of them is called."""

    def __init__(self, file: Path, timeout: float = 5.0) -> None:
        self.client = AsyncClient(file, timeout)
        self.runner = asyncio.Runner()

    def __enter__(self) -> "Awaited":
        self.run(self.client.__aenter__())
        return self

    def __exit__(self, *exc_info: Any) -> None:
        self.run(self.client.__aexit__(*exc_info))
        self.runner.close()

    def run(self, call: Any) -> Any:
        async def awaited() -> Any:
            return await call

        return self.runner.run(awaited())

    def __getattr__(self, name: str) -> Any:
        found = getattr(self.client, name)
        if not callable(found):
            return found
        return functools.wraps(found)(lambda *args, **named: self.run(found(*args, **named)))

    def watch(self, prefix: str) -> "AwaitedWatch":
        return AwaitedWatch(self, self.client.watch(prefix))

    @property
    def _session(self) -> Session:
        """The one that the next command has."""
        turns = self.client._turns
        return (turns._doubtful or turns._idle)[-1]

    @property
    def timeout(self) -> float:
        return self.client.timeout

    @timeout.setter
    def timeout(self, seconds: float) -> None:
        self.client.timeout = seconds

    @property
    def leader(self) -> int:
        return self.client.leader

    @leader.setter
    def leader(self, node: int) -> None:
        self.client.leader = node


class AwaitedWatch:
    def __init__(self, awaited: Awaited, watch: AsyncWatch) -> None:
        self._awaited = awaited
        self._watch = watch

    def __enter__(self) -> "AwaitedWatch":
        self._awaited.run(self._watch.__aenter__())
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        at: TracebackType | None,
    ) -> None:
        self._awaited.run(self._watch.__aexit__(kind, error, at))

    def __next__(self) -> Change:
        change: Change = self._awaited.run(self._watch.__anext__())
        return change

    @property
    def after(self) -> int | None:
        return self._watch.after


@pytest.fixture(autouse=True, params=[Client, Awaited], ids=["blocking", "asyncio"])
def either(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """A test module that imports this has each of its tests twice: for each `Client` there is."""
    monkeypatch.setattr(request.module, "Client", request.param)
    yield
    gc.collect()  # so that what was left open is told here
