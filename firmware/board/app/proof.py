"""Compares an output with the proof that its load runs. Loaded if the app has one.

The job's `fault` becomes NO_PROOF if the output is on without it, and STUCK if there is proof while
no board can be driving the load. The proof is read four times a second. A resumed run counts as cut
if it ends before any proof.
"""

import machine

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.locks.job import GiveWay
from raft.locks.locking import holder_in
from raft.requests import ClusterError

NO_PROOF, STUCK = "no_proof", "stuck"
UNPROVED = "it had no proof after it was resumed"
POLL_MS = 250
MAX_S = 3600


class Proof:
    """Of one outputs.Output. proof: a pin's number, a Pin or a function. Raises ValueError."""

    def __init__(self, node, output, proof, proof_s) -> None:
        if not (isinstance(proof_s, (int, float)) and 1 <= proof_s <= MAX_S):
            raise ValueError("proof_s is 1 to %d seconds: %.20r" % (MAX_S, proof_s))
        if type(proof) is int and proof != output.number:
            proof = machine.Pin(proof, machine.Pin.IN, machine.Pin.PULL_DOWN)  # for a broken wire
        if not callable(proof):
            raise ValueError("proof is another pin or a function: %.20r" % (proof,))
        self._output, self._read, self._allowed_ms = output, proof, int(1000 * proof_s)
        output.proof_ms = self._allowed_ms  # for raft/schedules/replay.py
        self._lacks_proof = self._is_stuck = False
        self._fault, self._jobs = "", []  # that it has reported, and to which jobs
        node.beside("proof", self._watch)

    async def _watch(self) -> None:
        output, before = self._output, ticks_ms()
        unproved_ms = stuck_ms = off_ms = 0  # the first adds up over short pulses
        while True:
            await sleep_ms(POLL_MS)
            now, is_on, runs = ticks_ms(), output.is_active, self._runs()
            passed_ms, before = ticks_diff(now, before), now
            off_ms = 0 if is_on else min(off_ms + passed_ms, self._allowed_ms)
            if runs and off_ms < self._allowed_ms:  # later, it is another board's doing
                unproved_ms = 0
                self._lacks_proof = self._lacks_proof and not is_on
            elif is_on:
                unproved_ms += min(passed_ms, 2 * POLL_MS)  # it may have gone on only just now
            if unproved_ms > self._allowed_ms:
                self._give_way()
                unproved_ms, self._lacks_proof = 0, True
            elif is_on:
                self._judge_resumed_runs(runs)
            stuck_ms = stuck_ms + passed_ms if runs and await self._is_undriven() else 0
            self._is_stuck = runs and (self._is_stuck or stuck_ms > self._allowed_ms)
            self._report(NO_PROOF if self._lacks_proof else STUCK * self._is_stuck)

    def _judge_resumed_runs(self, has_proof: bool) -> None:
        """The rest of a run may be shorter than `proof_s`. It counts as done only with proof."""
        for job in self._output.owners:
            run = job.run
            if run and run.done_s and not run.has_proof and run.shortfall in ("", UNPROVED):
                run.has_proof = has_proof
                run.fall_short("" if has_proof else UNPROVED)

    def _runs(self) -> bool:
        try:
            found = self._read()
        except Exception:  # a sensor that fails proves nothing
            return False
        return bool(found) and not hasattr(found, "send")  # nor does a coroutine

    async def _is_undriven(self) -> bool:
        """Whether no board can have the output on, or another one that may share its sensor."""
        job = self._output.job
        if any([output.is_active for output in job.outputs]):
            return False
        if self._output.taking or job.schedule and job.schedule.record.result != "running":
            return True
        if job.ttl_s and not job.paused_s:  # It has a holder, which is the one to know.
            return False
        try:
            return not holder_in(await job.new_taking(10).look())[2]
        except ClusterError:
            return False

    def _give_way(self) -> None:
        output = self._output
        self._report(NO_PROOF)
        reason = "pin %d has no proof that its load runs" % output.number
        runs = [job.run for job in output.owners if job.run]
        for run in runs:
            run.error = GiveWay(reason)
            run.stop(reason, "failed")  # unless another board can do the rest
        if not runs:
            output.taking.give_way(reason)
        output.rest()

    def _report(self, fault: str) -> None:
        output = self._output
        if fault != self._fault:
            output.job.node.events("proof", pin=output.number, fault=fault or "none")
            for job in self._jobs:
                job.fault = ""
            self._fault, self._jobs = fault, [output.job] + output.owners
        for job in self._jobs if fault else ():  # again, since the job may have several proofs
            job.fault = NO_PROOF if job.fault == NO_PROOF else fault
