"""Brings a resumed run (resume.py) to where the last board has left it. Loaded for that.

The function is called from its beginning. Its steps return at once, and its outputs stay off, until
it comes to the recorded place with the same trail. Of that step it does what the booked progress
leaves. If the booking reaches past the step, later steps are shortened by the rest.

A step is a *lead time* if its outputs stay on while others join them. After a replay the outputs go
on in that order again. A step with `repeat=True` gets its time in addition. A short one without
that argument, in which one output is on alone, gets it out of the time that the run has left. So no
output is on for longer than the app has asked.
"""

from raft.locks.locking import LockLost
from raft.requests import ClusterError
from raft.schedules.ledger import ALL_DONE_S, PLACE_PREFIX, unpack
from raft.schedules.run import REPLAYING, RUNNING

MAX_LEAD_MS = 30000  # a longer step is a lead time only with `repeat=True`
OUTSIDE = "a resumed run waits outside run.sleep()"
OVERLAP = "its sleeps overlap"


async def replay_of(run) -> "Replay":
    """Cuts the run if the store can't tell its place. Raises LockLost."""
    try:
        place = unpack(await run.taking.look(PLACE_PREFIX + run.job.key), (0,) * 6)
    except ClusterError as e:
        raise LockLost(str(e))
    if not (place and place[1] == run.number and place[4] - place[5] <= run.slept_ms):
        place = (0,) * 6  # before the first step
    if run.slept_ms - place[4] > 1000 * run.taking.ttl_s:
        run.cut(OVERLAP if run.done_s >= ALL_DONE_S else "its place wasn't recorded")
    return Replay(run, place)


class Replay:
    """Of one resume.ResumableRun. place: see ledger.py."""

    _held_ms = 0  # for which lead times have kept outputs off, at the cost of their steps
    _last_mask = _stuck_polls = 0
    _lead_pins = 0  # the mask of all outputs that have had a lead time

    def __init__(self, run, place) -> None:
        self._run = run
        _, _, self._step, self._trail, end_ms, self._length_ms = place
        self._skip_ms = run.slept_ms - end_ms  # beyond the recorded step; if negative, its rest
        # Each is [the mask of its outputs, ms left, whether it is repeated, what may be on then].
        self._leads: list = []

    def start_step(self, length_ms: int, repeat) -> tuple:
        """Returns the step's length, and what is left of it."""
        run, self._stuck_polls = self._run, 0
        if run.state != REPLAYING:
            return length_ms, length_ms
        if run.sleepers > 1:
            run.cut(OVERLAP)
        if run.step == self._step:
            length_ms = min(length_ms, self._length_ms)
        left_ms = length_ms - self._skip(length_ms)
        self._note_step(length_ms, repeat, left_ms)
        if left_ms and not all([lead[3] for lead in self._leads]):
            run.cut("a lead time can't be repeated as it was")
        if left_ms and run.state == REPLAYING:
            run.state = RUNNING
        return length_ms, length_ms if left_ms and repeat else left_ms

    def _skip(self, ms: int) -> int:
        """How much of a step of that length is done."""
        run = self._run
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

    def _note_step(self, length_ms: int, repeat, left_ms: int) -> None:
        mask, before = self._run.mask(), self._last_mask
        self._last_mask = mask
        if repeat and not left_ms:
            self._note_lead(mask & ~before or mask, length_ms, True)
        elif repeat is None and length_ms <= MAX_LEAD_MS and not mask & (mask - 1):
            self._note_lead(mask, length_ms, False)
        self._lead()

    def _note_lead(self, mask: int, ms: int, is_repeated: bool) -> None:
        self._lead_pins |= mask
        for lead in self._leads:
            if lead[0] == mask:
                if (is_repeated, ms) > (lead[2], lead[1]):
                    lead[1], lead[2] = ms, is_repeated
                return
        self._leads.append([mask, ms, is_repeated, self._last_mask])

    def _lead(self):
        """The first lead time that isn't over and whose outputs are still wanted, or None."""
        mask = self._run.mask()
        for lead in self._leads:
            lead[0] &= mask if lead[2] or lead[0] & mask == lead[0] else 0
            if gone := lead[3] & ~mask:
                # A valve that has replaced another opens alone, before its pump starts. But a
                # heater needs the pump that ran beside it, so any other case can't be told.
                is_clear = gone & self._lead_pins or lead[3] & mask == lead[0]
                lead[3] = lead[0] if is_clear else 0
        self._leads = [lead for lead in self._leads if lead[0] and lead[1] > 0]
        return self._leads[0] if self._leads else None

    def holds_back(self, output) -> bool:
        lead = self._lead()
        return self._run.state == REPLAYING or bool(lead and not lead[3] >> output.number & 1)

    def _is_holding(self) -> bool:
        """Whether an output that the run wants on is off."""
        return not all([output.is_active for output in self._run.job.owned()])

    def switch_on(self, pause_ms: int) -> int:
        """Switch on what no longer has to wait. Returns how much of that pause may pass now."""
        for output in self._run.job.owned():
            if not (output.is_active or self.holds_back(output)):
                output.switch_on()
        return min(pause_ms, self._leads[0][1]) if self._lead() else pause_ms

    def progress(self, passed_ms: int, left_ms: int) -> int:
        """How much of the time that has passed counts for the step, which had that much left."""
        if self._leads:
            self._leads[0][1] -= passed_ms
            if self._leads[0][2]:
                return 0
            if self._is_holding():
                self._held_ms += passed_ms
                if passed_ms >= left_ms or self._held_ms > 1000 * self._run.taking.ttl_s:
                    self._run.shortfall = "a lead time shortened it: use repeat=True"
        return passed_ms

    def check_progress(self) -> None:
        """Call each second. The function may wait for what only its outputs can bring about."""
        run = self._run
        if not run.sleepers and self._is_holding() and (self._leads or run.state == REPLAYING):
            self._stuck_polls += 1
            if self._stuck_polls > (run.taking.ttl_s if run.state == REPLAYING else 1):
                run.stop(OUTSIDE, "cut")
