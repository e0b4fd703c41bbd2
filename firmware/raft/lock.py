"""A lock that one task of all boards holds at a time.

    async with node.lock("pump", ttl_s=10) as number:
        ...

Each holder has a greater number than all before. Whoever is told to act under the lock refuses a
number below one that it has seen, because that comes from a board that has stalled.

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
"""

import asyncio

from raft import requests
from raft.interpreter import IS_CLIENT, draw, sleep_ms, ticks_diff, ticks_ms, uncancel
from raft.requests import ClusterError

WAITING, ASKING, HELD, LOST, LEAVING = 0, 1, 2, 3, 4

MAY_RESUME = True  # the linker knows whether a schedule of the app names `resume`
LOOK_MS = 100  # between two checks whether another's lock is free, or one's own is lost
READ_MS = 500  # the former on a client board, which has to ask the leader
RETRY_MS = 200  # after the cluster could not be asked
RENEWALS = 4  # in `ttl_s`
MIN_TTL_S = 2  # the cluster's time is in whole seconds
MAX_TTL_S = 3600
CLOCK_SHARE = 10  # a holder leaves a tenth of its time to clocks that are off by 5 % each way
CANCEL_MS = 500  # until a task that hasn't left its lost lock is cancelled again
CANCELS = 4  # after so many the node fails, because only a reset ends such a task
REASON_CHARACTERS = 60  # in the status

takings: list = []  # all that aren't over


class LockLost(ClusterError):
    """The lock may be another's by now, and what was done under it was broken off."""


class GiveWay(Exception):
    """A job raises this, with a reason, to leave its work to the other boards for now."""


async def hold(node, key: bytes, ttl_s: int, function) -> None:
    """Run `function(fencing number)` under the lock, and again until it returns."""
    job = job_of(node, key)
    while True:
        try:
            async with Lock(node, key, ttl_s) as number:
                await function(number)
                job[0] = "done"
                return
        except LockLost as e:
            node.events("lock_lost", name=key.decode(), error=e)
        except GiveWay:
            pass


def job_of(node, key: bytes) -> list:
    """Make that lock a job's. Returns [state, pause in s, reason], as the status shows it."""
    return node.about.setdefault("jobs", {}).setdefault(key.decode(), ["waiting", 0, ""])


def _release(node):
    from raft.api.release import release

    return release(node, takings)


class Lock:
    """For `async with`, which waits while another task holds it. It may be used again, and by
    several tasks.

    ttl_s: how long it stays taken when its holder dies (2 to 3,600). When it can't be kept, the
    task that holds it is cancelled, and LockLost comes out of the `async with`: before it can be
    another's, unless the task stands still, or a board's clock is off by more than 5 %. Raises
    ValueError. number: the fencing number of its latest taking.
    """

    def __init__(self, node, key, ttl_s):
        self.number = 0
        self._make = lambda: (node.make_taking or Taking)(node, key, ttl_s)
        self._make()  # a bad ttl_s is refused here
        self._inside = []  # takings; more than one only while a lost one lingers

    async def __aenter__(self):
        taking = self._make()
        taking.holder = asyncio.current_task()
        takings.append(taking)
        try:
            await taking.take()
        except BaseException as e:
            await taking.leave_lock(e)
            raise
        self._inside.append(taking)
        self.number = taking.number
        return taking.number

    async def __aexit__(self, kind, error, traceback):
        for taking in self._inside:
            if taking.holder is asyncio.current_task():
                break
        self._inside.remove(taking)
        await taking.leave_lock(error)


class Taking:
    """holder: its task, until that leaves. loss: why it was lost, or would be now.

    job: see `job_of`; None for a plain lock. began: the uptime when it got the lock, in ms.
    """

    deleted_s = 0  # that it keeps waiting for a holder whose key was deleted
    on_ms = 0  # for which its outputs were on
    has_overrun = False  # one of them was on for too long

    def __init__(self, node, key: bytes, ttl_s: int) -> None:
        if not MIN_TTL_S <= ttl_s <= MAX_TTL_S:
            raise ValueError("a lock's ttl_s is %d to %d: %r" % (MIN_TTL_S, MAX_TTL_S, ttl_s))
        self.node = node
        self.key = key
        self.ttl_s = ttl_s
        self.owner = b"%d-%d" % (node.id, draw(1, (1 << 30) - 1))
        self.state = WAITING
        self.loss = "the board stood still, or no leader answered"
        # Not by `get`: for that name the linker would keep the reads of dicts and of the client.
        is_job = "jobs" in node.about and key.decode() in node.about["jobs"]
        self.job: list = job_of(node, key) if is_job else None  # type: ignore[assignment]
        self.helpers: list = []
        if MAY_RESUME:
            self.replayed: dict | None = None  # see `end_replay`
        # From a renewal on, the lock is certainly its own for so long. Less a second, because the
        # cluster counts whole ones.
        self.sure_ms = (ttl_s - 1) * (1000 - 1000 // CLOCK_SHARE)
        self.renew_ms = 1000 * ttl_s // RENEWALS

    async def take(self) -> None:
        """From WAITING to HELD. Raises ValueError if the key's value is no lock."""
        node, job = self.node, self.job
        seconds, told = 0, None
        while self.state != HELD:
            try:
                await self._until_free(seconds)
                self.state = ASKING
                self.number, seconds = await self._ask()
                if not self.number:
                    self.state = WAITING
                elif self.left_ms() > 0:
                    self.state = HELD
                self._show("")
            except (ClusterError, ValueError) as e:
                self._show(e)
                if isinstance(e, ValueError):
                    raise
                # A missing leader or reply is usual at a start: only the status shows that.
                if e.args != told and type(e) is not requests.Unknown and "leader" not in str(e):
                    node.events("lock_failed", name=self.key.decode(), error=e)
                    told = e.args
                seconds = 0
                await sleep_ms(RETRY_MS)
            if node.supervisor:
                node.supervisor.on_stop = _release
        self.began = node.events.uptime()
        if job:
            job[0] = "running"
        for helper in self._watch, self._keep:
            self.helpers.append(asyncio.create_task(helper()))

    def _show(self, obstacle) -> None:
        if self.job and self.job[0] == "waiting":
            self.job[2] = str(obstacle)[:REASON_CHARACTERS]

    async def leave_lock(self, error) -> None:
        """From any state to its end. error: what the task has raised, or None."""
        self.disarm()
        state, self.state = self.state, LEAVING
        task, self.holder = self.holder, None  # type: ignore[has-type, unused-ignore]
        if state == WAITING or self.has_overrun:  # then the load rests until the lock expires
            takings.remove(self)
        elif error or state == LOST:  # in the background, so that no `finally` waits for it
            self.helpers.append(asyncio.create_task(self._give_back(state)))
        if self.job and state >= HELD:
            self._end_job(error, state)
        if state == HELD and not error:
            await self._give_back(state)
        elif state == LOST and (not error or isinstance(error, asyncio.CancelledError)):
            for outer in takings:
                if outer.state == LOST and outer.holder is task:  # its cancellation must reach it
                    raise asyncio.CancelledError
            uncancel(task)
            raise LockLost("lock %d of %s: %s" % (self.number, self.key.decode(), self.loss))

    def _end_job(self, error, state: int) -> None:
        if self.has_overrun or state == HELD and isinstance(error, Exception):
            from raft.api.backoff import note_failure

            note_failure(self, error, isinstance(error, GiveWay))
        elif self.job[0] != "done" or state == LOST:
            self.job[:3] = "waiting", 0, ""

    def disarm(self) -> None:
        """Stop all of its helpers."""
        while self.helpers:
            self.helpers.pop().cancel()

    def rest_outputs(self) -> None:
        """Switch off the outputs of its lock, if that has any."""

    def has_resting_output(self) -> bool:
        """Whether `min_off_s` keeps one of them off."""
        return False

    def end_replay(self) -> None:
        """A resumed run has reached the point where it was cut: put out the levels it has set."""
        levels, self.replayed = self.replayed, None
        for output in levels or ():
            output.value(levels[output])  # type: ignore[index]

    def left_ms(self) -> int:
        """How long it is certainly this task's. When that is over, it goes from HELD to LOST."""
        left_ms = self.sure_ms - ticks_diff(ticks_ms(), self._asked)
        if left_ms <= 0 and self.state == HELD:
            self.state = LOST
        return left_ms if self.state < LOST else 0

    async def look(self):
        """The lock's value, or None. A client board that hears no leader raises ClusterError."""
        if IS_CLIENT:
            return await self.node.client().get(self.key)
        return requests.own_value(self.node, self.key)

    async def _until_free(self, seconds: int) -> None:
        """seconds: until it expires, by the last reply. To ask earlier would cost an entry."""
        seen, began = b"", ticks_ms()
        while True:
            value = await self.look()
            if value != seen:
                if value is None:
                    seconds = min(seconds, self.deleted_s)
                elif b" " not in value:
                    seconds = 0
                elif IS_CLIENT:
                    pass  # it lacks the cluster's time, and starts the same wait again
                elif seen:
                    seconds = int(value.split()[-1]) - self.node.sessions.time
                seen, began = value, ticks_ms()
            if ticks_diff(ticks_ms(), began) >= 1000 * seconds:
                break
            await sleep_ms(READ_MS if IS_CLIENT else LOOK_MS)
        if self.job and self.job[1]:
            from raft.api.backoff import pause

            await pause(self)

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
            self.holder.cancel()  # type: ignore[attr-defined, unused-ignore]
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
            takings.remove(self)
