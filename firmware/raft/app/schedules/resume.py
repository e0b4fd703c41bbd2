"""Stores what another board needs to finish a run. Loaded if a schedule has `resume=True`.

The run keeps three things in the store (ledger.py):

- Its progress in seconds. It books that `ttl_s` ahead, and never sleeps beyond what is booked.
- Its *place*: which step is under way, how long that is, at which progress it ends, and the
  *trail*, which is a checksum of the outputs that were on in each step so far.
- Its *tally*: what takeovers have cost it, and whether it can still be done (losses.py).

The next board goes on from there (replay.py). A step is recorded within a second of its start. If
its board fails before that, the next one skips the booked time from the following steps.
"""

from raft.app.schedules.life import SECOND
from raft.loader import keep
from raft.state.job_keys import AGAIN_PREFIX, PLACE_PREFIX, PLACE_SIZE, TALLY_SIZE
from raft.state.padded import padded

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.run import Run


async def book(run: "Run") -> None:
    """Call each second. The schedule's next decision then stores the progress that it wants."""
    life, job = run.life, run.job
    if not run.result:
        run.report(SECOND)
    if life.replay:  # Otherwise each resumed run would have its own copy of this code.
        keep("raft.app.schedules.replay")
        keep("raft.app.schedules.leads")
    place = life.step_place
    await store_tally(run)
    if place != run.stored_place and run.stored_tally:  # No run is resumed without its tally.
        if await job.try_put(PLACE_PREFIX + job.key, padded((1, run.number) + place, PLACE_SIZE)):
            run.stored_place = place


async def store_tally(run: "Run") -> None:
    life, job = run.life, run.job
    tally = life.counted_ms, life.lost_ms, life.judged_ms, int(life.is_short), life.lacking
    if tally != run.stored_tally:
        if await job.try_put(AGAIN_PREFIX + job.key, padded((2, run.number) + tally, TALLY_SIZE)):
            run.stored_tally = tally
