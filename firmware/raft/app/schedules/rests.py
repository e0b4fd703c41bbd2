"""Starts the outputs of a step together when one of them still has to rest. Loaded for that.

From the `on()` of an output that rests by `min_off_s`, a run's further `on()` take effect when the
function next waits. A long step then waits for the rest first. So no pump starts against a valve
that rests, and the step gets its whole length. A short one may be a round of a loop that polls.
"""

from raft.interpreter import sleep_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.run import Run

POLL_MS = 50


async def start_together(run: "Run") -> None:
    """Switch on what the run wants, once all of that has rested.

    An output that stays on from the last step would get the wait in addition, so then none waits.
    """
    job = run.job
    try:
        wanted = job.owned() if job.run is run and run.may_wait else []
        if not any([one.is_active and (one in run.earlier or one.owners[1:]) for one in wanted]):
            for output in [one for one in wanted if one.is_active]:  # for a moment only
                output.rest()
                output.owners.append(job)
            while job.run is run and any([one.owners and one.is_resting() for one in wanted]):
                await sleep_ms(POLL_MS)
        for output in job.owned() if job.run is run and run.has_locks() else ():
            if not (run.detour or run.replay and run.replay.holds_back(output)):
                output.switch_on()
    finally:
        run.is_resting = False
