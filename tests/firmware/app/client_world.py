"""What is around a program's client (data/client.py): a cluster, a network, a clock; portable.

All of them are played: no test waits.
"""

# mypy: allow-untyped-defs

import asyncio

from raft import requests
from raft.app.data import client as board_client
from raft.app.data import opening, session
from raft.app.data.client import Client, Unknown
from raft.state import kv, sessions
from raft.state.machines import Machines
from raft.wire import messages
from tests.support.portable import sealing

NAME = "test"
NODES = (1, 2, 3)
TIMEOUT_MS = 2000
TRAVEL_MS = 3  # of a datagram
LIFE_S = sessions.SESSION_S

_replaced = []  # (module, name, its earlier value or None)


def restore_modules():
    """Undo what the worlds have replaced in the client's modules."""
    while _replaced:
        module, name, value = _replaced.pop()
        if value is None:
            delattr(module, name)
        else:
            setattr(module, name, value)


class Endpoint:
    """In the place of udp.Endpoint: by it the leader is asked about a command."""

    def __init__(self, world):
        self.world = world
        self.inbox = []  # (due, frame)
        self.is_open = True
        world.endpoints.append(self)

    def send(self, data, address):
        self.world.hear(self, address, bytes(data))

    def receive(self):
        for i, (due, frame) in enumerate(self.inbox):
            if due <= self.world.now:
                del self.inbox[i]
                return frame
        return None

    def close(self):
        self.is_open = False


def right(kind):
    """Nodes answer as they should."""


def opens(data):
    """Whether that entry opens a session."""
    return data[4:8] == bytes(4)


class Log(list):
    last = property(lambda self: len(self) - 1)


class World:
    """A leader's log, what the client's own node 3 has heard of it, and a clock.

    leads: who does; leader: who does, as node 3 believes; 0: nobody. fate(data): after how many
    ms each copy of a submitted command is proposed; none: it is lost. answer(kind): what nodes
    answer to a client instead of doing it (status, leader, result); None: what is right.
    """

    is_offline = leading = stuck = False
    endpoint = None  # of a node without a second link

    def __init__(self, fate=None):
        self.fate = fate or (lambda data: [TRAVEL_MS])
        self.answer = [right]
        self.leads = self.leader = 1
        self.now = 0
        self.wrapped = 0  # ms that the client's ticks lack
        self.submitted = []  # (when, data)
        self.openings = []  # the same of the commands that open a session
        self.opened = 0  # sessions
        self.asked = []  # (when, node): by datagrams of clients
        self.log = Log([b""])  # the data of all entries, from index 0 on
        self.lag_ms = TRAVEL_MS  # until node 3 hears of an entry
        self.applied = self.commit = 0
        self.id = 3
        self.done = []  # commands, as often as they had an effect
        self.later = []  # (due, function, argument)
        self.endpoints = []
        self.store = Machines(kv.KeyValue(1 << 16))
        self.sessions = sessions.Sessions(self)
        self.gates = {node: sealing.gate(node, NAME) for node in NODES}
        for name, played in (
            ("Endpoint", lambda address, buf: Endpoint(self)),
            ("ticks_ms", lambda: self.now - self.wrapped),
            ("sleep_ms", self.sleep_ms),
            ("sleep_in", lambda sleepers, ms: self.sleep_ms(ms, self.applied)),
        ):
            for module in board_client, opening, session:
                _replaced.append((module, name, getattr(module, name, None)))
                setattr(module, name, played)

    # For the client it is a node, with its parts

    timeout_ms = TIMEOUT_MS
    is_secret = False
    restored = True
    sleepers = ()
    session_s = LIFE_S
    keys = [sealing.key(NAME)]
    clients = {node: node for node in NODES}  # in the place of their addresses

    @property
    def core(self):
        return self

    seal = service = capacities = compaction = core

    @property
    def codec(self):
        return sealing.codec(3, NAME)

    def do(self, call, *args):
        call(*args)

    def goal(self):
        return self.commit

    def check(self, payload):
        """No lock is held here."""

    def submit(self, data):
        if not self.leader:
            return
        (self.openings if opens(data) else self.submitted).append((self.now, data))
        for ms in self.fate(data):
            self.after(ms, self.propose, data)

    def read_for_node(self, answers, query):
        if self.leader != self.leads:
            answers.append((messages.NOT_LEADER, b""))
        else:
            self.after(2 * TRAVEL_MS, self.reply, (answers, query, len(self.log) - 1))

    def reply(self, question):
        answers, query, index = question
        if self.applied < index:
            return self.after(1, self.reply, question)
        answer = self.store.query(query)
        answers.append((messages.BAD, b"") if answer is None else (messages.OK, answer))

    # Behind the sessions it is the state machine

    @property
    def machine(self):
        return self

    def apply(self, payload, now):
        self.done.append(bytes(payload))
        return self.store.apply(payload, now)

    def is_valid(self, payload):
        return self.store.is_valid(payload)

    def room_for(self, payload):
        return self.store.room_for(payload)

    # The cluster

    def elect(self, leads):
        self.leads = leads

    def hear_of_leader(self, leader):
        self.leader = leader

    def propose(self, data):
        """Whoever leads takes it into the log, whatever is there already."""
        if self.leads:
            self.opened += opens(data)
            self.log.append(sessions.restamped(data, self.now // 1000))
            self.after(self.lag_ms, self.hear_of, len(self.log) - 1)

    def hear_of(self, index):
        while self.applied < index:
            self.applied += 1
            self.sessions.apply(self.applied, self.log[self.applied])

    def open(self, life_s=LIFE_S):
        """A session is opened; its number."""
        self.propose(sessions.entry(0, sessions.OPEN, life_s))
        return len(self.log) - 1

    def hear(self, endpoint, node, frame):
        """A client's datagram has come to that node."""
        gate = self.gates[node]
        kind, number, _, guest = gate.hear(frame)
        self.asked.append((self.now, node))
        answer = self.answer[0](kind)
        if kind == 0:
            answer = messages.STALE, 0, gate.challenge
        elif answer is None and node != self.leads:
            answer = messages.NOT_LEADER, self.leads, b""
        if answer:
            status, leader, result = answer
            reply = bytes(gate.frame(gate.reply(guest, number, status, leader, result)))
            endpoint.inbox.append((self.now + 2 * TRAVEL_MS, reply))

    # Time

    def after(self, ms, function, argument):
        self.later.append((self.now + ms, function, argument))

    async def sleep_ms(self, ms, while_applied=None):
        end = self.now + ms
        while self.now < end and while_applied in (None, self.applied):
            self.now += 1
            due = [one for one in self.later if one[0] <= self.now]
            self.later = [one for one in self.later if one[0] > self.now]
            for _, function, argument in due:
                function(argument)
        await asyncio.sleep(0)

    # The program

    def run(self, *calls):
        """Make these calls (functions of a client) one after the other; the last one's result."""

        async def run():
            client = Client(self, TIMEOUT_MS)
            for call in calls:
                result = await call(client)
            return result

        try:
            return asyncio.run(run())
        finally:
            assert not any(endpoint.is_open for endpoint in self.endpoints)

    def failure(self, *calls):
        """What the last of these calls raises."""
        try:
            self.run(*calls)
        except requests.ClusterError as e:
            return e
        raise AssertionError("it was done")

    def at(self):
        """When commands were submitted, since the first of them was."""
        return [when - self.submitted[0][0] for when, _ in self.submitted]

    def value(self, key=b"k"):
        return requests.get_answer(self.store.query(requests.get_query(key)))


def put(client):
    return client.put(b"k", b"v")


def get(client):
    return client.get(b"k")


def add(client):
    return client.add(b"n")


def begun(fate=None):
    """A world and a client with a session, whose commands have that fate."""
    world = World()

    async def begin(client):
        await client.put(b"begun", b"")
        world.submitted.clear()
        world.done.clear()
        world.fate = fate or world.fate

    return world, begin


def losing(*numbers):
    """The fate of submitted copies of which those with these numbers (from 0 on) are lost."""
    count = []

    def fate(data):
        count.append(data)
        return [] if len(count) - 1 in numbers else [TRAVEL_MS]

    return fate


async def unknown(call):
    """The outcome of that call stays open."""
    try:
        await call
    except Unknown:
        return
    raise AssertionError("it is known")
