"""Reads many keys as they were at one log index, while writes go on.

Nodes have no such query. So a watch begins at some index, the keys are read in batches, and the
watch is followed to an index after the last read. A key that changed meanwhile has its last change;
every other key had the same value throughout.
"""

# mypy: allow-untyped-calls

import itertools
from collections import deque
from dataclasses import dataclass, field

from host_tools.client import expiring, operations
from host_tools.client.sync import Client
from host_tools.client.transport.busy import TooBusy
from host_tools.client.transport.pending import Each, NotCommitted, Question, Steps
from host_tools.client.transport.protocol import Exchange
from host_tools.client.watch import ANSWER_S, Gone, split_epoch
from host_tools.raftlib import access, messages, requests

ATTEMPTS = 5  # at least; more while the client's timeout lasts
TTL_ROUNDS = 5
INDEX_S = 0.5  # for the reply that tells a node's index
REFUSED_S = 0.05  # before a watch that was refused is tried again
# With a credential, reads and the watch share a limit. These pauses keep both within it.
READ_PAUSE_S = 1.6 / access.REQUESTS_PER_S
WATCH_PAUSE_S = 3 / access.REQUESTS_PER_S

Values = dict[bytes, bytes | None]


@dataclass(frozen=True)
class Snapshot:
    """values: sorted by key. ttls: of the keys that expire, in seconds, if they were asked for."""

    values: dict[bytes, bytes]
    ttls: dict[bytes, int] = field(default_factory=dict)


def read(client: Client, prefix: bytes, with_ttls: bool = False) -> Snapshot:
    """The keys that begin with `prefix`, at one moment during the call.

    Raises NotCommitted, or ValueError if the prefix is too long.
    """
    return client.perform(_read, prefix, with_ttls)


def _read(asks: Exchange, prefix: bytes, with_ttls: bool) -> Steps[Snapshot]:
    requests.watch(None, prefix)  # checks its length
    deadline = asks.now() + asks.timeout
    for attempt in itertools.count(1):
        log = _ChangeLog(asks, prefix, (yield from _current_index(asks)))
        try:
            values = yield from _values(asks, prefix, log)
            if with_ttls:
                return (yield from _with_ttls(asks, prefix, log, values))
            yield from log.catch_up()
            return Snapshot(log.applied_to(values))
        except Gone:
            if attempt >= ATTEMPTS and asks.now() >= deadline:
                break
        finally:
            log.close()
    raise NotCommitted(
        f"no consistent state in {attempt} attempts: keys change faster than they can be followed, "
        "or the new values are too long for a node to remember. Try a longer prefix or timeout, or "
        "pause the writers"
    )


def _values(asks: Exchange, prefix: bytes, log: "_ChangeLog") -> Steps[Values]:
    values: Values = {}
    missing = deque((yield from operations.keys(asks, prefix)))
    while missing:
        log.check()
        if not asks.is_owner:
            yield Question(deadline=asks.now() + READ_PAUSE_S)
        values |= yield from operations.get_next(asks, missing)
    return values


def _with_ttls(asks: Exchange, prefix: bytes, log: "_ChangeLog", values: Values) -> Steps[Snapshot]:
    """A watch doesn't tell TTLs, so they are listed before and after the state's index.

    A listing is exact for each key that doesn't change between it and that index. A key that
    changes on both sides expires if either listing says so. If it is also deleted, both may have
    missed it: then a later state is tried.
    """
    start = len(log.changes)
    before = yield from expiring.ttls(asks, prefix)
    seen = set(before)
    for _ in range(TTL_ROUNDS):
        yield from log.catch_up()
        state, middle = log.applied_to(values), len(log.changes)
        recent = {key for key, _ in log.changes[start:]} & state.keys()
        after = {}
        if recent:
            after = yield from expiring.ttls(asks, prefix)
            yield from log.catch_up()
        later = log.changes[middle:]
        superseded = recent - {key for key, _ in later}  # `after` is exact for these
        ttls = {key: before[key] for key in before.keys() - superseded}
        ttls |= {key: after[key] for key in after.keys() & recent}
        snapshot = Snapshot(state, {key: ttls[key] for key in ttls.keys() & state.keys()})
        if not any(value is None and key in recent and key not in ttls for key, value in later):
            return snapshot
        start, before = middle, after
        seen |= after.keys()
    # Short-lived keys keep coming, as in a queue. If they had TTLs, a listing would have shown one.
    if any(value is None and key in seen for key, value in log.changes):
        raise Gone(log.upto)
    return snapshot


def _current_index(asks: Exchange) -> Steps[int]:
    """An applied index that is no lower than that of any earlier read."""
    deadline = asks.now() + asks.timeout
    while True:
        yield from operations.get(
            asks, b"?", 0
        )  # whoever answers has applied all that is committed
        node, until = asks.leader, asks.now() + INDEX_S
        request = Each([node], messages.WATCH, requests.watch(None), until, is_repeated=False)
        reply = yield request
        # A node that sent a challenge first may have restarted since the read, and be behind.
        if reply and reply[1] == messages.OK and node in request.is_new_to:
            return int.from_bytes(reply[3], "little")
        if reply and reply[1] == messages.BUSY:
            if asks.now() >= deadline:
                raise TooBusy([node], "it can't serve the watch that a consistent read needs")
            yield Question(deadline=asks.now() + REFUSED_S)
        elif asks.now() >= deadline:
            raise NotCommitted(f"node {node} leads, but serves no watch within {asks.timeout:g} s")


class _ChangeLog:
    """Follows a watch at the leader, in the background of the client's other requests.

    A board remembers only about 15 changes, so they can't be fetched afterwards.
    changes: (key, value or None) in order, complete up to the index `upto`.
    """

    def __init__(self, asks: Exchange, prefix: bytes, after: int) -> None:
        self.changes: list[tuple[bytes, bytes | None]] = []
        self.upto = after
        self._asks = asks
        self._prefix = prefix
        self._is_gone = False
        self._epoch = requests.ANY_EPOCH
        self._poll()

    def close(self) -> None:
        self._asks.drop(self._pending)

    def check(self) -> None:
        """Raises Gone if changes were missed."""
        if self._is_gone:
            raise Gone(self.upto)

    def applied_to(self, values: Values) -> dict[bytes, bytes]:
        """The state at `upto`, in order."""
        latest = sorted((values | dict(self.changes)).items())
        return {key: value for key, value in latest if value is not None}

    def catch_up(self) -> Steps[None]:
        """Wait until `changes` has all that any earlier read may have seen. Raises Gone."""
        before = self.upto
        index = yield from _current_index(self._asks)
        if index < before:  # the cluster was wiped meanwhile
            raise Gone(index)
        deadline = self._asks.now() + self._asks.timeout + ANSWER_S
        while self.upto < index:
            self.check()
            if self._asks.now() >= deadline:
                raise Gone(self.upto)
            pending, upto = self._pending, self.upto
            yield pending
            if pending.kind and self.upto == upto:  # the leader may have changed
                yield from operations.get(self._asks, b"?", 0)

    def _poll(self) -> None:
        asks = self._asks
        if not asks.leader:
            return self._pause(REFUSED_S)
        payload = requests.watch(self.upto, self._prefix, self._epoch)
        self._pending: Question = Each(
            [asks.leader], messages.WATCH, payload, asks.now() + ANSWER_S
        )
        self._pending.on_news = self._receive
        asks.ask(self._pending)

    def _pause(self, seconds: float) -> None:
        self._pending = Question(deadline=self._asks.now() + seconds)
        self._pending.on_news = self._poll
        self._asks.ask(self._pending)

    def _receive(self) -> None:
        answers = self._pending.answers
        _, status, _, result = answers.pop() if answers else (0, None, 0, b"")
        if status == messages.GONE:
            self._is_gone = True
        elif status == messages.OK:
            result, self._epoch = split_epoch(result)
            self.upto, changes = requests.watch_answer(result)
            self.changes += [(key, value) for _, key, value in changes]
            if self._asks.is_owner:
                self._poll()
            else:
                self._pause(WATCH_PAUSE_S)
        else:
            self._pause(REFUSED_S)
