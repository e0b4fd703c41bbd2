"""Brings a resumed run (resume.py) to where the last board has left it. Loaded for that.

The function is called from its beginning. Its steps return at once, and its outputs stay off, until
it comes to the recorded place with the same trail. Of that step it does what the booked progress
leaves. If the booking reaches past the step, later steps are shortened by the rest.

leads.py says in which order the outputs go on again, and losses.py whether the run can be done.
"""

from raft.app.schedules.ledger import OVERLAP
from raft.app.schedules.losses import SHORT, Losses
from raft.app.schedules.run import REPLAYING, RUNNING
from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

OUTSIDE = "a resumed run waits outside run.sleep()"


class NoLeads:
    """Stands in for leads.Leads while no step can be a lead time, which saves that code's heap."""

    def first(self, *args: object) -> tuple:
        return ()

    begin_step = owe = pay = obstacle = primings = first


class Replay:
    """Of one resume.ResumableRun. place: see ledger.py."""

    _held_ms = 0  # for which lead times have kept outputs off, at the cost of their steps
    _mask = _stuck_polls = 0  # The former has the outputs of the present step.
    _deferred = 0  # the outputs that have been kept off since, beyond the recorded place
    _primers: tuple = ()  # the outputs that are on only for a lead time
    _is_marked = False  # whether the present step has repeat=True
    _has_begun = False  # whether the function has slept since it last switched an output on

    def __init__(self, run, place) -> None:
        keep(__name__)  # Otherwise each resumed run would have its own copy of this code.
        self._run = run
        _, _, self._step, self._trail, end_ms, self._length_ms = place
        self._skip_ms = run.slept_ms - end_ms  # beyond the recorded step; if negative, its rest
        self._leads: "Any" = NoLeads()
        self._losses = Losses(run)

    def start_step(self, length_ms: int, repeat) -> tuple:
        """Returns the step's length, and what is left of it."""
        run, self._stuck_polls, self._is_marked = self._run, 0, bool(repeat)
        # A lead time is marked, or has another output after it.
        if type(self._leads) is NoLeads and (repeat or len(self._outputs(-1)) > 1):
            from raft.app.schedules.leads import Leads

            self._leads = Leads()
        leads, losses, self._mask = self._leads, self._losses, run.mask()
        if self._deferred & ~self._mask:  # They were to be on between two steps.
            run.fall_short(SHORT)
        self._deferred = 0
        if run.step == self._step:
            length_ms = min(length_ms, self._length_ms)
        left_ms = length_ms - self._skip(length_ms) if run.state == REPLAYING else length_ms
        leads.begin_step(self._mask, repeat, length_ms)
        lead = leads.first(self._mask)
        losses.begin_sleep(self._mask, length_ms, lead.allowed if lead else 0)
        if run.step == self._step:
            losses.note_place(left_ms, self._skip_ms)
        elif run.step > self._step:
            losses.lose(length_ms - left_ms)
        if run.step >= self._step and repeat:
            left_ms = length_ms
            losses.forgive()
        leads.owe(length_ms - left_ms)
        if left_ms:
            self._go_on()
        self._has_begun |= length_ms > 0 and run.step >= self._step
        return length_ms, left_ms

    def _go_on(self) -> None:
        """Some of the present step is left."""
        run = self._run
        obstacle = self._leads.obstacle()
        for lead in self._leads.primings():
            for output in self._outputs(lead.primers & ~self._mask):
                if not output.taking or 0 < output.max_on_ms < lead.length_ms + lead.owed_ms:
                    obstacle = "pin %d can't get its marked step again" % output.number
        if obstacle:
            run.cut(obstacle)
        if run.state == REPLAYING:
            run.state = RUNNING
        # Boards that had no proof may have used a step up.
        if run.lacking and self._mask and self._mask & run.lacking != run.lacking:
            for proof in run.proofs if run.is_short and not run.detour else ():
                proof.go_around(run)
            run.lacking *= bool(run.detour)

    def _outputs(self, mask: int) -> list:
        jobs = self._run.job.node.known_jobs.values()
        return [output for job in jobs for output in job.outputs if mask >> output.number & 1]

    def _skip(self, ms: int) -> int:
        """How much of a step of that length is done."""
        run = self._run
        if run.sleepers > 1:
            run.cut(OVERLAP)
        if run.step == self._step:
            if run.trail != self._trail:
                run.cut("it came to another place when it was resumed")
            ms = min(ms, self._length_ms + self._skip_ms)
            self._skip_ms = max(0, self._skip_ms)
        elif run.step > self._step:
            ms = min(ms, self._skip_ms)
            self._skip_ms -= ms
        self._count_on_time(ms)
        return ms

    def _count_on_time(self, ms: int) -> None:
        """An overrun is final, also if its board failed before it could record that."""
        run = self._run
        for output in run.job.owned():
            output.skipped_ms += ms
            if run.step >= self._step and 0 < output.max_on_ms < output.skipped_ms:
                run.cut("pin %d was on for longer than max_on_s" % output.number)

    def is_complete(self) -> bool:
        """For a function that has returned: whether its last step has had enough."""
        return (self._run.state != REPLAYING or self._has_begun) and not self._losses.is_short()

    def finish(self) -> bool:
        """Returns whether the function has come to its place. The booking beyond it is no loss."""
        run, beyond_s = self._run, max(0, self._skip_ms) // 1000
        if run.state == REPLAYING and not self._has_begun:
            return False
        self._losses.end_step()
        run.done_s -= beyond_s
        run.lost_ms -= 1000 * beyond_s
        return True

    def defers(self, output) -> bool:
        """The function switches that output on. After a lack of proof, its next step decides."""
        run, self._has_begun = self._run, False
        if run.state == REPLAYING and run.step >= self._step:
            self._deferred |= 1 << output.number & ~self._mask
        return self.holds_back(output) or bool(run.lacking)

    def holds_back(self, output) -> bool:
        lead = self._leads.first(self._run.mask())
        return self._run.state == REPLAYING or bool(lead and not lead.allowed >> output.number & 1)

    def switch_on(self, pause_ms: int) -> int:
        """Switch on what no longer has to wait. Returns how much of that pause may pass now."""
        run, lead = self._run, self._leads.first(self._mask)
        if lead and lead.primers and not self._primers:
            self._primers = tuple(self._outputs(lead.primers & ~self._mask))
            for output in self._primers:
                output.owners.append(run.job)
        for output in run.job.owned():
            if not (run.detour or self.holds_back(output)):
                output.switch_on()
        return min(pause_ms, lead.owed_ms) if lead else pause_ms

    def _end_priming(self) -> None:
        for output in self._primers:
            output.owners = [job for job in output.owners if job is not self._run.job]
            if not output.owners:
                output.rest()
        self._primers = ()

    def progress(self, passed_ms: int, left_ms: int) -> int:
        """How much of the time that has passed counts for the step, which had that much left."""
        run = self._run
        lead = self._leads.first(self._mask)
        self._leads.pay(sum([one.is_active << one.number for one in run.job.owned()]), passed_ms)
        if lead is not self._leads.first(self._mask):
            self._end_priming()
        if lead and (lead.is_marked or self._is_marked):
            return 0
        if lead:
            self._leads.owe(passed_ms)
            self._held_ms += passed_ms
            self._losses.lose(passed_ms)
            run.lost_ms += passed_ms
            if passed_ms >= left_ms or self._held_ms > 1000 * run.taking.ttl_s:
                run.fall_short("a lead time shortened it: use repeat=True")
        if passed_ms >= left_ms and self._skip_ms > 0 and run.state == RUNNING:
            run.state = REPLAYING  # The booking reaches past this step, which was repeated.
        return passed_ms

    def check_progress(self) -> None:
        """Call each second. The function may wait for what only its outputs can bring about."""
        keep(__name__)
        keep("raft.app.schedules.leads")
        run = self._run
        waiting = [one for one in run.job.owned() if run.lacking and not one.is_active]
        if not run.sleepers and (waiting or any(map(self.holds_back, run.job.owned()))):
            self._stuck_polls += 1
            if self._stuck_polls > (run.taking.ttl_s if run.state == REPLAYING else 1):
                run.stop(OUTSIDE, "cut")
