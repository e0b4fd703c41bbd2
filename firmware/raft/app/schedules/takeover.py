"""Gives a resumed run its first state, from what the last board has stored.

This is apart from replay.py, which stays in the heap for as long as the resumed run lasts.
"""

from raft.app.schedules.ledger import ALL_DONE_S, NO_PLACE, NO_TALLY, OVERLAP
from raft.app.schedules.life import end, fall_short
from raft.app.schedules.resume import store_tally
from raft.interpreter import MAY_PROVE
from raft.loader import keep
from raft.state.job_keys import AGAIN_PREFIX, PLACE_PREFIX
from raft.state.padded import fields_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    from raft.app.schedules.life import Life
    from raft.app.schedules.run import Run


async def take_over(run: "Run") -> None:
    job, life = run.job, run.life
    stored_place = await job.stored(PLACE_PREFIX + job.key, False)
    place = recall(life, run.number, stored_place, await job.stored(AGAIN_PREFIX + job.key, False))
    if run.done_s < ALL_DONE_S:
        await store_tally(run)  # If this fails, `book` repeats it.
    proofs = job.node.proofs if MAY_PROVE else ()
    loads = [one.load() for one in proofs if life.lacking >> one.output.number & 1]
    from raft.app.schedules.replay import Replay

    life.replay = Replay(life, place, job.neighbours(), loads, bool(run.taking.observer.outputs))
    keep("raft.app.schedules.replay")


def recall(
    life: "Life", number: int, stored_place: "bytes | None", stored_tally: "bytes | None"
) -> "Sequence[int]":
    """Count what the takeover has cost (losses.py), and return the run's place.

    The run is cut if the store can't tell that place.
    """
    ttl_ms = 1000 * life.ahead_s
    place: Sequence[int] | None = fields_in(stored_place, NO_PLACE)
    if not (place and place[1] == number and place[4] - place[5] <= life.slept_ms):
        place = NO_PLACE  # before the first step
    if life.slept_ms - place[4] > ttl_ms:
        end(life, OVERLAP if life.done_s >= ALL_DONE_S else "its place wasn't recorded")
    if life.done_s >= ALL_DONE_S:
        return place
    tally = fields_in(stored_tally, NO_TALLY)
    if tally and tally[1] == number:
        _, _, life.counted_ms, life.lost_ms, life.judged_ms, is_short, life.lacking = tally
        if is_short:
            fall_short(life, "a step fell short on an earlier board")
    elif fields_in(stored_tally, (1, 0)) == [1, number]:  # Takeover 1 doesn't say what it has cost.
        life.lost_ms = ttl_ms
    proved_ms = max(life.slept_ms - ttl_ms, place[4] - place[5], life.counted_ms)
    life.lost_ms += max(0, life.slept_ms - proved_ms)
    life.counted_ms = life.slept_ms
    return place
