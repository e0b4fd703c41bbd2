"""Judges what takeovers have cost a run (rule 4). Loaded with replay.py.

A board books its progress ahead, so the records prove only what lies `ttl_s` before the booking, or
before the recorded step. The rest of the booking is *lost*: no board repeats it, and none may have
done it. The run's tally (ledger.py) adds that up over all takeovers.

A run that has lost over half of a step falls short. The rounds of a loop count as one step: those
are sleeps in a row with the same outputs and mark, which are equally long, or all short.
"""

from raft.app.schedules.life import LONG_MS, fall_short
from raft.interpreter import MAY_PROVE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    from raft.app.schedules import GuardedOutput
    from raft.app.schedules.detour import Load
    from raft.app.schedules.life import Life

SHORT = "a takeover may have cost most of a step"
NOTICE_MS = 1000  # beside `proof_s`, within which a board gives way


class Losses:
    """Follows the steps of one resumed run. replay.Replay describes the arguments."""

    _mask = _round_ms = 0  # the present step's outputs, and the length of its last sleep
    _is_marked = False
    _length_ms = _lost_ms = 0  # of the present step so far

    def __init__(self, life: "Life", loads: "Sequence[Load]", has_outputs: bool) -> None:
        self._life, self._loads, self._has_outputs = life, loads, has_outputs

    def begin_sleep(self, mask: int, length_ms: int, is_marked: bool, repeated: int) -> None:
        """repeated: the outputs that get their last step again, as an unmarked lead time."""
        if not length_ms:
            return
        is_round = length_ms == self._round_ms or max(length_ms, self._round_ms) < LONG_MS
        if mask != self._mask or is_marked != self._is_marked or not is_round:
            self.end_step(bool(repeated) and not self._mask & ~repeated)
        self._mask, self._round_ms, self._is_marked = mask, length_ms, is_marked
        self._length_ms += length_ms

    def note_place(
        self, left_ms: int, beyond_ms: int, on_times: "Sequence[tuple[GuardedOutput, int]]"
    ) -> None:
        """This is the recorded sleep. beyond_ms: by which the booking reaches past it."""
        life, passed_ms = self._life, self._length_ms - left_ms
        lost_ms = counted_ms = max(0, life.lost_ms - life.judged_ms - beyond_ms)
        if MAY_PROVE:
            for output, on_ms in on_times:
                # Only a board that has gone on for longer than `proof_s` has certainly had proof.
                if output.proof_ms and on_ms - counted_ms < output.proof_ms + NOTICE_MS:
                    lost_ms = max(lost_ms, min(on_ms, passed_ms))
        self._lost_ms = min(lost_ms, passed_ms)
        life.lost_ms += lost_ms - counted_ms
        life.judged_ms += lost_ms - self._lost_ms

    def lose(self, ms: int) -> None:
        """That much of the present step is lost. The tally has it already."""
        self._lost_ms += ms

    def forgive(self) -> None:
        """What the present step has lost is made up."""
        self._life.judged_ms += self._lost_ms
        self._lost_ms = 0

    def is_short(self) -> bool:
        """Whether the present step is. A takeover itself is a pause of all guarded outputs."""
        is_pause = not self._mask and (self._life.trail or self._has_outputs)
        return 2 * self._lost_ms > self._length_ms and not is_pause

    def end_step(self, is_repeated: bool = False) -> None:
        life = self._life
        if self.is_short() and not is_repeated:
            if MAY_PROVE and life.lacking and self._loads:
                fall_short(life, "pin %d had no proof for most of a step" % self._loads[0].pin)
            fall_short(life, SHORT)
        self.forgive()
        self._length_ms = 0
