"""The state machine of a lock, which one task of all boards holds at a time.

The lock lies at the key NAME of the store (counters.py), and expires unless it is renewed. Each
`async with` is one *taking*, with an owner of its own, and goes through these states:

    state    meanwhile                          ends when                        next
    WAITING  it reads the lock's value          the lock should be free          ASKING
                                                the task is cancelled            (over)
    ASKING   a LOCK command is under way,       it has the lock                  HELD
             or its outcome is unknown          another owner has it             WAITING
                                                the task is cancelled            LEAVING
    HELD     one helper renews the lock,        the block ends                   LEAVING
             another watches its time           time is up, or the number moved  LOST
    LOST     the task is cancelled, repeatedly  the block ends                   LEAVING
                                                it doesn't                       (the board resets)
    LEAVING  an UNLOCK command is under way     that is done, or has failed      (over)

No state leads back to HELD, so a late renewal can't revive a lost lock.

Only a missing key gives the number 1. If the lock is known to have had a holder before, the key was
deleted or erased, and that holder may still be at work. The lock is then left to expire unused,
which keeps all others out for its `ttl_s` too.
"""

import asyncio

from raft import requests
from raft.interpreter import IS_CLIENT, SMALL_HEAP, draw, sleep_ms, ticks_diff, ticks_ms, uncancel
from raft.requests import ClusterError
from raft.state.counters import holder_in

WAITING, ASKING, HELD, LOST, LEAVING = 0, 1, 2, 3, 4

LOOK_MS = 100  # between two checks whether another's lock is free, or one's own is lost
READ_MS = 500  # the former on a client board, which has to ask the leader
RETRY_MS = 200  # after the cluster could not be asked
RENEWALS = 4  # in `ttl_s`
MIN_TTL_S = 2  # the cluster's time is in whole seconds
MAX_TTL_S = 3600
CLOCK_SHARE = 10  # a holder leaves a tenth of its time to clocks that are off by 5 % each way
CANCEL_MS = 500  # until a task that hasn't left its lost lock is cancelled again
CANCELS = 4  # after so many the node fails, because only a reset ends such a task


class LockLost(ClusterError):
    """The lock may be another's by now, and what was done under it was broken off."""


def _new_owner(board: int) -> bytes:
    # Padded, so that all of a board's owners take the same space in the store.
    return b"%d-%010d" % (board, draw(1, (1 << 30) - 1))


def _release(node):
    from raft.app.locks.release import release

    return release(node)


class Taking:
    """One `async with` of a lock. It gives the fencing number, and may raise LockLost.

    holder: its task, until that leaves. loss: why it was lost, or would be now.
    observer: None, or an object with these methods:

        await wait_turn(taking)         the lock seems free; it is requested when this returns
        await is_held_back()            the lock was granted; if this is true, it is left to expire
        was_taken()                     whether the lock is known to have had a holder
        note_holder(value)              the lock has that value now
        note_obstacle(error)            a request has failed, or "" if one has been answered
        note_start(taking)              the lock is held
        note_end(taking, state, error)  the block has ended, in the state HELD or LOST
    """

    is_abandoned = has_failed = _has_seen_other = False
    is_excused = False  # whether an output has reached `max_on_s` only with a former holder's time
    loss = "the board stood still, or no leader answered"

    def __init__(self, node, key: bytes, ttl_s: int, observer=None) -> None:
        if not MIN_TTL_S <= ttl_s <= MAX_TTL_S:
            raise ValueError("a lock's ttl_s is %d to %d: %r" % (MIN_TTL_S, MAX_TTL_S, ttl_s))
        if not SMALL_HEAP:
            if not isinstance(ttl_s, int):
                raise ValueError("a lock's ttl_s is whole seconds: %r" % ttl_s)
            requests.get_query(key)  # refuses a name that is too long
        self.node = node
        self.key = key
        self.ttl_s = ttl_s
        self.owner = _new_owner(node.id)
        self.state = WAITING
        self.observer = observer
        self.helpers: list = []
        # From a renewal on, the lock is certainly its own for so long. Less a second, because the
        # cluster counts whole ones.
        self.sure_ms = (ttl_s - 1) * (1000 - 1000 // CLOCK_SHARE)
        self.renew_ms = 1000 * ttl_s // RENEWALS

    async def __aenter__(self) -> int:
        self.holder = asyncio.current_task()
        self.node.takings.append(self)
        try:
            await self.take()
        except BaseException as e:
            await self.leave_lock(e)
            raise
        return self.number

    def __aexit__(self, kind, error, traceback):
        return self.leave_lock(error)

    async def take(self) -> None:
        """From WAITING to HELD. Raises ValueError if the key's value is no lock."""
        node, observer = self.node, self.observer
        seconds, told = 0, None
        while self.state != HELD:
            try:
                await self._until_free(seconds)
                if observer:
                    await observer.wait_turn(self)
                self.state = ASKING
                self.number, seconds = await self._ask()
                if not self.number:
                    self.state = WAITING
                elif self.number == 1 and (
                    self._has_seen_other or observer and observer.was_taken()
                ):
                    self.state, self.owner = WAITING, _new_owner(node.id)
                elif not (observer and await observer.is_held_back()) and self.left_ms() > 0:
                    self.state = HELD
                if observer:
                    observer.note_obstacle("")
            except (ClusterError, ValueError) as e:
                if observer:
                    observer.note_obstacle(e)
                if isinstance(e, ValueError):
                    raise
                # A missing leader or reply is usual at a start: only the status shows that.
                if e.args != told and not e.is_outage:
                    node.events("lock_failed", name=self.key.decode(), error=e)
                    told = e.args
                seconds = 0
                await sleep_ms(RETRY_MS)
            if node.runner:
                node.runner.on_stop = _release
        if observer:
            observer.note_start(self)
        for helper in self._watch, self._keep:
            self.helpers.append(asyncio.create_task(helper()))

    async def leave_lock(self, error) -> None:
        """From any state to its end. error: what the task has raised, or None."""
        self.disarm()
        state, self.state = self.state, LEAVING
        task, self.holder = self.holder, None
        if state == WAITING or self.is_abandoned:
            self.node.takings.remove(self)
        elif error or state == LOST:  # in the background, so that no `finally` waits for it
            self.helpers.append(asyncio.create_task(self._give_back(state)))
        if self.observer and state >= HELD:
            self.observer.note_end(self, state, error)
        if state == HELD and not error:
            await self._give_back(state)
        elif state == LOST:
            name = self.key.decode()
            lost = LockLost("lock %d of %s: %s" % (self.number, name, self.loss))
            self.node.events("lock_lost", name=name, error=lost)
            if error and not isinstance(error, asyncio.CancelledError):
                return
            for outer in self.node.takings:
                if outer.state == LOST and outer.holder is task:  # its cancellation must reach it
                    raise asyncio.CancelledError
            uncancel(task)
            raise lost

    def abandon(self, reason: str) -> None:
        """From HELD to LOST. The lock isn't given back, so no board gets it before it expires."""
        self.is_abandoned |= self.state == HELD
        self.give_way(reason)

    def give_way(self, reason: str) -> None:
        """From HELD to LOST, as a failure of its job."""
        self.has_failed |= self.state == HELD
        self.lose(reason)

    def lose(self, reason: str) -> None:
        """From HELD to LOST."""
        if self.state == HELD:
            self.state, self.loss = LOST, reason

    def disarm(self) -> None:
        """Stop all of its helpers."""
        while self.helpers:
            self.helpers.pop().cancel()

    def left_ms(self) -> int:
        """How long it is certainly this task's. When that is over, it goes from HELD to LOST."""
        left_ms = self.sure_ms - ticks_diff(ticks_ms(), self._asked)
        if left_ms <= 0 and self.state == HELD:
            self.state = LOST
        return left_ms if self.state < LOST else 0

    async def look(self, key: bytes = b""):
        """The value of the lock, or of that key. A client board may raise ClusterError."""
        if IS_CLIENT:
            return await self.node.client().get(key or self.key)
        return requests.own_value(self.node, key or self.key)

    async def _until_free(self, seconds: int) -> None:
        """seconds: until it expires, by the last reply. To ask earlier would cost an entry."""
        seen, began = b"", ticks_ms()
        while True:
            if not SMALL_HEAP:
                requests.require_running(self.node)
            value = await self.look()
            if value != seen:
                if self.observer:
                    self.observer.note_holder(value)
                if value and self.owner not in value:
                    self._has_seen_other = True
                if not holder_in(value)[2]:
                    seconds = 0
                elif IS_CLIENT:
                    # It lacks the cluster's time, and the reply may be about an earlier holder.
                    seconds = min(seconds, self.ttl_s)
                elif seen:
                    seconds = holder_in(value)[2] - self.node.sessions.time
                seen, began = value, ticks_ms()
            if ticks_diff(ticks_ms(), began) >= 1000 * seconds:
                break
            await sleep_ms(READ_MS if IS_CLIENT else LOOK_MS)

    async def _ask(self) -> tuple:
        """(number, 0) if it is ours, (0, seconds until it is free) if not."""
        asked = ticks_ms()
        command = requests.lock(self.key, self.owner, self.ttl_s)
        number, seconds = requests.lock_result(await self.node.lock_session().command(command))
        if self.state == ASKING or number == self.number:
            self._asked = asked
        return number, 0 if number else seconds

    async def _keep(self) -> None:
        while self.state == HELD:
            await sleep_ms(max(LOOK_MS // 5, self.renew_ms - ticks_diff(ticks_ms(), self._asked)))
            try:
                if (await self._ask())[0] != self.number:
                    raise ValueError("another one has it")
            except ValueError as e:  # also if something else was put there
                self.state, self.loss = LOST, str(e)
            except Exception as e:  # whatever it is, there may be time to try again
                self.loss = repr(e)

    async def _watch(self) -> None:
        while (left_ms := self.left_ms()) > 0:
            await sleep_ms(min(left_ms, LOOK_MS))
        for _ in range(CANCELS):  # until `disarm` cancels this task
            self.holder.cancel()
            await sleep_ms(CANCEL_MS)
            uncancel(self.holder)
        self.node.failed("lock", RuntimeError("a job outlives its lock: let CancelledError pass"))

    async def _give_back(self, state: int) -> None:
        """state: the one that it has left."""
        if self.node.is_stopped():
            return  # release.py does it
        try:
            await self.node.lock_session().command(requests.unlock(self.key, self.owner))
        except (ClusterError, OSError) as e:
            if state == HELD:
                self.node.events("lock_kept", name=self.key.decode(), error=e)
        finally:
            self.node.takings.remove(self)
            self.helpers.clear()  # The job keeps its last taking, which would keep this task.
