"""The life of a run, as one function from its state and an event to its next state.

`advance` reads no clock, store or pin. Its driver (run.py) reports each event, and then makes the
outputs follow `Life.pins`. Only this module and its parts change a `Life`: takeover.py, replay.py
and losses.py for a resumed run, and detour.py for a load that fails.

    phase      meanwhile                         left at                   for
    STARTING   its start is being recorded       BEGIN                     RUNNING or REPLAYING
    REPLAYING  its steps pass at once, and no    the STEP where the last   RUNNING
               output goes on                    board has left it
    RUNNING    its outputs may be on
    ENDED      all of its outputs are off; any phase may lead here, and none follows

The result begins as `done`. Whatever may cost an output half of a step makes it `cut`, and a
`failed` run stays so. A run that loses its lock has no result here: the next holder resumes it or
records a cut.

A *mask* has a bit for each pin. A *step* is one call of `run.sleep`.
"""

from raft.app.schedules.ledger import ALL_DONE_S
from raft.interpreter import MAY_PROVE, MAY_REST, MAY_RESUME

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.detour import Detour
    from raft.app.schedules.replay import Replay

STARTING, REPLAYING, RUNNING, ENDED = 0, 1, 2, 3

# An event is a tuple of its type and the arguments that the comments name.
# The function causes these events.
BEGIN = 0
ON = 1  # the pin's bit
OFF = 2  # the pin's bit; the output is still wanted at this point
SLEEP = 3  # length_ms, repeat, the longest rest_ms of its outputs: the function calls `sleep`
STEP = 4  # length_ms, repeat: that step starts, after any rest of its outputs
PASSED = 5  # passed_ms, and the step's left_ms and end_ms before that
WOKE = 6  # `sleep` returns or raises
RETURNED = 7
RAISED = 8
LEFT = 9  # seconds of the run: this board leaves the rest to another one
END = 10  # reason, result
ABANDONED = 11  # reason: an overrun has cost the run its lock, so no board may resume it
# Outputs and proofs report these events. The guard's timer may report the first at any moment.
SHORT = 12  # reason: the run goes on, but can't count as done
DOUBT = 13  # the pin's bit, and whether most of its time on still waits for proof
PROOF = 14  # the mask of the board's outputs that are on while one of them has proof
# These events come while the function waits. If one ends the run, the function is cancelled.
NO_PROOF = 15  # a detour.Load, and for how many ms that was on without proof
POLL = 16  # passed_ms: it comes many times a second while `is_polled` says so
SECOND = 17
STOP = 18  # reason

PAUSE_MS = 1000  # at most, between two events PASSED; the driver's ticks wrap
LONG_MS = 10000  # of a step or a rest
BOOKINGS = 5  # of the progress, in `ttl_s`
TRAIL_PRIME = 16777213


class Life:
    """The state of one run on one board.

    done_s: the progress that a resumed run skips, otherwise 0. ahead_s: how far the run books its
    progress in advance; 0 if it can't be resumed. is_first_try: whether this board hasn't yet left
    the run to another one.
    """

    phase = STARTING
    result = "done"  # It is final once the run has ended and has no doubts.
    reason = ""  # for any other result, except an exception of the function
    pins = 0  # the mask of the outputs that should be on
    length_ms = 0  # of the latest step
    left_ms = 0  # of the step that the last STEP or PASSED was about

    # The steps so far
    mask = 0  # the outputs of the latest step that has a length
    earlier = 0  # the outputs of the steps before that one
    may_lead = False  # whether the latest step has no mark, and so may turn out to be a lead time
    has_lead = False  # whether any step was a lead time

    # Rests. From the `on()` of an output that rests, further outputs wait until the function does.
    is_gathering = False
    waits_for_rest = False  # whether the step then starts all of them together, after their rest

    # Proofs
    doubts = 0  # the mask of the pins whose proof may yet come
    lacking = 0  # the mask of the pins whose proof hasn't come, on any board
    detour: "Detour | None" = None

    # What the next board needs to resume the run (ledger.py has the place and the tally)
    step = 0  # the number of the latest step
    trail = 0  # a checksum of the outputs of each step so far
    sleepers = 0  # the steps under way; several at once leave the run without a single place
    step_place: tuple = ()
    is_short = False  # whether the run is cut even if another board finishes it
    lost_ms = 0  # of its progress, which no record proves
    counted_ms = 0  # the progress up to which losses are counted
    judged_ms = 0  # the part of `lost_ms` whose steps are judged

    # A resumed run
    replay: "Replay | None" = None
    primers = 0  # the mask of the outputs that are on only to repeat a lead time
    owed_ms = 0  # after which `pins` changes within this step; 0 if it doesn't

    def __init__(self, done_s: int, ahead_s: int, is_first_try: bool) -> None:
        self.done_s, self.ahead_s = done_s, ahead_s
        if MAY_PROVE:
            self.may_leave = is_first_try and ahead_s > 0
        self.slept_ms = 1000 * done_s  # its progress, with the time that was skipped
        self.wanted_s = done_s + ahead_s  # the progress that the record should book


def advance(life: Life, event: tuple, wanted: int, active: int, resting: int, shared: int) -> None:
    """Change the state by that event.

    The masks describe the run's outputs. wanted: those that the function has switched on. Of
    these, active: those that are on; resting: those that can't go on yet; shared: those that
    another job wants too.
    """
    cause = event[0]
    if cause == SHORT:
        return fall_short(life, event[1])
    life.pins &= wanted
    if cause == BEGIN:
        life.phase = REPLAYING if life.done_s else RUNNING
    elif cause == ON:
        _switch_on(life, event[1], wanted, active, resting)
    elif cause == OFF:
        if MAY_REST and not event[1] & active:
            _check_rests(life, resting)
        if MAY_RESUME and life.replay:
            life.replay.forget(event[1])
    elif cause == SLEEP:
        if MAY_REST and life.is_gathering:
            _plan_rest(life, event[1], event[3], active & (life.mask | shared))
        _plan_step(life, event[1], event[2], wanted)
    elif cause == STEP:
        _start_step(life, event[1], event[2], wanted)
        _go_on(life, wanted, resting)
    elif cause == PASSED:
        _pass_time(life, event[1], event[2], event[3], active)
        _go_on(life, wanted, resting)
    elif cause == RETURNED:
        if MAY_REST:
            _check_rests(life, resting)
        if MAY_RESUME and life.replay:
            life.replay.finish()
        end(life, life.reason, life.result)
    elif cause == RAISED:
        end(life, life.reason, "failed")
    elif cause == END:
        end(life, event[1], event[2])
    elif cause == ABANDONED:
        end(life, "")
        life.result, life.reason = "cut", event[1]
    elif cause == STOP:
        end(life, event[1], "stopped")
    elif (MAY_REST or MAY_PROVE) and cause == POLL:
        if life.is_gathering and not (life.waits_for_rest and resting):
            life.is_gathering = False
            if not life.detour:
                allow(life, wanted)
        if MAY_PROVE and life.detour:
            life.detour.steer(wanted, event[1])
    elif MAY_PROVE and DOUBT <= cause <= NO_PROOF:
        _note_proof(life, event, wanted, shared)
    elif MAY_RESUME:
        _keep_progress(life, event, wanted)


def fall_short(life: Life, reason: str) -> None:
    """The run goes on, but can't count as done any more."""
    life.reason, life.is_short = life.reason or reason, True
    if life.result == "done":
        life.result = "cut"


def end(life: Life, reason: str, result: str = "cut") -> None:
    """Only the first end of a run counts."""
    if life.phase != ENDED:
        life.phase, life.reason, life.pins, life.is_gathering = ENDED, reason, 0, False
        if MAY_RESUME:
            life.replay = None  # Nothing keeps its code now.
        if life.result != "failed":
            life.result = result


def allow(life: Life, mask: int) -> None:
    """Have those outputs on, except what a lead time holds back."""
    if life.phase == RUNNING:
        life.pins = life.replay.allowed(mask) if MAY_RESUME and life.replay else mask


def is_polled(life: Life) -> bool:
    """Whether `pins` may change without an event of the function."""
    return life.phase != ENDED and bool(life.is_gathering or life.detour)


def _switch_on(life: Life, bit: int, wanted: int, active: int, resting: int) -> None:
    life.pins &= active | ~bit
    if MAY_RESUME and life.replay and life.replay.defers(bit, wanted) or MAY_PROVE and life.detour:
        return
    if MAY_REST and bit & resting and not life.is_gathering:
        life.is_gathering, life.waits_for_rest = True, False
    if life.phase == RUNNING and not life.is_gathering:
        life.pins |= bit


def _plan_rest(life: Life, length_ms: int, rest_ms: int, kept: int) -> None:
    """A step waits with all outputs off, so that no pump starts against a valve that rests.

    kept: the outputs that stay on from the last step, or for another job. They would get the wait
    in addition. And a short step may be a round of a loop that polls, whose input would be stale
    after a long rest.
    """
    life.waits_for_rest = not kept and (length_ms >= LONG_MS or length_ms > 0 and rest_ms < LONG_MS)
    if life.waits_for_rest:
        life.pins = 0


def _plan_step(life: Life, length_ms: int, repeat: "bool | None", wanted: int) -> None:
    if (MAY_REST or MAY_PROVE) and length_ms:
        last, life.mask = life.mask, wanted
        if MAY_PROVE:
            is_joined = last and wanted != last and wanted & last == last
            life.has_lead |= bool(repeat or life.may_lead and is_joined)
            life.may_lead = repeat is None
            if wanted != last:
                life.earlier |= last
    if MAY_RESUME and life.ahead_s:
        if life.sleepers:
            life.wanted_s = ALL_DONE_S
        life.sleepers += 1


def _start_step(life: Life, length_ms: int, repeat: "bool | None", wanted: int) -> None:
    life.left_ms = length_ms
    if MAY_REST:
        life.length_ms = length_ms
    if MAY_RESUME and life.ahead_s:
        life.step += 1
        life.trail = (31 * life.trail + wanted) % TRAIL_PRIME
        if life.replay:
            length_ms = life.replay.start_step(length_ms, repeat, wanted)
        if life.phase == RUNNING:
            life.step_place = life.step, life.trail, life.slept_ms + life.left_ms, length_ms


def _pass_time(life: Life, passed_ms: int, left_ms: int, end_ms: int, active: int) -> None:
    if MAY_RESUME and life.replay:
        passed_ms = life.replay.progress(passed_ms, left_ms, active)
    life.left_ms = max(0, left_ms - passed_ms)
    life.slept_ms = end_ms - life.left_ms


def _go_on(life: Life, wanted: int, resting: int) -> None:
    """Choose the outputs for the rest of the step, if it has one."""
    if life.left_ms and life.phase != ENDED:
        if MAY_RESUME and life.replay:
            wanted = life.replay.prime()
            if not life.detour:
                allow(life, wanted)
        if MAY_PROVE and life.detour:
            life.detour.steer(wanted, 0)
        if MAY_REST and 2 * (life.left_ms - PAUSE_MS) < life.length_ms:
            _check_rests(life, resting)  # The rest may take over half of the step.


def _check_rests(life: Life, resting: int) -> None:
    if resting:
        fall_short(life, "min_off_s or interlock_s kept pin %d off" % (len(bin(resting)) - 3))


def _note_proof(life: Life, event: tuple, wanted: int, shared: int) -> None:
    if event[0] == DOUBT:
        life.doubts = life.doubts | event[1] if event[2] else life.doubts & ~event[1]
    elif event[0] == NO_PROOF:
        event[1].lack_proof(life, event[2], wanted, shared)
    elif not (life.detour or life.lacking & ~event[1]):
        life.lacking = 0


def _keep_progress(life: Life, event: tuple, wanted: int) -> None:
    """The events that matter only to a run that can be resumed."""
    if not life.ahead_s:
        return
    if event[0] == WOKE:
        life.sleepers -= 1
    elif event[0] == SECOND:
        wanted_s = life.slept_ms // 1000 + life.ahead_s
        if wanted_s - life.wanted_s >= life.ahead_s // BOOKINGS:
            life.wanted_s = wanted_s
        if life.replay:
            life.replay.check_waiting(wanted)
    elif event[0] == LEFT:
        life.result, life.counted_ms = "running", life.slept_ms
        if life.wanted_s < ALL_DONE_S:
            life.wanted_s = min(life.wanted_s, event[1] + 1)
