"""A lock that one task of all nodes holds at a time.

    async with node.lock("pump", ttl_s=10) as number:
        ...

Each holder has a greater number than all before: whoever is told to act under the lock refuses a
number that is less than one it has seen, for that comes from a board that stood still and hasn't
noticed yet that its time is over.

It lies at the key NAME of the store (counters.py). A holder keeps it by asking again and again,
and otherwise loses it after `ttl_s` of the cluster's time: so a dead board's lock becomes free.
"""

import asyncio

from raft import requests
from raft.interpreter import IS_CLIENT, draw, sleep_ms, ticks_diff, ticks_ms, uncancel
from raft.requests import ClusterError

LOOK_MS = 100  # between two looks whether another's lock is free, or one's own lost
READ_MS = 500  # the same on a client board, which has to ask the leader
RETRY_MS = 200  # after the cluster could not be asked
ASKS = 4  # times in `ttl_s` that it is asked for again
MIN_TTL_S = 2  # the cluster's time is in whole seconds
MAX_TTL_S = 3600
CLOCK_SHARE = 10  # a holder leaves a tenth of its time to clocks that are off by 5 % each way
CANCEL_MS = 500  # until a task that hasn't left its lost lock is cancelled again
CANCELS = 4  # after so many the node fails, because only a reset ends such a task

held: list = []  # each Lock from its `async with` on, until it is given back


class LockLost(ClusterError):
    """The lock may be another's by now, and what was done under it was broken off."""


async def hold(node, key: bytes, ttl_s: int, function) -> None:
    """Run `function(fencing number)` under the lock, and again whenever the lock was lost."""
    while True:
        try:
            async with (node.make_lock or Lock)(node, key, ttl_s) as number:
                return await function(number)
        except LockLost as e:
            node.events("lock_lost", name=key.decode(), error=e)


def _release(node):
    from raft.release import release

    return release(node, held)


class Lock:
    """To be had by `async with`, once; waits for as long as another one holds it.

    ttl_s: how long it stays taken when its holder dies (2 to 3,600). When it can't be kept, the
    task that holds it is cancelled, and LockLost comes out of the `async with`: before it can be
    another's, unless the task stands still, or a board's clock is off by more than 5 %. Raises
    ValueError.

    holder: the task that is inside it, or waits for it. loss: None, or why it was lost.
    """

    def __init__(self, node, key, ttl_s):
        if not MIN_TTL_S <= ttl_s <= MAX_TTL_S:
            raise ValueError("a lock's ttl_s is %d to %d: %r" % (MIN_TTL_S, MAX_TTL_S, ttl_s))
        self.number = 0
        self.node = node
        self.key = key
        self._ttl_s = ttl_s
        # What another task, or this board before a restart, has taken isn't this one's.
        self.owner = b"%d-%d" % (node.id, draw(1, (1 << 30) - 1))
        self._asked = ticks_ms()  # when it was had last, in ticks
        self.problem = "the board stood still, or no leader answered"  # why a renewal has failed
        self.loss = self.holder = None
        self._helpers = []  # the tasks that renew it, watch its time, and give it back

    async def __aenter__(self):
        self.holder = asyncio.current_task()
        held.append(self)
        try:
            await self._take()
            for helper in self._watch, self._keep:
                self._helpers.append(asyncio.create_task(helper()))
        except BaseException:  # if it was taken, it is free when its time is over
            self.disarm()
            self.holder = None
            held.remove(self)
            raise
        return self.number

    async def __aexit__(self, kind, error, traceback):
        self.disarm()
        task, self.holder = self.holder, None
        if not (kind or self.loss):
            return await self._give_back()
        # In the background, so that no `finally` waits for the network
        self._helpers.append(asyncio.create_task(self._give_back()))
        if self.loss and kind in (None, asyncio.CancelledError):
            for outer in held:
                if outer.loss and outer.holder is task:  # its cancellation must reach it
                    raise asyncio.CancelledError
            uncancel(task)
            raise LockLost("lock %d of %s: %s" % (self.number, self.key.decode(), self.loss))

    def disarm(self) -> None:
        """Stop all of its helpers."""
        while self._helpers:
            self._helpers.pop().cancel()

    async def _take(self) -> None:
        told = None
        while True:
            try:
                self.number, seconds = await self._ask()
            except ClusterError as e:
                if e.args != told:
                    told = e.args
                    self.node.events("lock_failed", name=self.key.decode(), error=e)
                await sleep_ms(RETRY_MS)
                continue
            if self.node.supervisor:
                self.node.supervisor.on_stop = _release
            if not self.number:
                await self._until_free(seconds)
            elif self.left_ms() > 0:
                return

    async def _give_back(self) -> None:
        if self.node.is_stopped():
            return  # release.py does it
        try:
            await self.node.client().command(requests.unlock(self.key, self.owner))
        except (ClusterError, OSError) as e:
            if not self.loss:
                self.node.events("lock_kept", name=self.key.decode(), error=e)
        finally:
            held.remove(self)

    def left_ms(self):
        """How long it is certainly this task's."""
        # Less a second, for in whole ones the end may have come as soon as that.
        most = (self._ttl_s - 1) * 1000
        return most - most // CLOCK_SHARE - ticks_diff(ticks_ms(), self._asked)

    async def _ask(self):
        """(number, 0) if it is ours, (0, seconds until it is free) if not."""
        asked = ticks_ms()
        command = requests.lock(self.key, self.owner, self._ttl_s)
        found = requests.lock_result(await self.node.client().command(command))
        if found[0]:
            self._asked = asked
        return found

    async def _until_free(self, seconds):
        """Wait until it should be; each time that it was asked for, or kept, costs an entry."""
        if IS_CLIENT:
            return await self._read_until_free(seconds)
        node, began = self.node, ticks_ms()
        seen = requests.own_value(node, self.key)
        while ticks_diff(ticks_ms(), began) < 1000 * seconds:
            await sleep_ms(LOOK_MS)
            value = requests.own_value(node, self.key)
            if value != seen:
                seen, began = value, ticks_ms()
                words = (value or b"").split()
                seconds = int(words[-1]) - node.sessions.time if len(words) > 2 else 0

    async def _read_until_free(self, seconds: int) -> None:
        """The same without a copy, and without the cluster's time: a renewal restarts the wait."""
        seen, began = None, ticks_ms()
        while ticks_diff(ticks_ms(), began) < 1000 * seconds:
            await sleep_ms(READ_MS)
            try:
                answer = await self.node.client().query(requests.get_query(self.key))
            except ClusterError:
                continue
            if b" " not in answer:
                return  # it was given back
            if seen and answer != seen:
                began = ticks_ms()
            seen = answer

    async def _keep(self):
        while True:
            await sleep_ms(1000 * self._ttl_s // ASKS)
            try:
                number, _ = await self._ask()
            except ValueError as e:  # somebody has put something else there
                self.loss = e
                return
            except Exception as e:  # whatever it is, there may be time to try again
                self.problem = repr(e)
                continue
            if number != self.number:
                self.loss = "another one has it"
                return

    async def _watch(self):
        while not self.loss:
            left_ms = self.left_ms()
            if left_ms > 0:
                await sleep_ms(min(left_ms, LOOK_MS))
            else:
                self.loss = self.problem
        for _ in range(CANCELS):  # until `disarm` cancels this task
            self.holder.cancel()
            await sleep_ms(CANCEL_MS)
            uncancel(self.holder)
        self.node.failed("lock", RuntimeError("a job outlives its lock: let CancelledError pass"))
