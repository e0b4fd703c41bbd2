"""Clients' calls, and their history for the checker of linearizability.

The checker knows no time. So a key or a lock that may expire adds an operation of unknown outcome
to the history: one that removes that very value, or that owner, no earlier than its time allows.
"""

import asyncio
from dataclasses import replace
from itertools import count

from tests.cluster import linearizability
from tests.cluster.history import ADD, CAS, GET, LOCK, PUT, UNLOCK, Operation
from tests.product.harness.plan import MOST_SKEW

PREFIX = b"k/"
VALUES = b"k/a", b"k/b", b"k/c"
COUNTER, LOCK_KEY = b"count", b"lock"
KEYS = (*VALUES, COUNTER, LOCK_KEY)
NOBODY = 0  # the client of what time, or a restore, does


class History:
    def __init__(self):
        self.operations = []
        self.under_way = []

    def add(self, operation):
        """Returns its place."""
        self.operations.append(operation)
        return len(self.operations) - 1

    def void(self, place, time):
        operation = self.operations[place]
        self.operations[place] = replace(operation, void_after=min(time, operation.void_after))

    def may_expire(self, key, value, earliest):
        """key, value: as modelled. Returns the operation's place."""
        kind, arguments = CAS, (value, None)
        if key == LOCK_KEY.decode():
            kind, arguments = UNLOCK, (value.split()[-1],)
        return self.add(Operation(NOBODY, kind, key, arguments, None, earliest, None, how="expiry"))

    def reset(self, values, began, ended):
        """The cluster was replaced by one with those values, at some time between the two."""
        for key in KEYS:
            value = modelled(key, values.get(key))
            self.add(
                Operation(NOBODY, PUT, key.decode(), (value,), None, began, ended, how="reset")
            )
            if value and key != COUNTER:
                self.may_expire(key.decode(), value, began)

    def violations(self):
        possible = [o for o in self.operations if o.void_after >= o.called]
        return linearizability.check(possible + self.under_way)


class Caller:
    """Makes one call at a time, and records it. done: how many commands were acknowledged."""

    def __init__(self, number, history, plan, random, now):
        self.done = 0
        self.timeout_s = random.choice((1, 5, 20))
        self._number = number
        self._history = history
        self._plan = plan
        self._random = random
        self._now = now
        self._values = (b"%d.%d" % (number, i) for i in count())
        self._seen = {}
        self._written = None  # by the put that is under way, with its padding
        self._in_doubt = []
        self._lock_expiries = []

    async def keep_calling(self, client, is_writing):
        while True:
            await asyncio.sleep(self._random.uniform(0, 2 * self._plan.pause_s))
            if is_writing():
                await self.call(client)

    async def call(self, client):
        kind, key, arguments, ttl_s = self._choose()
        with self.recording(kind, key, arguments, ttl_s) as record:
            more = () if ttl_s is None else (ttl_s,)
            record(await getattr(client, kind)(key, *arguments, *more))

    def recording(self, kind, key, arguments, ttl_s=None):
        return Recording(self, kind, key, arguments, ttl_s)

    def _choose(self):
        random = self._random
        kind, key, value = (
            random.choice(self._plan.calls),
            random.choice(VALUES),
            next(self._values),
        )
        if kind == "long":
            return PUT, key, (value.ljust(random.choice((60, 61, 150, 300, 1024))),), None
        if kind == "expiring":
            return PUT, key, (value,), random.randint(1, 3)
        if kind == CAS:
            size = random.choice((0, 32, 33, 61, 300)) if "long" in self._plan.calls else 0
            return CAS, key, (self._seen.get(key), value.ljust(size)), None
        if kind == ADD:
            return ADD, COUNTER, (random.choice((1, 1, -3)),), None
        if kind == LOCK:
            owner = b"c%d" % self._number
            if random.random() < 0.3:
                return UNLOCK, LOCK_KEY, (owner,), None
            return LOCK, LOCK_KEY, (owner,), random.randint(1, 3)
        if kind == GET:
            return GET, random.choice((*VALUES, COUNTER)), (), None
        return kind, key, (value,) * (kind == PUT), None

    def begin(self, kind, key, arguments):
        self._written = arguments[0] if kind == PUT else None
        arguments = tuple(modelled(key, argument) for argument in arguments)
        call = Operation(self._number, kind, key.decode(), arguments, None, self._now(), None)
        self._history.under_way.append(call)
        return call

    def end(self, call, ttl_s, outcome, result=None):
        """outcome: "done", "NotCommitted" or "Unknown"."""
        history, now = self._history, self._now()
        history.under_way.remove(call)
        if outcome == "Unknown" and call.kind != GET:
            self._in_doubt.append(history.add(call))
            self._may_expire(call, ttl_s)
        if outcome != "done":
            return
        if call.kind == GET:
            self._seen[call.key.encode()] = result
            result = modelled(call.key.encode(), result)
        else:
            self.done += 1
            if call.kind == PUT:
                self._seen[call.key.encode()] = self._written
            while self._in_doubt:  # what clients promise
                history.void(self._in_doubt.pop(), now)
        if call.kind == LOCK:
            result = result[0]
        if call.kind in (LOCK, UNLOCK):
            while self._lock_expiries:
                history.void(self._lock_expiries.pop(), now)
        history.add(replace(call, result=result, returned=now))
        if call.kind != LOCK or result:
            self._may_expire(call, ttl_s)

    def _may_expire(self, call, ttl_s):
        if ttl_s is None:
            return
        earliest = call.called + ttl_s / (1 + MOST_SKEW) - 0.002
        place = self._history.may_expire(call.key, call.arguments[0], earliest)
        if call.kind == LOCK:
            self._lock_expiries.append(place)


class Recording:
    """A context manager around one call; it gives a function that takes the result.

    It swallows the cluster's errors unless `swallows` is cleared. Each boot has its own classes of
    errors, so they are known by name.
    """

    swallows = True

    def __init__(self, caller, kind, key, arguments, ttl_s):
        self._caller = caller
        self._call = caller.begin(kind, key, arguments)
        self._ttl_s = ttl_s

    def __enter__(self):
        return lambda result: self._caller.end(self._call, self._ttl_s, "done", result)

    def __exit__(self, kind, error, traceback):
        if kind is None:
            return False
        names = [base.__name__ for base in kind.__mro__]
        outcome = "NotCommitted" if "NotCommitted" in names else "Unknown"
        self._caller.end(self._call, self._ttl_s, outcome)
        return self.swallows and "ClusterError" in names


def record_writes(client, caller):
    """Let the history see what an administrator writes by this blocking client."""
    put, cas, delete = client.put, client.cas, client.delete

    def write(key, value, ttl_s, call):
        if key not in KEYS:
            return call()
        if key == LOCK_KEY and value:
            ttl_s = 0  # a holder that the import keeps
        recording = caller.recording(PUT, key, (value,), ttl_s)
        recording.swallows = False
        with recording as record:
            result = call()
            if result is False:
                caller.end(recording._call, None, "NotCommitted")
            else:
                record(None)
        return result

    client.put = lambda key, value, ttl_s=None: write(
        key, value, ttl_s, lambda: put(key, value, ttl_s)
    )
    client.cas = lambda key, old, new: write(key, new, None, lambda: cas(key, old, new))
    client.delete = lambda key: write(key, None, None, lambda: delete(key) or None)


def modelled(key, value):
    """A value as the checker has it: text, without padding, and a lock without its time."""
    if not isinstance(value, bytes):
        return value
    words = value.decode().split()
    return " ".join(words[:2] if key == LOCK_KEY else words)
