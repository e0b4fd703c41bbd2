"""Compares an output with the proof that its load runs. Loaded if the app has one.

The job's `fault` becomes NO_PROOF if the output is on without it, and STUCK if there is proof while
no board can be driving the load.
"""

import machine

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.requests import ClusterError

NO_PROOF, STUCK = "no_proof", "stuck"
POLL_MS = 250
MAX_S = 3600


class Proof:
    """Of one outputs.Output. proof: a pin's number, a Pin or a function. Raises ValueError."""

    def __init__(self, node, output, proof, proof_s) -> None:
        if not (isinstance(proof_s, (int, float)) and 1 <= proof_s <= MAX_S):
            raise ValueError("proof_s is 1 to %d seconds: %.20r" % (MAX_S, proof_s))
        if type(proof) is int and proof != output.number:
            proof = machine.Pin(proof, machine.Pin.IN)
        if not callable(proof):
            raise ValueError("proof is another pin or a function: %.20r" % (proof,))
        self._output, self._read, self._allowed_ms = output, proof, int(1000 * proof_s)
        self._fault, self._jobs = "", []  # that it has reported, and to which jobs
        node.beside("proof", self._watch)

    async def _watch(self) -> None:
        output, before, since = self._output, "", ticks_ms()
        while True:
            await sleep_ms(POLL_MS)
            is_on, runs = output.is_active, self._runs()
            if runs == is_on and self._fault == (NO_PROOF if is_on else STUCK):
                self._report("")
            fault = NO_PROOF if is_on and not runs else ""
            if runs and not is_on and await self._is_undriven():
                fault = STUCK
            if fault != before or not fault:
                before, since = fault, ticks_ms()
            elif ticks_diff(ticks_ms(), since) >= self._allowed_ms:
                since = ticks_ms()
                self._report(fault)

    def _runs(self) -> bool:
        try:
            found = self._read()
        except Exception:  # a sensor that fails proves nothing
            return False
        return bool(found) and not hasattr(found, "send")  # nor does a coroutine

    async def _is_undriven(self) -> bool:
        """Whether no other board can have the output on."""
        job = self._output.job
        if self._output.taking or job.is_idle:
            return True
        if job.is_lasting:  # its holder is the one to know
            return False
        try:
            return b" " not in (await job.new_taking(10).look() or b"")
        except ClusterError:
            return False

    def _report(self, fault: str) -> None:
        output = self._output
        if fault != self._fault:
            output.job.node.events("proof", pin=output.number, fault=fault or "none")
        for job in self._jobs:
            job.fault = ""
        self._fault, self._jobs = fault, [output.job] + output.owners
        for job in self._jobs if fault else ():
            job.fault = fault
        if fault == NO_PROOF:
            reason = "pin %d has no proof that its load runs" % output.number
            runs = [job.run for job in output.owners if job.run]
            for user in runs or [output.taking]:
                user.give_way(reason)
            output.rest()
