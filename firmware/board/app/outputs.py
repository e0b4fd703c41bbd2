"""A guarded output: a pin that leaves its safe level only under a job's lock (guard.py)."""

import asyncio

import machine

from raft.app.locks.locking import LockLost
from raft.interpreter import sleep_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.locks.job import Job

POLL_MS = 100


class Output:
    """Used like a `machine.Pin`.

    job: whose lock guards it (raft/app/locks/job.py). taking: of that lock, while a task is inside
    it. former: the name that its lock had in the deployment before, if that was another
    (renamed.py). owners: the jobs that want it on. It goes off when the last of them ends its work.
    """

    limits = None  # or limited.Limits
    max_on_ms = rest_ms = 0  # its `max_on_s` and `min_off_s`
    stops_job = True  # its `stop_on_overrun`
    proof_ms = 0  # its `proof_s`, if it has a proof
    bars = 0  # a bit for each pin whose failed load keeps it off (failed_load.py)

    def __init__(self, guard, number: int, job, safe: int, active_low: bool) -> None:
        self._guard = guard
        self._pin = machine.Pin(number, machine.Pin.OUT, value=safe)  # the level is set first
        self._safe = safe
        self._off = active_low
        self.number = number
        self.job = job
        self.former = b""
        self.taking = None
        self.owners: list = []
        self.is_active = False

    def value(self, level=None):
        """Put out that level, or return the present one. With `active_low`, 1 stands for low.

        For any but the safe level, raises LockLost if the lock has just been lost, and
        RuntimeError if this board doesn't hold it, or if the lock is a schedule's and no run is on.
        """
        if level is None:
            # A run may keep an output off for now, but its function sees what it has set.
            is_wanted = self.owners and all([job.run for job in self.owners])
            return self._safe ^ self._off ^ bool(self.is_active or is_wanted)
        try:
            callers = self.jobs_in(asyncio.current_task())
        except RuntimeError:  # in an interrupt or a thread
            callers = []
        if bool(level) == self._safe ^ self._off:
            return self.take_away(callers) if callers and callers[0].run else self.rest()
        if not self.taking:
            raise RuntimeError(
                "pin %d can be switched on only under the lock %s"
                % (self.number, self.job.key.decode())
            )
        holder = self.taking.holder
        for job in callers or self.jobs_in(holder) or self._unknown_callers(holder):
            if job not in self.owners:
                self.owners.append(job)
        if any([not job.run or job.run.switch(self, True) for job in self.owners]):
            self.switch_on()

    def jobs_in(self, task) -> list:
        """The job that works in that task, if there is one."""
        return [job for job in self.job.node.known_jobs.values() if task and job.task is task]

    def _unknown_callers(self, holder) -> list:
        """The owners if neither the caller nor the lock's holder is a job at work."""
        jobs = self.job.node.known_jobs.values()
        # A schedule holds its own lock, and a shared one, in the same task.
        holders = [job.taking.holder for job in jobs if job.schedule and job.taking]
        if self.job.schedule or holder in holders:
            raise RuntimeError("pin %d can be switched on only during a run" % self.number)
        return [self.job]

    def switch_on(self) -> None:
        """Now, or when `min_off_s` allows it. Raises LockLost."""
        if self.bars or self.limits and not (self.is_active or self.limits.may_switch_on()):
            return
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

    def take_away(self, callers=()) -> None:
        """Switch it off. The runs that want it on, other than the caller's, can't count as done."""
        for job in self.owners:
            if job.run and job not in callers:
                job.run.fall_short("pin %d was switched off under it" % self.number)
            elif job.run:
                job.run.switch(self, False)
        self.rest()

    def lend(self, job: "Job", is_lent: int) -> None:
        """Make that job an owner although its function hasn't switched it on, or end that."""
        self.owners = [one for one in self.owners if one is not job] + [job] * bool(is_lent)
        if not self.owners:
            self.rest()

    def suspend(self) -> None:
        """Switch it off although its owners still want it on."""
        owners = self.owners
        self.rest()
        self.owners = owners

    def rest(self) -> None:
        self._pin.value(self._safe)
        self.owners = []
        if self.limits:
            self.limits.switched_off(self.is_active)
        self.is_active = False
