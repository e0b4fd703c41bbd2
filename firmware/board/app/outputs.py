"""A guarded output: a pin that leaves its safe level only under a job's lock (guard.py)."""

import machine

from raft.interpreter import sleep_ms
from raft.jobs.locking import LockLost

POLL_MS = 100


class Output:
    """Used like a `machine.Pin`.

    job: whose lock guards it (raft/jobs/job.py). taking: of that lock, while a task is inside it.
    former: the name that its lock had in the deployment before, if that was another (renamed.py).
    """

    limits = None  # or limited.Limits

    def __init__(self, guard, number: int, job, safe: int, active_low: bool) -> None:
        self._guard = guard
        self._pin = machine.Pin(number, machine.Pin.OUT, value=safe)  # the level is set first
        self._safe = safe
        self._off = active_low
        self.number = number
        self.job = job
        self.former = b""
        self.taking = None
        self.is_active = False

    def value(self, level=None):
        """Put out that level, or return the present one. With `active_low`, 1 stands for low.

        For any but the safe level, raises LockLost if the lock has just been lost, and
        RuntimeError if this board doesn't hold it.
        """
        deferred = self.job.deferred
        if deferred is not None:
            if level is not None:
                deferred[self] = 1 if level else 0
                return None
            if self in deferred:
                return deferred[self]
        if level is None:
            return self._safe ^ self._off ^ self.is_active
        if bool(level) == self._safe ^ self._off:
            return self.rest()
        if not self.taking:
            raise RuntimeError(
                "pin %d can be switched on only under the lock %s"
                % (self.number, self.job.key.decode())
            )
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
        while self.is_resting():
            await sleep_ms(POLL_MS)

    def is_resting(self):
        """Whether `min_off_s` keeps it off."""
        return self.limits and self.limits.is_resting()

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
        if self.limits:
            self.limits.switched_off(self.is_active)
        self.is_active = False
