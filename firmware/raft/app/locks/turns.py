"""Lets boards take a job's lock in turn. Loaded for `rotate=True`, or when a board should wait.

A board that passes its turn releases the lock. Each board then waits the longer, the more recently
it has held the lock. That needs no replicated state, and a dead board costs the others a second.
"""

from raft.app.locks.locking import LOOK_MS, READ_MS
from raft.interpreter import IS_CLIENT, sleep_ms, ticks_diff, ticks_ms
from raft.state.counters import holder_in

SLOT_MS = 1000  # between two boards; a client board may notice a free lock READ_MS late
FIRST_MS = 800  # in which a client board that has had no turn reads the lock and holds, and asks
MAX_BOARDS = 12  # that are remembered
UNWANTED_MS = 4000  # for all but the board that a request names
FAULTY_MS = 5000  # in addition, for a board that sits out after a failure


def note_holder(job, board: int) -> None:
    """job.holders has the most recent last. Those before this one were passed over."""
    holders = job.holders
    job.benched = max(0, job.benched - 1)
    if holders[-1:] != (board,):
        holders = holders[holders.index(board) + 1 :] if board in holders else holders
        job.holders = holders[1 - MAX_BOARDS :] + (board,)


async def wait(job, taking) -> None:
    """Return when it is this board's turn, or another has taken the lock."""
    value, began = await taking.look(), ticks_ms()
    is_released = bool(value) and not holder_in(value)[2]
    while ticks_diff(ticks_ms(), began) < _delay_ms(job, is_released):
        await sleep_ms(READ_MS if IS_CLIENT else LOOK_MS)
        seen, value = value, await taking.look()
        if value != seen:
            if holder_in(value)[2] or not _sits_out(job):
                return
            began = ticks_ms()  # The holder has given way, and this board still comes last.


def _sits_out(job) -> bool:
    """With `rotate`, a board that has lacked proof gets its turn again like any that has failed."""
    return job.benched > 0 or job.fault == "no_proof" and not job.rotates


def _delay_ms(job, is_released: bool) -> int:
    board, holders = job.node.id, job.holders
    if job.wanted():
        return UNWANTED_MS * (job.wanted() != board)
    delay_ms = FAULTY_MS + SLOT_MS * len(holders) if _sits_out(job) else 0
    if is_released and board in holders:
        delay_ms += SLOT_MS * holders.index(board) + FIRST_MS
    return delay_ms
