"""The key-value store, for a program on a board; a node doesn't need it.

    client = Client(node, 5000)
    await client.put(b"lamp", b"on")
    await client.cas(b"lamp", b"on", b"off")

The board's own node asks, as the member of the cluster that it is: it hands a command to whoever
leads (`Raft.submit`), and the result is there when it has applied the command itself.

Keys are bytes of at most 64, values of at most 1,024 bytes; what is longer raises ValueError.
"""

import asyncio

from raft import requests
from raft.interpreter import IS_CLIENT, MAY_DECLARE, SMALL_HEAP, sleep_ms, ticks_diff, ticks_ms
from raft.refusals import Refused
from raft.requests import NotCommitted, Unknown
from raft.state.blobs import SHORT_COMMAND
from raft.state.machines import EXPIRING
from raft.state.records import BROKEN
from raft.state.sessions import (
    DONE,
    HEADER_BYTES,
    NO_EFFECT,
    STAMP_BYTES,
    command,
    entry,
    had_no_effect,
    head_of,
)
from raft.wakeup import sleep_in
from raft.wire import messages

LISTEN_MS = 5  # between two polls for a leader, a turn, a session or the reply to a query
RESEND_MS = 50  # to a leader, while there is none; twice as long each time
MAX_RESEND_MS = 400
MAX_PAYLOAD = messages.MAX_DATA - STAMP_BYTES - HEADER_BYTES
NO_LEADER = "no leader has answered in time: is a majority connected?"
FULL = "the store is full: delete some keys"


class Client:
    """Asks the cluster of `node`.

    Each call takes at most `timeout_ms`, and raises NotCommitted or Unknown if the cluster can't
    answer, OSError if there is no socket to be had. A command takes effect once, however many
    copies of it are sent; after Unknown one may go on: once the next command is done, a late
    copy does nothing. Commands of several tasks wait for each other, and that counts as their
    time. A call of several requests gives each the same `began`, which it has from `opened`.

    With `wait`, a call outlasts any outage. It then raises NotCommitted only if it is refused, and
    Unknown only if the cluster has dropped the session during an outage that the call has met.

    session: the one for its commands, 0: not opened yet. number: of its last command. used: when it
    last was, in ticks. in_doubt: whether that command may have an effect yet.
    """

    def __init__(self, node, timeout_ms):
        self.timeout_ms = timeout_ms
        self.node = node
        self._line = []  # of the tasks that have a command, the first of which is sent
        self.session = self.number = 0
        self.used = ticks_ms()
        self.in_doubt = False

    async def get(self, key):
        """The value (bytes) of `key` at some time during the call, or None."""
        return requests.get_answer(await self.query(requests.get_query(key)))

    async def put(self, key, value, ttl_s=None, wait=False):
        """Store `value` under `key`. ttl_s: delete it after so many seconds of cluster time."""
        if MAY_DECLARE:
            value = self._admitted(key, value)
        await self.command(requests.put(key, value, ttl_s), wait)

    async def delete(self, key, wait=False):
        """Remove `key`; whether it was there."""
        return await self.command(requests.delete(key), wait) == b"\1"

    async def cas(self, key, expected, new, wait=False):
        """Store `new` if the value of `key` is `expected` (None: there is none); whether it was."""
        if MAY_DECLARE:
            new = self._admitted(key, new)
        return await self.command(requests.cas(key, expected, new), wait) == b"\1"

    async def add(self, key, delta=1, wait=False):
        """Add `delta` to the number at `key`, 0 if there is none; the sum.

        The value is decimal text. Raises ValueError if it is none, or the sum beyond 64 bits.
        """
        return requests.add_result(await self.command(requests.add(key, delta), wait))

    async def lock(self, key, owner, ttl_s):
        """Take the lock `key` for at least `ttl_s` seconds, or keep it for longer.

        (fencing number, ttl_s), or (0, seconds until it is free) if another owner has it.
        owner: at most 32 bytes, no one else's, not even one's own before a restart. Raises
        ValueError if the value is no lock (counters.py).
        """
        return requests.lease_result(await self.command(requests.lease(key, owner, ttl_s)))

    async def unlock(self, key, owner):
        """Give the lock `key` back; whether it was the owner's."""
        return await self.command(requests.unlock(key, owner)) == b"\1"

    def watch(self, prefix=b"", after=None):
        """The changes of keys that begin with `prefix`, in order, as this board hears of them:

            async for index, key, value in client.watch(b"lamp"):

        value: None if the key was removed. after: the index up to which they are known already;
        None: from now on. Raises Gone when changes were missed: its `index` is where to go on
        from, once the keys were read anew.
        """
        from raft.app.data.watch import Watch  # here: few programs want it

        if IS_CLIENT:
            return Watch(self.node, prefix, after)
        return Watch(self.node, prefix, self.node.applied if after is None else after)

    def _admitted(self, key, value):
        """The value as a declared setting takes it. Raises ValueError."""
        declared = getattr(self.node, "declared", None)  # a node without an app has none
        return declared.admitted(bytes(key), value) if declared else value

    # What any state machine is asked (machines.py)

    async def query(self, payload, wait=False, began=None):
        """The answer (bytes) to a query."""
        if IS_CLIENT:
            return await self.node.ask_leader(payload, self.timeout_ms, False, wait, began)
        began = await self.opened(began)
        node = self.node
        answers = []
        is_asked = False
        while wait or ticks_diff(ticks_ms(), began) < self.timeout_ms:
            if not SMALL_HEAP and requests.has_ended(node):
                raise NotCommitted(requests.STOPPED)
            if not is_asked and node.core.leader:
                is_asked = True
                node.do(node.service.read_for_node, answers, payload)
            await sleep_ms(LISTEN_MS)
            wait = wait and not node.is_stopped()
            if answers:
                status, answer = answers.pop()
                if status == messages.OK:
                    return answer
                if status == messages.BAD:
                    raise NotCommitted("there is no answer to %r" % payload[:20])
                is_asked = False
        raise requests.outage(NO_LEADER)

    async def command(self, payload, wait=False, began=None):
        """The result (bytes) of a command. Raises ValueError if it is malformed, or too long."""
        if IS_CLIENT:
            return await self.node.ask_leader(payload, self.timeout_ms, True, wait, began)
        is_valid = self.node.sessions.machine.is_valid
        if payload[: len(EXPIRING)] == EXPIRING:
            await self.opened()
            self.node.do(is_valid, payload)  # may load code: as the node's step, not the app's
        if len(payload) > MAX_PAYLOAD or not is_valid(payload):
            raise ValueError("malformed, or too long: %r" % payload[:20])
        began = await self.opened(began)
        line, task = self._line, asyncio.current_task()
        line.append(task)
        try:
            while line[0] is not task:
                # The calls share one session, so that a late copy can't overtake a later write.
                if not wait and ticks_diff(ticks_ms(), began) >= self.timeout_ms:
                    raise requests.outage(NO_LEADER)
                await sleep_ms(LISTEN_MS)
            return await self._send(payload, wait, ticks_ms() if wait else began)
        finally:
            line.remove(task)

    async def opened(self, began=None):
        """Wait until the node is open: beside `node.serve()` an app may ask before that.

        Returns the ticks from which the call's time counts: `began`, or else the present ones.
        """
        if not SMALL_HEAP:
            called = ticks_ms()
        await sleep_ms(0)  # a cluster of one commits at once: a loop of writes must still yield
        while not self.node.core or self.node.is_offline:
            if self.node.is_stopped():
                raise NotCommitted("the node has failed to start")
            if not SMALL_HEAP and not getattr(self.node, "supervisor", True):
                if ticks_diff(ticks_ms(), called) >= self.timeout_ms:
                    raise RuntimeError("node.serve() isn't running: await it, or make a task of it")
            await sleep_ms(RESEND_MS)
        if not SMALL_HEAP and began is None:
            requests.require_running(self.node)
        return began or ticks_ms()

    async def _send(self, payload, wait: bool, began):
        node = self.node
        sessions = node.sessions
        first_began = began
        passed_ms = due_ms = ticks_diff(ticks_ms(), began)
        data = None  # of its log entry; not sent yet
        refusal, goal = "", messages.MAX_NUMBER
        while passed_ms < self.timeout_ms:
            if not SMALL_HEAP and requests.has_ended(node):
                refusal = requests.STOPPED
                break
            is_whole = node.compaction.restored  # the node's copy, by which all is judged
            # Not beside a long log that is being applied: to open a session takes 4 KB of heap for
            # a moment, and so may that.
            is_ready = is_whole and node.applied >= node.core.commit and node.core.leader
            if is_ready and not node.core.leading:
                # A node that doesn't catch up would never see the result. It would take locks
                # without knowing, and open one session after the other.
                goal = min(goal, node.core.goal())
                is_ready = node.applied >= goal and not node.stuck
            if is_ready and passed_ms >= due_ms:
                goal = messages.MAX_NUMBER
                try:
                    if not data:
                        self._check(payload)
                    if sessions.machine.room_for(payload):
                        data = data or await self._begin(payload, began)
                    elif data:
                        # The leader drops it without a reply. Under the same number, either the
                        # command or this is applied, so the result tells what has happened.
                        data = bytes(data[: STAMP_BYTES + HEADER_BYTES]) + NO_EFFECT
                    else:
                        raise NotCommitted(FULL)
                    node.do(node.core.submit, data)
                except Refused as e:
                    refusal = str(e)
                except NotCommitted as e:
                    if not (wait and e.is_outage):
                        raise
                due_ms = passed_ms + min(passed_ms + RESEND_MS, MAX_RESEND_MS)
            if is_whole and data:
                result = sessions.known_result(head_of(data))
                is_ended = not (result or sessions.is_alive(self.session))
                if is_ended:
                    from raft.node.server.crowd import outcome

                    result = outcome(node, head_of(data), 0)
                if result and result[0] == DONE:
                    self.in_doubt = False
                    self.used = first_began
                    if result[1:] == BROKEN and data[STAMP_BYTES + HEADER_BYTES :] == NO_EFFECT:
                        raise NotCommitted(FULL)
                    return result[1:]
                if is_ended:
                    if not had_no_effect(result, abs(ticks_diff(ticks_ms(), first_began))):
                        break
                    data = None
            # A new leader's first entry ends this sleep, so an outage needs few polls.
            poll_ms = due_ms if node.core.leader else passed_ms + RESEND_MS
            pause_ms = max(LISTEN_MS, min(poll_ms, self.timeout_ms) - passed_ms)
            await sleep_in(node.service.sleepers, pause_ms)
            passed_ms = ticks_diff(ticks_ms(), began)
            wait = wait and not node.is_stopped()
            if wait and passed_ms >= self.timeout_ms and (data or not refusal):
                began, passed_ms, due_ms = ticks_ms(), 0, 0  # in rounds, because the ticks wrap
        if data:
            raise Unknown("the write may have happened, or still may: read the key")
        raise NotCommitted(refusal) if refusal else requests.outage(NO_LEADER)

    def _check(self, payload) -> None:
        """The leader would drop the command without a reply. Raises NotCommitted or Busy."""
        try:
            self.node.service.check(payload)
        except Refused as e:
            raise NotCommitted(str(e)) if type(e) is Refused else e

    async def _begin(self, payload, began):
        """The next command of a session that lives, as its log entry has it."""
        sessions = self.node.sessions
        while not sessions.is_alive(self.session, abs(ticks_diff(began, self.used))):
            from raft.app.data.session import renew

            await renew(self, began)
        self.number += 1  # never used again: a copy may still be on its way
        self.in_doubt = True
        head = entry(0, command(self.session, self.number, b""))
        if SMALL_HEAP and self.node.store.blobs and len(head) + len(payload) > SHORT_COMMAND:
            # A leader stamps a view in place. Its own step then needs no large piece of heap.
            return memoryview(bytearray(head) + payload)
        return head + payload
