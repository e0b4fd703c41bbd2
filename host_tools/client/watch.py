"""Every change of some keys, in order, from whichever node answers."""

# mypy: allow-untyped-calls

import os
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from host_tools.client.transport.connection import Asking
from host_tools.client.transport.pending import Each, NotCommitted, Question, Steps, as_bytes
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import messages, requests, watchers

ANSWER_S = watchers.WATCH_MS / 1000 + 0.5  # then a question or its answer is lost, or the node
REFUSED_S = 0.1  # before another node is asked

Gone = requests.Gone


@dataclass(frozen=True)
class Change:
    """index: of its log entry. key: of the type of the prefix. value: None: it was removed."""

    index: int
    key: Any
    value: bytes | None


def split_epoch(result: bytes) -> tuple[bytes, bytes]:
    """An OK or GONE ends with the epoch of its index (firmware/raft/node/server/watchers.py)."""
    return result[: -watchers.EPOCH_BYTES], result[-watchers.EPOCH_BYTES :]


class Following:
    """What a watch does, as steps (pending.py).

    after: the index up to which all changes were told; None: it hasn't begun. nodes: who is asked,
    the first one now.
    """

    def __init__(self, asks: Exchange, prefix: str | bytes, after: int | None) -> None:
        self.after = after
        self.nodes: deque[int] = deque()
        self._asks = asks
        self._prefix = prefix
        self._start = as_bytes(prefix)
        requests.watch(after, self._start)  # raises ValueError
        self._found: deque[Change] = deque()
        self._upto = 0  # where to go on when all that was found is told
        self._epoch: bytes = requests.ANY_EPOCH

    def begin(self) -> Steps[None]:
        """From now on: from the index up to which some node knows the state."""
        asks = self._asks
        deadline = asks.now() + asks.timeout
        while self.after is None:
            if asks.now() >= deadline:
                raise NotCommitted(asks.unheard())
            if (yield from self._ask(None)):
                self.after = self._upto

    def next(self) -> Steps[Change]:
        """The next change. Raises Gone."""
        if self.after is None:
            yield from self.begin()
        while not self._found:
            self.after = max(self.after or 0, self._upto)
            yield from self._ask(self.after)
        change = self._found.popleft()
        self.after = change.index
        return change

    def _ask(self, after: int | None) -> Steps[bool]:
        """Ask one node; whether it has answered. Raises Gone."""
        if not self.nodes:
            self.nodes.extend(sorted(self._asks.nodes()))
        wait = ANSWER_S if after is not None else ANSWER_S - watchers.WATCH_MS / 1000
        until = self._asks.now() + wait
        first = [*self.nodes][:1]  # none while the client isn't open
        payload = requests.watch(after, self._start, self._epoch)
        reply = yield Each(first, messages.WATCH, payload, until, is_repeated=False)
        _, status, _, result = reply or (0, None, 0, b"")
        if status in (messages.OK, messages.GONE):
            result, self._epoch = split_epoch(result)
        if status == messages.OK:
            self._take(result)
            return True
        if status == messages.GONE:
            self.after = self._upto = int.from_bytes(result, "little")
            raise Gone(self.after)
        if reply:
            yield Question(deadline=self._asks.now() + REFUSED_S)
        self._asks.find(self._asks.now())  # it may be elsewhere by now
        self.nodes.rotate(-1)
        return False

    def _take(self, answer: bytes) -> None:
        self._upto, changes = requests.watch_answer(answer)
        for index, key, value in changes:
            told = key.decode("utf-8", "surrogateescape") if isinstance(self._prefix, str) else key
            self._found.append(Change(index, told, value))


class Watch(Asking):
    """An iterator of `Change`s; see `Client.watch`."""

    def __init__(
        self,
        cluster: str | os.PathLike[str],
        prefix: str | bytes,
        after: int | None,
        timeout: float,
    ) -> None:
        super().__init__(cluster, timeout)
        try:
            self._follows = Following(self._asks, prefix, after)
            self._run(self._follows.begin())
        except BaseException:
            self.close()
            raise

    @property
    def after(self) -> int:
        """The index up to which all changes were told."""
        assert self._follows.after is not None
        return self._follows.after

    def __enter__(self) -> "Watch":
        return self

    def __iter__(self) -> Iterator[Change]:
        return self

    def __next__(self) -> Change:
        return self._run(self._follows.next())
