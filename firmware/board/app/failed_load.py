"""What follows when an output has had no proof (proof.py). Loaded for that.

The board's relay may be dead, so the board gives way first. If the job comes back and the proof is
still missing, the load has failed. The board then keeps the job for the outputs that can *stand
in*: those with a proof by the same sensor, as other zones have, or else all with `stands_in=True`,
such as two pumps. Any other output may depend on the failed load, and stays off. A run only gets
the event, and its life decides (raft/app/schedules/detour.py).

A board that has lacked proof and gets it again says so at `_proof/PIN/LOCK`, as the padded list
[1, a random number, the pins that were on]. The others then stop reporting those pins.
"""

from raft.app.locks.job import UNPROVED
from raft.app.schedules.detour import Load
from raft.app.schedules.life import NO_PROOF, PROOF
from raft.interpreter import draw, sleep_ms, ticks_diff, ticks_ms
from raft.requests import ClusterError
from raft.state.job_keys import REPAIR_PREFIX, REPAIR_SIZE
from raft.state.kv import MAX_KEY
from raft.state.padded import fields_in, padded

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.app.outputs import Output
    from board.app.proof import Proof
    from raft.app.locks.job import Job

REPAIR_MS = 2000
POLL_MS = 20
RELEASE_MS = 2000  # within which a board that gives way has given its lock back
FIRST_BAR_MS, MAX_BAR_MS = 30000, 600000  # until an exclusive job's failed output is tried again
MAX_STEP_MS = 3600000  # of a failed step whose output has no `max_on_s`


def give_up(proof: "Proof", unproved_ms: int) -> None:
    """The output has been on for that long without proof."""
    output, has_lacked = proof.output, bool(proof.lacking)
    runs = [job.run for job in output.owners if job.run]
    if not runs:
        note_lack(proof, 0)
        return _give_up_output(proof, has_lacked)
    wanted = _mask(runs[0].job.owned())
    note_lack(proof, wanted & ~runs[0].life.earlier or wanted)
    for run in runs:
        run.report(NO_PROOF, load_of(proof), unproved_ms)
    if not any([run.life.detour for run in runs]):
        output.rest()


def load_of(proof: "Proof") -> Load:
    output = proof.output
    stand_ins, outputs = _mask(_stand_ins(proof)), _mask(output.job.outputs)
    return Load(output.number, stand_ins, outputs, _proved(proof), output.max_on_ms or MAX_STEP_MS)


def note_lack(proof: "Proof", newcomers: int) -> None:
    has_lacked = proof.lacking
    proof.lacking |= _suspects(proof, newcomers)
    proof.report()
    if not has_lacked:
        proof.output.job.node.beside("proof", _await_repair, proof)


def note_repair(proof: "Proof") -> None:
    """It has proof while its output is on."""
    job = proof.output.job
    active = _mask(job.neighbours(), True)
    for owner in proof.output.owners:
        if owner.run:
            owner.run.report(PROOF, active)
    if proof.lacking & active:
        value = padded((1, draw(1, 9999999), proof.lacking & active), REPAIR_SIZE)
        proof.lacking &= ~active
        job.node.beside("proof", job.try_put, _key(proof.output), value)
    proof.bar_ms = 0


async def _await_repair(proof: "Proof") -> None:
    seen: "bytes | None" = b""
    while proof.lacking:
        try:
            value = await proof.output.job.stored(_key(proof.output), False)
            if seen not in (b"", value):
                proof.lacking &= ~(fields_in(value, (1, 0, 0)) or (1, 0, 0))[2]
            seen = value
        except ClusterError:
            pass
        await sleep_ms(REPAIR_MS)


def _key(output: "Output") -> bytes:
    return (REPAIR_PREFIX + b"%d/" % output.number + output.job.key)[:MAX_KEY]


def _mask(outputs: list, is_active: bool = False) -> int:
    return sum([1 << one.number for one in outputs if one.is_active or not is_active])


def _suspects(proof: "Proof", newcomers: int) -> int:
    """A pump has no flow behind a dead valve either, unless that valve has a proof of its own."""
    return 1 << proof.output.number | newcomers & ~_proved(proof)


def _proved(proof: "Proof") -> int:
    return _mask([one.output for one in proof.output.job.node.proofs])


def _stand_ins(proof: "Proof") -> list:
    """These include its own output."""
    job = proof.output.job
    return [
        one.output
        for one in job.node.proofs
        if one.output.job is job
        if one is proof or _are_alike(one, proof)
    ]


def _are_alike(one: "Proof", other: "Proof") -> bool:
    if one.stands_in is None and other.stands_in is None:
        return one.sensor == other.sensor and one.output.proof_ms == other.output.proof_ms
    return bool(one.stands_in and other.stands_in)


# An exclusive job, or a lock around a block


def _give_up_output(proof: "Proof", has_lacked: bool) -> None:
    output = proof.output
    others = [
        one for one in _stand_ins(proof) if one is not output and not one.bars >> one.number & 1
    ]
    is_needed = any([one.owners for one in others])
    # With `rotate`, a board gets its turn again although other boards have proof.
    if not others or output.job.rotates and not (has_lacked and is_needed):
        output.taking.give_way(UNPROVED % output.number)
    elif has_lacked and (is_needed or proof.bar_ms < MAX_BAR_MS):
        proof.bar_ms = min(max(FIRST_BAR_MS, 2 * proof.bar_ms), MAX_BAR_MS)
        _bar(proof, True)
        return output.job.node.beside("proof", _keep_off, proof)
    else:
        proof.bar_ms = 0
        output.taking.give_way(UNPROVED % output.number)
        output.job.node.beside("proof", _end_pause, output.job)
    output.rest()


async def _end_pause(job: "Job") -> None:
    """The other boards get their try first, but no pause keeps the stand-ins waiting."""
    await sleep_ms(RELEASE_MS)
    if job.state == "failed":
        job.start_over()


async def _keep_off(proof: "Proof") -> None:
    taking, began = proof.output.taking, ticks_ms()
    try:
        while taking and taking.left_ms() > 0 and ticks_diff(ticks_ms(), began) < proof.bar_ms:
            _bar(proof, taking is proof.output.taking)
            await sleep_ms(POLL_MS)
    finally:
        _bar(proof, False)


def _bar(proof: "Proof", is_failed: bool) -> None:
    """Keep the failed output off; and all, while the app wants it and one that can't stand in.

    That one may need the failed load, and the stand-ins may need that one, as a pump its valve.
    """
    output, stand_ins = proof.output, _stand_ins(proof)
    bit = 1 << output.number
    is_mixed = any([one.owners and one not in stand_ins for one in output.job.outputs])
    for one in output.job.outputs:
        if is_failed and (one is output or output.owners and (is_mixed or one not in stand_ins)):
            if not one.bars:
                one.suspend()
            one.bars |= bit
        elif one.bars & bit:
            one.bars -= bit
            if one.owners and one.taking and one.taking.left_ms() > 0:
                one.switch_on()
