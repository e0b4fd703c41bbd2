"""Every change of some keys, in order, from whichever node answers."""

# mypy: allow-untyped-calls

import os
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from host_tools.client.connection import Asking
from host_tools.client.pending import Each, NotCommitted, Question, Steps, as_bytes
from host_tools.client.protocol import Exchange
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


class Epoch:
    """The epoch of the log whose indexes a watch uses (firmware/raft/server/watchers.py).

    Nodes of earlier versions refuse a request that names one, and are then asked without it.
    """

    def __init__(self) -> None:
        self._value: bytes = requests.ANY_EPOCH
        self._old_node = 0
        self._node = 0  # that was asked last

    def request(self, node: int, after: int | None, prefix: bytes) -> bytes:
        self._node = node
        epoch = b"" if node == self._old_node else self._value
        payload: bytes = requests.watch(after, prefix, epoch)
        return payload

    def take(self, status: int | None, result: bytes) -> bytes:
        """The result of the reply to the last request, without the epoch. status: None for none."""
        if status not in (messages.OK, messages.GONE):
            # After any other trouble the node may have been upgraded.
            self._old_node = self._node if status == messages.BAD else 0
        elif self._node != self._old_node:
            result, self._value = result[: -watchers.EPOCH_BYTES], result[-watchers.EPOCH_BYTES :]
        return result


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
        self._epoch = Epoch()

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
        payload = self._epoch.request(sum(first), after, self._start)
        reply = yield Each(first, messages.WATCH, payload, until, is_repeated=False)
        _, status, _, result = reply or (0, None, 0, b"")
        result = self._epoch.take(status, result)
        if status == messages.OK:
            self._take(result)
            return True
        if status == messages.GONE:
            self.after = self._upto = int.from_bytes(result, "little")
            raise Gone(self.after)
        if status == messages.BAD and payload != requests.watch(after, self._start):
            return False  # the same node again, without the epoch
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
