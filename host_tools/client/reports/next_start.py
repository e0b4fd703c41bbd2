"""The earliest time at which a job can start by itself. Nothing here does I/O.

`earliestStart` in page/parts/next_start.js is the same rule for the owner's page.
"""

import math
from dataclasses import dataclass

from host_tools.client.reports.schedules import LOCK_PAUSED, Job

DUE_ERROR_S = 3  # of a holder's countdown, which has whole seconds and takes time to arrive
PAUSE_LAG_S = 65  # The boards count a pause down once a minute.


@dataclass(frozen=True)
class Start:
    """Lower bounds, in seconds by the boards' clocks. They hold until someone gives a command."""

    earliest_s: float  # until a run starts; 0: at any moment
    pause_s: float  # until the job's own pause ends
    is_skipped: bool  # whether the next due time is certain to fall into a pause


def earliest_start(job: Job, held_s: int | None) -> Start:
    """Each fact gives a lower bound, and the latest of those counts. What isn't known gives none.

    held_s: as `Job.paused_s`, but by its holds alone. Every board counts those down, whereas the
    pause in a schedule's record stands still while it has no holder.
    """
    pause_s = _at_least_s(None if job.paused_s is None else held_s)
    held_back_s = max(pause_s, _at_least_s(job.lock_paused_s))
    is_pending = job.is_requested or job.is_interrupted
    is_planned = not is_pending and job.problem in ("", "overdue", LOCK_PAUSED)
    due_s = max(0, job.next_in_s or 0) if is_planned else 0
    # A run that a pause may skip has no sure time, so its warning comes as early as the pause's.
    margin_s = PAUSE_LAG_S if job.skips_next else DUE_ERROR_S
    return Start(max(held_back_s, due_s - margin_s), pause_s, held_back_s > due_s)


def _at_least_s(paused_s: int | None) -> float:
    return math.inf if paused_s is None else max(0, paused_s - PAUSE_LAG_S)
