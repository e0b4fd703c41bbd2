"""Brings a resumed run (resume.py) to where the last board has left it. Loaded for that.

The function is called from its beginning. Its steps return at once, and its outputs stay off, until
it comes to the recorded place with the same trail. Of that step it does what the booked progress
leaves. If the booking reaches past the step, later steps are shortened by the rest.

leads.py says in which order the outputs go on again.
"""

from raft.schedules.leads import CHANGED, Leads
from raft.schedules.ledger import AGAIN_PREFIX, AGAIN_SIZE, ALL_DONE_S, NO_PLACE, PLACE_PREFIX
from raft.schedules.run import REPLAYING, RUNNING
from raft.values.padded import fields_in, padded

OUTSIDE = "a resumed run waits outside run.sleep()"
OVERLAP = "its sleeps overlap"


async def replay_of(run) -> "Replay":
    """Cuts the run if the store can't tell its place."""
    place: "list | tuple | None" = fields_in(
        await run.job.stored(PLACE_PREFIX + run.job.key, False), NO_PLACE
    )
    if not (place and place[1] == run.number and place[4] - place[5] <= run.slept_ms):
        place = NO_PLACE  # before the first step
    if run.slept_ms - place[4] > 1000 * run.taking.ttl_s:
        run.cut(OVERLAP if run.done_s >= ALL_DONE_S else "its place wasn't recorded")
    replay = Replay(run, place)
    replay.is_first = await _note_takeover(run)
    return replay


async def _note_takeover(run) -> bool:
    """Returns whether it is certainly the run's first."""
    key, mark = AGAIN_PREFIX + run.job.key, padded((1, run.number), AGAIN_SIZE)
    return await run.job.stored(key, False) != mark and await run.job.try_put(key, mark)


class Replay:
    """Of one resume.ResumableRun. place: see ledger.py."""

    _held_ms = 0  # for which lead times have kept outputs off, at the cost of their steps
    _last_mask = _stuck_polls = 0
    _unserved = 0  # the outputs that no board is known to have switched on for their present step
    _is_marked = False  # whether the present step has repeat=True
    _has_begun = False  # whether some board is known to have come as far as the function is now
    is_first = False  # takeover of this run

    def __init__(self, run, place) -> None:
        self._run = run
        _, _, self._step, self._trail, end_ms, self._length_ms = place
        self._skip_ms = run.slept_ms - end_ms  # beyond the recorded step; if negative, its rest
        self._leads = Leads()

    def start_step(self, length_ms: int, repeat) -> tuple:
        """Returns the step's length, and what is left of it."""
        run, self._stuck_polls, self._is_marked = self._run, 0, bool(repeat)
        if run.step == self._step:
            length_ms = min(length_ms, self._length_ms)
            self._has_begun = self._is_proved()
        left_ms = length_ms - self._skip(length_ms) if run.state == REPLAYING else length_ms
        if run.step >= self._step and repeat:
            left_ms, self._unserved = length_ms, 0
        if run.step > self._step and self._leads.ends_short(run.mask()):
            run.cut(CHANGED)
        self._leads.begin_step(run.mask(), repeat, length_ms)
        self._leads.owe(length_ms - left_ms)
        if left_ms and self._leads.obstacle():
            run.cut(self._leads.obstacle())
        if left_ms:
            run.end_replay()
        if left_ms or length_ms and run.step != self._step:
            self._has_begun = left_ms > 0
        return length_ms, left_ms

    def _skip(self, ms: int) -> int:
        """How much of a step of that length is done."""
        run = self._run
        if run.sleepers > 1:
            run.cut(OVERLAP)
        self._check_served(ms)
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

    def _check_served(self, length_ms: int) -> None:
        """Rule 4: the booking may cover all of a short step that the last board never came to."""
        run, mask = self._run, self._run.mask()
        if self._unserved & ~mask:
            run.fall_short("a takeover has skipped a whole step")
        if length_ms:
            if run.step > self._step:
                self._unserved |= mask & ~self._last_mask
            self._last_mask = mask

    def _is_proved(self) -> bool:
        """Whether the recorded step has lasted so long that a missing proof would have ended it."""
        lasted_ms = self._length_ms + self._skip_ms - 1000 * self._run.taking.ttl_s
        needed = [getattr(output, "proof_ms", 0) for output in self._run.job.owned()]
        return not any([ms and ms + 1000 > lasted_ms for ms in needed])

    def is_complete(self) -> bool:
        """For a function that has returned: whether only the end of a step was skipped.

        Each takeover may skip `ttl_s`, so several could skip most of a short run.
        """
        return self._has_begun and self.is_first

    def finish(self) -> bool:
        """Returns `is_complete`. The booking beyond the function's end is no part of the run."""
        if self.is_complete():
            self._run.done_s -= max(0, self._skip_ms) // 1000
        return self.is_complete()

    def defers(self, output) -> bool:
        """The function switches that output on."""
        self._has_begun = False
        return self.holds_back(output)

    def holds_back(self, output) -> bool:
        lead = self._leads.first(self._run.mask())
        return self._run.state == REPLAYING or bool(lead and not lead.allowed >> output.number & 1)

    def switch_on(self, pause_ms: int) -> int:
        """Switch on what no longer has to wait. Returns how much of that pause may pass now."""
        for output in self._run.job.owned():
            if not self.holds_back(output):
                output.switch_on()
        lead = self._leads.first(self._run.mask())
        return min(pause_ms, lead.owed_ms) if lead else pause_ms

    def progress(self, passed_ms: int, left_ms: int) -> int:
        """How much of the time that has passed counts for the step, which had that much left."""
        run = self._run
        lead = self._leads.first(run.mask())
        self._leads.pay(sum([one.is_active << one.number for one in run.job.owned()]), passed_ms)
        if lead and (lead.is_marked or self._is_marked):
            return 0
        if lead:
            self._leads.owe(passed_ms)
            self._held_ms += passed_ms
            if passed_ms >= left_ms or self._held_ms > 1000 * run.taking.ttl_s:
                run.fall_short("a lead time shortened it: use repeat=True")
        if passed_ms >= left_ms and self._skip_ms > 0 and run.state == RUNNING:
            run.state = REPLAYING  # The booking reaches past this step, which was repeated.
        return passed_ms

    def check_progress(self) -> None:
        """Call each second. The function may wait for what only its outputs can bring about."""
        run = self._run
        if not run.sleepers and any([self.holds_back(output) for output in run.job.owned()]):
            self._stuck_polls += 1
            if self._stuck_polls > (run.taking.ttl_s if run.state == REPLAYING else 1):
                run.stop(OUTSIDE, "cut")
