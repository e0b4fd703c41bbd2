"""The part of a run's life (life.py) that brings it to where the last board has left it.

The function is called from its beginning. Its steps return at once, and its outputs stay off, until
it comes to the recorded place with the same trail. Of that step it does what the booked progress
leaves. If the booking reaches past the step, later steps are shortened by the rest.

leads.py says in which order the outputs go on again, and losses.py whether the run can be done.
"""

from raft.app.schedules.ledger import OVERLAP
from raft.app.schedules.life import REPLAYING, RUNNING, end, fall_short
from raft.app.schedules.losses import SHORT, Losses
from raft.interpreter import MAY_MARK, MAY_PROVE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    from raft.app.schedules import GuardedOutput
    from raft.app.schedules.detour import Load
    from raft.app.schedules.leads import Lead, Leads
    from raft.app.schedules.life import Life

OUTSIDE = "a resumed run waits outside run.sleep()"


class Replay:
    """place: the one that the last board has stored (ledger.py). outputs: all of the board's, which
    it only reads. loads: those that have lacked proof on earlier boards. has_outputs: whether the
    run's lock guards any.
    """

    _leads: "Leads | None" = None  # Its code is loaded only once a step can be a lead time.
    _mask = 0  # the outputs of the present step
    _deferred = 0  # the outputs that have been kept off since, beyond the recorded place
    _held_ms = 0  # for which lead times have kept outputs off, at the cost of their steps
    _stuck_s = 0  # for which the function has waited outside a step, while outputs were kept off
    _is_marked = False  # whether the present step has repeat=True
    _has_begun = False  # whether the function has slept since it last switched an output on

    def __init__(
        self,
        life: "Life",
        place: "Sequence[int]",
        outputs: "Sequence[GuardedOutput]",
        loads: "Sequence[Load]",
        has_outputs: bool,
    ) -> None:
        self._life, self._outputs, self._loads = life, outputs, loads
        _, _, self._step, self._trail, end_ms, self._length_ms = place
        self._skip_ms = life.slept_ms - end_ms  # beyond the recorded step; if negative, its rest
        self._skipped: dict[int, int] = {}  # by its bit: for how many ms a pin would have been on
        self._losses = Losses(life, loads, has_outputs)

    def start_step(self, length_ms: int, repeat: "bool | None", mask: int) -> int:
        """Set what is left of the step in `life.left_ms`, and return its length."""
        life, losses = self._life, self._losses
        self._mask, self._stuck_s, self._is_marked = mask, 0, bool(repeat)
        # A lead time is marked, or has another output after it.
        if not self._leads and (repeat or len(self._outputs) > 1):
            from raft.app.schedules.leads import Leads

            self._leads = Leads()
        if self._deferred & ~mask:  # They were to be on between two steps.
            fall_short(life, SHORT)
        self._deferred = 0
        if life.step == self._step:
            length_ms = min(length_ms, self._length_ms)
        left_ms = length_ms - self._skip(length_ms) if life.phase == REPLAYING else length_ms
        if self._leads:
            self._leads.begin_step(mask, repeat, length_ms)
        lead = self._lead(mask)
        repeated = lead.allowed if lead and not lead.is_marked else 0
        losses.begin_sleep(mask, length_ms, bool(repeat), repeated)
        if life.step == self._step:
            losses.note_place(left_ms, self._skip_ms, self._on_times())
        elif life.step > self._step:
            losses.lose(length_ms - left_ms)
        if MAY_MARK and life.step >= self._step and repeat:
            left_ms = length_ms
            losses.forgive()
        if self._leads:
            self._leads.owe(length_ms - left_ms)
        if left_ms:
            self._go_on()
        self._has_begun |= length_ms > 0 and life.step >= self._step
        life.left_ms = left_ms
        return length_ms

    def _lead(self, mask: int) -> "Lead | None":
        return self._leads.first(mask) if self._leads else None

    def _on_times(self) -> "list[tuple[GuardedOutput, int]]":
        """The outputs of the present step, each with the ms on that were skipped."""
        outputs = [one for one in self._outputs if self._mask >> one.number & 1]
        return [(one, self._skipped.get(1 << one.number, 0)) for one in outputs]

    def forget(self, bit: int) -> None:
        """The function has switched that output off."""
        self._skipped[bit] = 0

    def _skip(self, ms: int) -> int:
        """How much of a step of that length is done."""
        life = self._life
        if life.sleepers > 1:
            end(life, OVERLAP)
        if life.step == self._step:
            if life.trail != self._trail:
                end(life, "it came to another place when it was resumed")
            ms = min(ms, self._length_ms + self._skip_ms)
            self._skip_ms = max(0, self._skip_ms)
        elif life.step > self._step:
            ms = min(ms, self._skip_ms)
            self._skip_ms -= ms
        # An output stays off at its limit, also if its board failed before it could record that.
        for output, on_ms in self._on_times():
            self._skipped[1 << output.number] = on_ms + ms
            if life.step >= self._step and 0 < output.max_on_ms < on_ms + ms:
                end(life, "pin %d was on for longer than max_on_s" % output.number)
        return ms

    def _go_on(self) -> None:
        """Some of the present step is left."""
        life, mask = self._life, self._mask
        if self._leads:
            obstacle = MAY_MARK and self._priming_obstacle(self._leads) or self._leads.obstacle()
            if obstacle:
                end(life, obstacle)
        if life.phase == REPLAYING:
            life.phase = RUNNING
        # Boards that had no proof may have used a step up.
        if MAY_PROVE and life.lacking and mask and mask & life.lacking != life.lacking:
            if life.is_short and not life.detour:
                for load in self._loads:
                    load.go_around(life, life.lacking, 0)
            if not life.detour:
                life.lacking = 0

    def _priming_obstacle(self, leads: "Leads") -> str:
        for lead in leads.primings():
            for one in self._outputs:
                is_possible = one.taking and not 0 < one.max_on_ms < lead.length_ms + lead.owed_ms
                if (lead.primers & ~self._mask) >> one.number & 1 and not is_possible:
                    return "pin %d can't get its marked step again" % one.number
        return ""

    def defers(self, bit: int, wanted: int) -> bool:
        """The function switches that output on. Returns whether its next step has to decide."""
        life, self._has_begun = self._life, False
        is_held = (
            bit & ~self.allowed(wanted)
            or MAY_MARK
            and self._leads
            and self._leads.awaits_followers()
        )
        is_deferred = life.phase == REPLAYING or bool(life.lacking or is_held)
        if is_deferred and life.step >= self._step:
            self._deferred |= bit & ~self._mask
        return is_deferred

    def allowed(self, mask: int) -> int:
        """Those of the outputs that no lead time holds back."""
        lead = self._lead(mask & ~self._life.primers if MAY_MARK else mask)
        return mask & lead.allowed if lead else mask

    def prime(self) -> int:
        """Return the outputs of the present step, with the primers that it is owed now."""
        life, lead = self._life, self._lead(self._mask)
        life.owed_ms = lead.owed_ms if lead else 0
        if MAY_MARK:
            life.primers = lead.primers & ~self._mask if lead else 0
            return self._mask | life.primers
        return self._mask

    def progress(self, passed_ms: int, left_ms: int, active: int) -> int:
        """How much of the time that has passed counts for the step, which had that much left."""
        life, leads, lead = self._life, self._leads, self._lead(self._mask)
        if leads:
            leads.pay(active, passed_ms)
            if MAY_MARK and lead is not self._lead(self._mask):
                life.pins &= ~life.primers
                life.primers = 0
            if MAY_MARK and lead and (lead.is_marked or self._is_marked):
                return 0
            if lead:
                leads.owe(passed_ms)
                self._held_ms += passed_ms
                self._losses.lose(passed_ms)
                life.lost_ms += passed_ms
                if passed_ms >= left_ms or self._held_ms > 1000 * life.ahead_s:
                    fall_short(life, "a lead time shortened it: use repeat=True")
        if MAY_MARK and passed_ms >= left_ms and self._skip_ms > 0 and life.phase == RUNNING:
            life.phase = REPLAYING  # The booking reaches past this step, which was repeated.
        return passed_ms

    def check_waiting(self, wanted: int) -> None:
        """Call each second. The function may wait for what only its outputs can bring about."""
        life = self._life
        if not life.sleepers and wanted & ~life.pins:
            self._stuck_s += 1
            if self._stuck_s > (life.ahead_s if life.phase == REPLAYING else 1):
                end(life, OUTSIDE)

    def finish(self) -> None:
        """The function has returned. The booking beyond its end is no loss."""
        life, beyond_s = self._life, max(0, self._skip_ms) // 1000
        if life.phase == REPLAYING and not self._has_begun:
            return end(life, "nothing was left to resume")
        self._losses.end_step()
        life.done_s -= beyond_s
        life.lost_ms -= 1000 * beyond_s
