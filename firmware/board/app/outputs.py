"""Guarded outputs: pins that leave their safe level only while this board holds a lock.

Three things bring a pin back, each where the one before can't:

1. The lock does, when its job ends or it is lost.
2. A hardware timer does, while a task blocks the event loop in Python code or in `time.sleep`.
3. The watchdog resets a board that blocks in a call which runs no timer, such as `connect()`.
   The next start then puts out the safe level (board/levels.py).

So that even the third is in time, a guarded lock counts as lost SPARE_MS before another does.
"""

import machine

from board.supervision.watchdog import START_MS, Watchdog
from raft.interpreter import on_stopped_clock, sleep_ms, ticks_diff, ticks_ms
from raft.lock import RENEWALS, LockLost, Taking, job_of

MAY_LIMIT = True  # the linker knows whether the app names `max_on_s` or `min_off_s`
MAY_RESUME = True  # and `resume`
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


class Output:
    """Used like a `machine.Pin`. taking: of its lock, while a task is inside that.

    former: the name that its lock had in the deployment before, if that was another (renamed.py).
    """

    limits = None  # or limited.Limits

    def __init__(self, guard, number: int, key: bytes, safe: int, active_low: bool) -> None:
        self._guard = guard
        self._pin = machine.Pin(number, machine.Pin.OUT, value=safe)  # the level is set first
        self._safe = safe
        self._off = active_low
        self.number = number
        self.key = key
        self.former = b""
        self.taking = None
        self.is_active = False

    def value(self, level=None):
        """Put out that level, or return the present one. With `active_low`, 1 stands for low.

        For any but the safe level, raises LockLost if the lock has just been lost, and
        RuntimeError if this board doesn't hold it.
        """
        if MAY_RESUME:
            replayed = self.taking and self.taking.replayed
            if replayed is not None:  # a resumed run is skipping what is done
                if level is not None:
                    replayed[self] = 1 if level else 0
                    return None
                if self in replayed:
                    return replayed[self]
        if level is None:
            return self._safe ^ self._off ^ self.is_active
        if bool(level) == self._safe ^ self._off:
            return self.rest()
        if not self.taking:
            raise RuntimeError(
                "pin %d can be switched on only under the lock %s"
                % (self.number, self.key.decode())
            )
        if MAY_LIMIT:  # no `and` here: the linker only drops a plain `if`
            if self.limits and not (self.is_active or self.limits.may_switch_on()):
                return None
        if not self.activate():
            raise LockLost("pin %d stays off: its lock is lost" % self.number)

    def __call__(self, level=None):
        return self.value(level)

    def on(self) -> None:
        self.value(1)

    def off(self) -> None:
        self.value(0)

    async def rested(self) -> None:
        """Under its lock: wait until `min_off_s` allows it to be switched on."""
        while self.limits and self.limits.is_resting():
            await sleep_ms(TIMER_MS)

    def activate(self) -> bool:
        """Leave the safe level, if the lock allows that; whether it does."""
        self.is_active = True
        self._guard.enforce()  # which arms the watchdog first, or calls `rest`
        if self.is_active:
            self._pin.value(not self._safe)
        if not self.is_active:  # also if the timer has come between the last two lines
            self.rest()
        return self.is_active

    def rest(self) -> None:
        self._pin.value(self._safe)
        if MAY_LIMIT:
            if self.limits:
                self.limits.switched_off(self.is_active)
        self.is_active = False


class GuardedTaking(Taking):
    """Of a lock that has outputs. formers: the takings of their former locks."""

    deleted_s = MIN_TTL_S
    formers: tuple = ()

    def __init__(self, guard, node, key: bytes, ttl_s: int) -> None:
        if ttl_s < MIN_TTL_S:
            raise ValueError(
                "the lock %s has an output, so its ttl_s must be at least %d: a board that hangs "
                "has to restart before the lock expires" % (key.decode(), MIN_TTL_S)
            )
        super().__init__(node, key, ttl_s)
        self._guard = guard
        self.sure_ms -= SPARE_MS
        self.renew_ms = self.sure_ms // RENEWALS  # the rest of that time bridges an outage

    async def take(self) -> None:
        guard = self._guard
        # A reset on trial starts the version before, which may not know the pin's safe level.
        while guard.tasks.lives.trial:
            await sleep_ms(TIMER_MS)
        await super().take()
        for output in guard.outputs:
            if output.key == self.key:
                if output.former:
                    from board.app.renamed import take_former

                    await take_former(self, output.former)
                output.rest()
                output.taking = self

    def rest_outputs(self) -> None:
        for output in self._guard.outputs:
            if output.taking is self:
                output.rest()

    def has_resting_output(self) -> bool:
        for output in self._guard.outputs:
            if output.taking is self and output.limits and output.limits.is_resting():
                return True
        return False

    def disarm(self) -> None:
        for output in self._guard.outputs:
            if output.taking is self:
                output.rest()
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

    def __init__(self, tasks, deployed: str, watchdog_ms: int) -> None:
        self.tasks = tasks
        self.node = None
        self._deployed = deployed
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

    def make_output(self, node, number, key, safe, active_low, max_on_s, min_off_s) -> Output:
        """See `Node.output`. Raises ValueError."""
        from board import levels  # here, so that nothing keeps it when it is unloaded

        safe = levels.checked(self.outputs, number, safe, active_low)
        output = Output(self, number, key, safe, bool(active_low))
        levels.remember(number, safe, self._deployed)
        output.former = levels.former_lock(number, key, self._deployed)
        if max_on_s or min_off_s:
            if MAY_LIMIT:
                from board.app.limited import Limits

                limits = Limits(node, output, max_on_s or 0, min_off_s or 0)
                output.limits = limits  # type: ignore[assignment, unused-ignore]
            else:
                raise ValueError("write max_on_s= and min_off_s= in the app")
        self.outputs.append(output)
        job_of(node, key)
        node.about.setdefault("outputs", []).append((number, key.decode(), safe))
        return output

    def make_taking(self, node, key: bytes, ttl_s: int) -> Taking:
        for output in self.outputs:
            if output.key == key:
                return GuardedTaking(self, node, key, ttl_s)
        return Taking(node, key, ttl_s)

    def step(self) -> None:
        """Feed the watchdog if the node's clock runs."""
        node = self.node
        allowed_ms = self._timeout_ms if node else START_MS
        if not node or node.has_ticked or allowed_ms != self._allowed_ms:
            self._fed = ticks_ms()
            self._allowed_ms = allowed_ms
        if node:
            node.has_ticked = False
        if node and self._tick is None:
            # Only once: on MicroPython 1.26 to 1.28 the 255th call stops the clock.
            self._tick = self._fed
            self._timer.init(period=TIMER_MS, callback=self._on_timer)
            # No more outputs are made, and the board's own watchdog is replaced: free that code.
            Guard.make_output = Output.__init__ = Watchdog.step = Watchdog.__init__ = None
        self.enforce()

    def _on_timer(self, timer) -> None:
        now = ticks_ms()
        self._calls = self._calls + 1 if now == self._tick else 0
        self._tick = now
        if self._calls >= STOPPED_CALLS:
            self._reset_for_clock()
        for output in self.outputs:
            if output.is_active:
                output.taking.on_ms += TIMER_MS
                return self.enforce()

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
                if MAY_LIMIT:
                    if output.limits:
                        left_ms = output.limits.shorten(left_ms)
                for former in output.taking.formers:
                    left_ms = min(left_ms, former.left_ms())
                if left_ms <= 0 or self.tasks.is_stopped:
                    output.rest()
                else:
                    ms = min(ms, left_ms + GRACE_MS)
        if ms >= LEAST_MS:  # else it is about to bite, and to set it again would feed it
            machine.WDT(timeout=ms)
