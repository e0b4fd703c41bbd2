"""A stand-in for the node, with a real store and virtual time, but without consensus."""

import asyncio
import sys
from collections import defaultdict
from types import SimpleNamespace

import pytest

from raft import interpreter, requests
from raft.app.locks import hold_format
from raft.state.kv import KeyValue
from raft.state.padded import fields_in, padded

FULL, OUTAGE = requests.NotCommitted("the store is full"), requests.outage("no leader")
MAX_TURNS = 2000  # of the event loop, in which no time passes


class Loop(asyncio.BaseEventLoop):
    """Jumps to its next timer, where another loop would wait."""

    now_s = _turns = 0

    def __init__(self):
        super().__init__()
        self._selector = self

    def time(self):
        return self.now_s

    def select(self, timeout):
        self.now_s += timeout
        self._turns = 0 if timeout else self._turns + 1
        assert self._turns < MAX_TURNS, "a task never sleeps"

    def _process_events(self, events):
        pass


class Events(list):
    def __call__(self, event, **fields):
        self.append(event)

    def uptime(self):
        return interpreter.ticks_ms()


class Output:
    max_on_ms = proof_ms = rest_ms = 0
    is_active = needs_rest = False
    taking = True

    def __init__(self, job, *owners):
        self.job, self.number, self.owners = job, len(job.outputs), list(owners)
        job.outputs += (self,)

    def switch_on(self):
        self.is_active = True

    def rest(self):
        self.is_active = False

    suspend = rest

    def is_resting(self):
        return self.needs_rest


class Node:
    """Board 1. `node[key]` is a value of its store, and `sent` has the key of each command.

    faults: by key, what the next commands meet: an error, a delay in seconds, or a rival's value.
    """

    id, capacities = 1, SimpleNamespace(epoch=b"\7")
    known_jobs = runner = cache = None
    proofs = ()
    has_stopped = False
    age_ms = 0

    def __init__(self, monkeypatch):
        self.loop, self.events, self.own_kv = Loop(), Events(), KeyValue(8000)
        self.takings, self.sent, self.tasks, self.about = [], [], [], {}
        self.faults = defaultdict(list)
        self.compaction = SimpleNamespace(restored=True)
        self.sessions, self._patch = self, monkeypatch.setattr
        clock = SimpleNamespace(monotonic_ns=lambda: round(self.loop.now_s * 1e9))
        self._patch(interpreter, "time", clock)
        self._patch(requests, "has_ended", Node.is_stopped)

    # For tests

    def __getitem__(self, key):
        return requests.get_answer(self.own_kv.query(requests.get_query(key)[1:]))

    def __setitem__(self, key, value):
        self.own_kv.mirror(key, value)

    def run(self, seconds):
        self.loop.run_until_complete(asyncio.sleep(seconds))

    def start(self, coroutine):
        self.tasks.append(self.loop.create_task(coroutine))
        return self.tasks[-1]

    def finish(self, coroutine, within_s=100):
        return self.loop.run_until_complete(asyncio.wait_for(coroutine, within_s))

    def seconds_for(self, coroutine, within_s=100):
        began = self.loop.now_s
        self.finish(coroutine, within_s)
        return pytest.approx(self.loop.now_s - began, abs=0.11)

    def put_later(self, key, values):
        for seconds, value in values.items():
            self.loop.call_later(seconds - 0.01, self.__setitem__, key, value)

    def holds(self):
        """The stored holds of the job "a" that aren't 0, in the terms of `holds_of`."""
        holds = fields_in(self[b"_hold/a"], hold_format.NO_HOLDS)
        names = "OWNER_S", "APP_S", "REST_S", "COUNTING_H", "STOP"
        return holds and {name: n for name in names if (n := holds[getattr(hold_format, name)])}

    def become_client(self):
        for name, module in list(sys.modules.items()):
            if name.startswith(("raft.app.locks.", "raft.app.schedules.")) and "IS_CLIENT" in vars(
                module
            ):
                self._patch(module, "IS_CLIENT", True)
        self.local = self.sessions = self.compaction = self.capacities = None

    # For the firmware

    @property
    def time(self):
        return int(self.loop.now_s)

    def beside(self, name, function, *arguments):
        self.start(function(*arguments))

    def failed(self, name, error):
        self.events("failure")

    def is_stopped(self):
        return self.has_stopped

    def stale_ms(self):
        return self.age_ms

    def local(self, query):
        return self.own_kv.query(query[1:])

    def client(self):
        return self

    lock_session = client

    async def opened(self):
        return 0

    async def ask_epoch(self):
        return b"\10"

    async def get(self, key):
        return self[key]

    async def read_when_current(self, key, accepts):
        if self.cache and not self.cache.is_current and not accepts(None):
            raise OUTAGE
        return self[key]

    async def query(self, query, *_):
        return self.local(query)

    async def command(self, command, *_):
        assert self.local or type(command) is bytes, "a client sends only bytes"
        key = bytes(command[3 : 3 + command[2]])
        self.sent.append(key)
        fault = self.faults[key].pop(0) if self.faults[key] else 0
        if isinstance(fault, Exception):
            raise fault.with_traceback(None)
        if isinstance(fault, bytes):
            self[key], fault = fault, 0
        await asyncio.sleep(fault)
        return self.own_kv.apply(bytes(command[1:]), self.time)


def holds_of(**fields):
    holds = list(hold_format.NO_HOLDS)
    for name, value in fields.items():
        holds[getattr(hold_format, name)] = value
    return holds


def hold_value(**fields):
    return padded(holds_of(**fields), hold_format.SIZE)


def having(thing, **fields):
    for name, value in fields.items():
        assert hasattr(thing, name), name
        setattr(thing, name, value)
    return thing


def assert_has(thing, **expected):
    assert {name: getattr(thing, name) for name in expected} == expected


@pytest.fixture
def node(monkeypatch):
    node = Node(monkeypatch)
    yield node
    for _ in range(3):  # A task that ends may start another, which gives its lock back.
        node.run(0)
        for task in asyncio.all_tasks(node.loop):
            task.cancel()
    node.loop.close()
    assert not [task for task in node.tasks if not task.cancelled() and task.exception()]
