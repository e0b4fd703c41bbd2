"""The guard of a board's outputs, which may be on only while this board holds their lock.

Three things bring a pin back, each where the one before can't:

1. The lock does, when its job ends or it is lost.
2. A hardware timer does, while a task blocks the event loop in Python code or in `time.sleep`.
3. The watchdog resets a board that blocks in a call which runs no timer, such as `connect()`.
   The next start then puts out the safe level (board/levels.py).

So that even the third is in time, a guarded lock counts as lost SPARE_MS before another does. The
watchdog bites 0.3 s after the timer was due, even without `watchdog_ms`. If the board's clock has
stopped, the timer switches the outputs off within 1.1 s, and the board then resets.
"""

import machine

from board.supervision.watchdog import START_MS
from raft.app.locks.locking import RENEWALS, Taking
from raft.interpreter import MAY_KEEP_LOCKS, on_stopped_clock, sleep_ms, ticks_diff, ticks_ms
from raft.loader import WATCHDOG_CODE, free_code

RESTART_MS = 3000  # at most, from the watchdog's bite until levels.restore() has run
TIMER_MS = 100
GRACE_MS = 300  # for the timer, before the watchdog bites
SPARE_MS = RESTART_MS + GRACE_MS
MIN_TTL_S = 10  # with less, a lock would be lost whenever an election delays its renewal
TIMERS = 2, 1, 0  # the first that the chip has; apps tend to take the lowest
UNWATCHED_MS = 3600 * 1000  # the watchdog's timeout where the configuration has none
LEAST_MS = 50  # of the watchdog's timeout
# Callbacks of the timer at one tick, after which the clock has stopped. MicroPython queues up to
# eight while a call blocks, and then runs them at once.
STOPPED_CALLS = 10


class GuardedTaking(Taking):
    """Of a lock that has outputs. formers: the takings of their former locks."""

    formers: tuple = ()

    def __init__(self, guard, job, ttl_s: int) -> None:
        if ttl_s < MIN_TTL_S:
            raise ValueError(
                "the lock %s has an output, so its ttl_s must be at least %d: a board that hangs "
                "has to restart before the lock expires" % (job.key.decode(), MIN_TTL_S)
            )
        super().__init__(job.node, job.key, ttl_s, job)
        self._guard = guard
        self.sure_ms -= SPARE_MS
        self.renew_ms = self.sure_ms // RENEWALS  # the rest of that time bridges an outage

    async def take(self) -> None:
        guard = self._guard
        # A reset on trial starts the version before, which may not know the pin's safe level.
        while guard.tasks.lives.trial:
            await sleep_ms(TIMER_MS)
        await super().take()
        for output in self.observer.outputs:
            if output.former:
                from board.app.renamed import take_former

                await take_former(self, output.former)
            output.rest()
            output.taking = self

    def disarm(self) -> None:
        for output in self.observer.outputs:
            if output.taking is self:
                output.take_away(output.jobs_in(self.holder))
                if MAY_KEEP_LOCKS and output.limits:
                    output.limits.note_release()
                output.taking = None
        self._guard.enforce()
        super().disarm()


class Guard:
    """A board's outputs. It takes the place of watchdog.Watchdog, because a chip has only one.

    tasks: the board's tasks.Tasks. deployed, watchdog_ms: of its configuration. node: None until
    it is open.
    """

    NAME = "watchdog"
    EVERY = 1  # step: while a long log is applied, steps are far apart
    _seen_ticks = 0  # the node's `tick_count` at the last step

    def __init__(self, tasks, deployed: str, watchdog_ms: int) -> None:
        self.tasks = tasks
        self.node = None
        self.deployed = deployed
        self._timeout_ms = watchdog_ms or UNWATCHED_MS
        self._allowed_ms = START_MS  # from the time of `_fed` on
        self._fed = ticks_ms()
        self.outputs: list = []
        self._tick: object = None  # at the timer's last callback; None until it runs
        self._calls = 0  # of the timer, at that tick
        on_stopped_clock.append(self._reset_for_clock)
        for number in TIMERS:
            try:
                self._timer = machine.Timer(number)
                break
            except ValueError:
                pass

    def add_proof(self, node, output, *arguments) -> tuple:
        """Returns what joins the node's `proofs`. Raises ValueError."""
        from board.app.proof import Proof

        return (Proof(node, output, *arguments),)

    def guarded_taking(self, job, ttl_s: int) -> Taking:
        return GuardedTaking(self, job, ttl_s)

    def step(self) -> None:
        """Feed the watchdog if the node's clock runs."""
        node = self.node
        allowed_ms = self._timeout_ms if node else START_MS
        if not node or node.tick_count != self._seen_ticks or allowed_ms != self._allowed_ms:
            self._fed = ticks_ms()
            self._allowed_ms = allowed_ms
        if node:
            self._seen_ticks = node.tick_count
        if node and self._tick is None:
            # Only once: on MicroPython 1.26 to 1.28 the 255th call stops the clock.
            self._tick = self._fed
            self._timer.init(period=TIMER_MS, callback=self._on_timer)
            free_code(WATCHDOG_CODE)
        self.enforce()

    def _on_timer(self, timer) -> None:
        now = ticks_ms()
        self._calls = self._calls + 1 if now == self._tick else 0
        self._tick = now
        if self._calls >= STOPPED_CALLS:
            self._reset_for_clock()
        # Each job's first active output stands for it. A set of the jobs might find no heap.
        for output in self.outputs:
            for first in output.job.outputs:
                if first.is_active:
                    if first is output:
                        output.job.on_ms += TIMER_MS
                        self.enforce()
                    break

    def _reset_for_clock(self) -> None:
        """Without a clock no lock would ever seem lost, and the watchdog stops along with it."""
        for output in self.outputs:
            output.rest()
        self.tasks.lives.reset_for_clock()

    def enforce(self) -> None:
        """Switch off what has lost its lock, and let the watchdog bite in time for the others.

        The timer calls this in the middle of any task, so it must not touch asyncio.
        """
        ms = self._allowed_ms - ticks_diff(ticks_ms(), self._fed)
        for output in self.outputs:
            if output.is_active:
                left_ms = output.taking.left_ms()
                if output.limits:
                    left_ms = output.limits.shorten(left_ms)
                for former in output.taking.formers:
                    left_ms = min(left_ms, former.left_ms())
                if left_ms <= 0 or self.tasks.is_stopped:
                    output.take_away()
                else:
                    ms = min(ms, left_ms + GRACE_MS)
        if ms >= LEAST_MS:  # else it is about to bite, and to set it again would feed it
            machine.WDT(timeout=ms)
