"""Starts the outputs of a step together when one of them still has to rest. Loaded for that.

From the `on()` of an output that rests by `min_off_s`, a run's further `on()` wait for it too, and
so does its sleep. So no pump starts against a valve that rests, and the step gets its whole length.
"""

from raft.interpreter import sleep_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.app.outputs import Output
    from raft.schedules.run import Run

POLL_MS = 50
KEPT_OFF = "min_off_s kept pin %d off"


async def start_together(run: "Run", first: "Output", is_after_lead: bool) -> None:
    """Switch on what the run wants, once all of that has rested. first: the output that rests.

    An output that is on already would get the wait in addition, which only a lead time allows.
    """
    job = run.job
    try:
        while job.run is run and job in first.owners and _must_wait(job.owned(), is_after_lead):
            await sleep_ms(POLL_MS)
        if job not in first.owners:  # The function has waited by other means, and gone on.
            run.fall_short(KEPT_OFF % first.number)
        for output in job.owned() if job.run is run and run.has_locks() else ():
            if not (run.detour or run.replay and run.replay.holds_back(output)):
                output.switch_on()
    finally:
        run.is_resting = False


def _must_wait(outputs: list, is_after_lead: bool) -> bool:
    is_any_on = any([output.is_active for output in outputs])
    is_any_resting = any([one.is_resting() and not one.is_active for one in outputs])
    return is_any_resting and (is_after_lead or not is_any_on)
