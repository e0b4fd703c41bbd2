"""A node that tells a viewer what it does, and lets it change time and links while it runs.

The environment of its process says where that viewer is:

    RAFT_DESK_VIEW   "31000 SECRET 1790000000000 20": its UDP port on this machine; with what each
                     datagram begins; when its time began (ms since 1970); how many times as slow
                     as the real clock this node's own is

It sends lists of records in JSON (trace_records.py), and gets orders: a JSON object with any of

    slow    as above
    delay   ms of this node's clock that what it sends to others is under way, about
    loss    how much of that is lost, in percent
    cut     ids of whom it doesn't reach
    all     whether it tells what is in each entry that it gets
    whole   it tells all that it has once more
    do      "timeout": its election timeout has run out
"""

import asyncio
import json
import os
import socket
import time

from host_tools.local.runtime.clock import Clock, ticks_add

_VIEW = "RAFT_DESK_VIEW"
_HOST = "127.0.0.1"
LOOK_MS = 20  # of the real clock, between two reports; and the longest that a change of pace takes
FULL_SPEED_MS = 90  # the same of a node that isn't slow
MOST_ORDER = 2048  # bytes
MOST_RECORDS = 200  # in one datagram

_real = []  # ticks_ms, ticks_diff and sleep_ms as they were


class Pace(Clock):
    """A clock that may be made slower or faster at any time, for those too who sleep by it."""

    def __init__(self, slow, ticks_ms, ticks_diff, sleep_ms):
        Clock.__init__(self, 1000 // slow, ticks_ms, ticks_diff, sleep_ms)
        self.slow = slow

    def change(self, slow):
        self.ticks_ms()
        self.slow = slow
        self._permille = 1000 // slow

    async def sleep_ms(self, ms):
        if ms <= 0:
            await self._sleep_ms(0)
            return
        end = ticks_add(self.ticks_ms(), ms)
        while True:
            left = self._diff(end, self.ticks_ms())
            if left <= 0:
                return
            await self._sleep_ms(min(left * self.slow, LOOK_MS))


def apply():
    """To be called before anything of the node is imported but `raft.interpreter`."""
    if not os.getenv(_VIEW):
        return
    from raft import interpreter

    _real[:] = interpreter.ticks_ms, interpreter.ticks_diff, interpreter.sleep_ms
    pace = Pace(int(os.getenv(_VIEW).split()[3]), *_real)
    interpreter.ticks_ms = pace.ticks_ms
    interpreter.sleep_ms = pace.sleep_ms
    _real.append(pace)


def kind(node):
    """The class of nodes to be used in the place of the class `node`."""
    return _viewed(node) if _real else node


def _viewed(base):
    from host_tools.virtual import trace_records  # which imports what a node consists of

    class ViewedNode(base):  # type: ignore[misc, valid-type]
        """Tells what it does."""

        def open(self, *args):
            base.open(self, *args)
            self._tap = _Tap(self, trace_records)

        async def serve(self):
            telling = asyncio.create_task(self._tap.run())
            try:
                await base.serve(self)
            finally:
                telling.cancel()

        def _drive(self):
            base._drive(self)
            self._tap.look()

    return ViewedNode


class _Tap:
    """Between a node and its viewer."""

    def __init__(self, node, records):
        port, secret, begun, _ = os.getenv(_VIEW).split()
        self._node = node
        self._secret = secret.encode()
        self._begun = int(begun)
        self._ticks_ms, self._diff, self._sleep_ms, self._pace = _real
        self._delay = 0
        self._loss = 0
        self._cut = ()
        self._records = []
        self._under_way = []  # tasks: a loop keeps none of its own
        self._latest = {}  # (to, kind) -> [when one was told, how many have not been since]
        self._teller = records.Teller(node, self._records.append, self._now)
        self._endpoint = node.endpoint
        self._to_peer = self._endpoint.send
        self._endpoint.send = self._send
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.connect(socket.getaddrinfo(_HOST, int(port))[0][-1])

    def look(self):
        """The node has done something."""
        self._teller.look()

    async def run(self):
        while True:
            self._obey()
            self._teller.look_closely()
            self._report()
            self._under_way = [task for task in self._under_way if not task.done()]
            await self._sleep_ms(self._pause_ms())

    def _pause_ms(self):
        # Nobody sees single things there, and to tell all would slow the node down.
        return FULL_SPEED_MS if self._pace.slow == 1 else LOOK_MS

    def _now(self):
        return time.time_ns() // 1000000 - self._begun

    # What it sends to others

    def _send(self, data, address):
        node = self._node
        to = data[3]
        is_lost = to in self._cut or (self._loss and node.draw(1, 100) <= self._loss)
        ms = self._delay
        if ms:
            ms = node.draw(ms * 3 // 4, ms * 5 // 4)  # no two are equally fast
        self._tell_letter(data, -1 if is_lost else ms * self._pace.slow)
        if is_lost:
            return
        if ms:
            later = self._send_later(bytes(data), address, ms)
            self._under_way.append(asyncio.create_task(later))
        else:
            self._to_peer(data, address)

    async def _send_later(self, data, address, ms):
        await self._pace.sleep_ms(ms)
        self._to_peer(data, address)

    def _tell_letter(self, data, ms):
        now, pause_ms = self._ticks_ms(), self._pause_ms()
        latest = self._latest.setdefault((data[3], data[1]), [now - pause_ms, 0])
        if 0 <= self._diff(now, latest[0]) < pause_ms:
            latest[1] += 1
            return
        self._records.append(self._teller.letter(data, ms, latest[1]))
        latest[0], latest[1] = now, 0

    # The viewer

    def _report(self):
        while self._records:
            told = json.dumps(self._records[:MOST_RECORDS], separators=(",", ":"))
            del self._records[:MOST_RECORDS]
            try:
                self._socket.send(self._secret + told.encode())
            except OSError:
                pass  # it is gone, or has no room: what it missed comes again with the next `whole`

    def _obey(self):
        while True:
            try:
                order = json.loads(self._socket.recv(MOST_ORDER))
            except OSError:
                return
            self._delay = order.get("delay", self._delay)
            self._loss = order.get("loss", self._loss)
            self._cut = order.get("cut", self._cut)
            if "slow" in order:
                self._pace.change(order["slow"])
                self._teller.forget_timer()
            if "all" in order:
                self._teller.tells_all = order["all"]
            if "whole" in order:
                self._teller.forget()
            if order.get("do") == "timeout":
                self._node.do(self._time_out)

    def _time_out(self):
        core = self._node.core
        if not core.leading:
            core.election_elapsed = core.timeout_ms()
            self._node._reporter.before_tick()
            core.tick()
