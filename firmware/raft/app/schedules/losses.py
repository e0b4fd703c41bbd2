"""Judges what takeovers have cost a run (rule 4). Loaded with replay.py.

A board books its progress ahead, so the records prove only what lies `ttl_s` before the booking, or
before the recorded step. The rest of the booking is *lost*: no board repeats it, and none may have
done it. The run's tally (ledger.py) adds that up over all takeovers.

A run that has lost over half of a step falls short. The rounds of a loop count as one step: those
are sleeps in a row with the same outputs, which are equally long, or all short.
"""

from raft.app.schedules.run import PLANNED_S

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.resume import ResumableRun

SHORT = "a takeover may have cost most of a step"
NOTICE_MS = 1000  # beside `proof_s`, within which a board gives way


class Losses:
    """Follows the steps of one resumed run."""

    _mask = _round_ms = 0  # the present step's outputs, and the length of its last sleep
    _length_ms = _lost_ms = 0  # of the present step so far

    def __init__(self, run: "ResumableRun") -> None:
        self._run = run

    def begin_sleep(self, mask: int, length_ms: int, repeated: int) -> None:
        """repeated: the outputs that get their last step again, as a lead time."""
        if not length_ms:
            return
        is_round = length_ms == self._round_ms or max(length_ms, self._round_ms) < 1000 * PLANNED_S
        if mask != self._mask or not is_round:
            self.end_step(bool(repeated) and not self._mask & ~repeated)
        self._mask, self._round_ms = mask, length_ms
        self._length_ms += length_ms

    def note_place(self, left_ms: int, beyond_ms: int) -> None:
        """This is the recorded sleep. beyond_ms: by which the booking reaches past it."""
        run, passed_ms = self._run, self._length_ms - left_ms
        lost_ms = counted_ms = max(0, run.lost_ms - run.judged_ms - beyond_ms)
        for output in run.job.owned():
            # Only a board that has gone on for longer than `proof_s` has certainly had proof.
            proof_ms = getattr(output, "proof_ms", 0)
            if proof_ms and output.skipped_ms - counted_ms < proof_ms + NOTICE_MS:
                lost_ms = max(lost_ms, min(output.skipped_ms, passed_ms))
        self._lost_ms = min(lost_ms, passed_ms)
        run.lost_ms += lost_ms - counted_ms
        run.judged_ms += lost_ms - self._lost_ms

    def lose(self, ms: int) -> None:
        """That much of the present step is lost. The tally has it already."""
        self._lost_ms += ms

    def forgive(self) -> None:
        """What the present step has lost is made up."""
        self._run.judged_ms += self._lost_ms
        self._lost_ms = 0

    def is_short(self) -> bool:
        """Whether the present step is. A takeover itself is a pause of all guarded outputs."""
        run = self._run
        is_pause = not self._mask and (run.trail or run.taking.observer.outputs)
        return 2 * self._lost_ms > self._length_ms and not is_pause

    def end_step(self, is_repeated: bool = False) -> None:
        run = self._run
        if self.is_short() and not is_repeated:
            pins = [one.output.number for one in run.proofs if run.lacking >> one.output.number & 1]
            run.fall_short("pin %d had no proof for most of a step" % pins[0] if pins else SHORT)
        self.forgive()
        self._length_ms = 0
