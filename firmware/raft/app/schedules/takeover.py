"""Reads where the last board has left a run, and counts what that has cost (losses.py).

This is apart from replay.py, which stays in the heap for as long as the resumed run lasts.
"""

from raft.app.schedules.ledger import (
    AGAIN_PREFIX,
    ALL_DONE_S,
    NO_PLACE,
    NO_TALLY,
    OVERLAP,
    PLACE_PREFIX,
    TALLY_SIZE,
)
from raft.state.padded import fields_in, padded

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.replay import Replay
    from raft.app.schedules.resume import ResumableRun


async def replay_of(run: "ResumableRun") -> "Replay":
    """Cuts the run if the store can't tell its place."""
    place: "list | tuple | None" = fields_in(
        await run.job.stored(PLACE_PREFIX + run.job.key, False), NO_PLACE
    )
    if not (place and place[1] == run.number and place[4] - place[5] <= run.slept_ms):
        place = NO_PLACE  # before the first step
    if run.slept_ms - place[4] > 1000 * run.taking.ttl_s:
        run.cut(OVERLAP if run.done_s >= ALL_DONE_S else "its place wasn't recorded")
    await _count_takeover(run, place[4] - place[5])
    from raft.app.schedules.replay import Replay

    return Replay(run, place)


async def _count_takeover(run: "ResumableRun", step_start_ms: int) -> None:
    """Give the run its tally, and store that. step_start_ms: the recorded step's progress."""
    if run.done_s >= ALL_DONE_S:
        return
    key, ttl_ms = AGAIN_PREFIX + run.job.key, 1000 * run.taking.ttl_s
    value = await run.job.stored(key, False)
    tally = fields_in(value, NO_TALLY)
    if tally and tally[1] == run.number:
        _, _, run.counted_ms, run.lost_ms, run.judged_ms, is_short, run.lacking = tally
        if is_short:
            run.fall_short("a step fell short on an earlier board")
    elif fields_in(value, (1, 0)) == [1, run.number]:  # Takeover 1 doesn't say what it has cost.
        run.lost_ms = ttl_ms
    run.lost_ms += max(0, run.slept_ms - max(run.slept_ms - ttl_ms, step_start_ms, run.counted_ms))
    run.counted_ms = run.slept_ms
    await run.job.try_put(key, padded(run.tally(), TALLY_SIZE))  # If this fails, `book` repeats it.
