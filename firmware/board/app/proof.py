"""Compares an output with the proof that its load runs. Loaded if the app has one.

The job's `fault` becomes NO_PROOF if the output is on without it, and STUCK if there is proof while
no board can be driving the load. The proof is read four times a second. failed_load.py says what
follows from NO_PROOF.

Outputs may share a sensor if they have the same lock. Under an exclusive job, only the holder knows
whether the load is driven. So if each board has its own pump and sensor, a welded contact shows
only in that board's next turn.

A step of a run may be shorter than `proof_s`. The run falls short if no proof has followed most of
the output's time on. The proof may come after the step, unless another output may be its cause.
"""

import machine

from raft.app.schedules.life import DOUBT
from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.requests import ClusterError
from raft.state.counters import holder_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.detour import Load
    from raft.app.schedules.run import Run

NO_PROOF, STUCK = "no_proof", "stuck"
POLL_MS = 250
MAX_S = 3600


class Proof:
    """Of one outputs.Output. proof: a pin's number, a Pin or a function. Raises ValueError."""

    lacking = 0  # a bit for each pin whose load may be what has kept the proof away
    bar_ms = 0  # see failed_load.py
    _run: "Run | None" = None  # whose time on is being weighed
    _on_ms = _owed_ms = 0  # that time, and the end of it that no proof has followed
    _beside = _newcomers = 0  # the outputs that were on then: with a proof, and for the first time

    def __init__(self, node, output, proof, proof_s, stands_in: "bool | None") -> None:
        if not (isinstance(proof_s, (int, float)) and 1 <= proof_s <= MAX_S):
            raise ValueError("proof_s is 1 to %d seconds: %.20r" % (MAX_S, proof_s))
        if stands_in not in (None, False, True):  # Any text would count as true.
            raise ValueError("stands_in is true or false, unquoted: %.20r" % (stands_in,))
        self.sensor, self.stands_in = proof, stands_in
        if type(proof) is int and proof != output.number:
            proof = machine.Pin(proof, machine.Pin.IN, machine.Pin.PULL_DOWN)  # for a broken wire
        if not callable(proof):
            raise ValueError("proof is another pin or a function: %.20r" % (proof,))
        self.output, self._read, self._allowed_ms = output, proof, int(1000 * proof_s)
        output.proof_ms = self._allowed_ms
        self._is_stuck = False
        self._fault, self.jobs = "", []  # that it has reported, and to which jobs
        node.beside("proof", self._watch)

    async def _watch(self) -> None:
        output, before = self.output, ticks_ms()
        unproved_ms = stuck_ms = off_ms = 0  # the first adds up over short pulses
        while True:
            await sleep_ms(POLL_MS)
            now, is_on, runs = ticks_ms(), output.is_active, self._runs()
            passed_ms, before = ticks_diff(now, before), now
            off_ms = 0 if is_on else min(off_ms + passed_ms, self._allowed_ms)
            if runs and off_ms < self._allowed_ms:  # later, it is another board's doing
                unproved_ms = 0
                if is_on and (self.lacking or self._run and self._run.life.lacking):
                    self._note_repair()
            elif is_on:
                unproved_ms += min(passed_ms, 2 * POLL_MS)  # it may have gone on only just now
            self._weigh(runs, min(passed_ms, 2 * POLL_MS), off_ms)
            if unproved_ms > self._allowed_ms:
                self._give_up(unproved_ms)
                unproved_ms = 0
            stuck_ms = stuck_ms + passed_ms if runs and await self._is_undriven() else 0
            self._is_stuck = runs and (self._is_stuck or stuck_ms > self._allowed_ms)
            self.report()

    def _note_repair(self) -> None:
        """An import in `_watch` would keep that module in the heap."""
        from board.app.failed_load import note_repair

        note_repair(self)

    def _give_up(self, unproved_ms: int) -> None:
        from board.app.failed_load import give_up

        self._weigh(True, 0, 0)
        give_up(self, unproved_ms)

    def load(self) -> "Load":
        """Describe its output for a run that has lacked the proof."""
        from board.app.failed_load import load_of

        return load_of(self)

    def note_pause(self) -> None:
        """A run has slept, perhaps for less than a poll."""
        if self.output.is_active and (not self._run or self._is_in_doubt()):
            self._weigh(self._runs(), 1, 0)

    def _is_in_doubt(self) -> bool:
        return 2 * self._owed_ms > self._on_ms

    def _weigh(self, runs: bool, passed_ms: int, off_ms: int) -> None:
        output, run = self.output, self._run
        active = sum([one.output.is_active << one.output.number for one in output.job.node.proofs])
        runs_now = [job.run for job in output.owners if job.run] if output.is_active else []
        if runs_now and not run:
            run = self._run = runs_now[0]
        if run and run in runs_now:
            self._on_ms += passed_ms
            self._newcomers = run.life.mask & ~run.life.earlier
            self._owed_ms, self._beside = (self._owed_ms + passed_ms) * (not runs), active
        elif run and self._is_in_doubt():
            if (
                active & ~self._beside
                or off_ms >= self._allowed_ms
                or output.is_active
                and not runs
            ):
                from board.app.failed_load import note_lack

                run.fall_short("pin %d had no proof for most of a step" % output.number)
                note_lack(self, self._newcomers)
            elif not runs:
                return
        if run not in runs_now:
            self._run, self._on_ms, self._owed_ms = None, 0, 0
        if run:
            run.report(DOUBT, 1 << output.number, self._is_in_doubt())

    def _runs(self) -> bool:
        try:
            found = self._read()
        except Exception:  # a sensor that fails proves nothing
            return False
        return bool(found) and not hasattr(found, "send")  # nor does a coroutine

    async def _is_undriven(self) -> bool:
        """Whether no board can have the output on, or another one that may share its sensor."""
        job = self.output.job
        if any([output.is_active for output in job.outputs]):
            return False
        if self.output.taking or job.schedule and job.schedule.record.result != "running":
            return True
        if job.ttl_s and not job.paused_s:  # It has a holder, which is the one to know.
            return False
        try:
            return not holder_in(await job.new_taking(10).look())[2]
        except ClusterError:
            return False

    def report(self) -> None:
        output, fault = self.output, NO_PROOF if self.lacking else STUCK * self._is_stuck
        if fault != self._fault:
            output.job.node.events("proof", pin=output.number, fault=fault or "none")
            for job in self.jobs:
                job.fault = ""
            self._fault, self.jobs = fault, [output.job] + output.owners
        for job in self.jobs if fault else ():  # again, since the job may have several proofs
            job.fault = NO_PROOF if job.fault == NO_PROOF else fault
