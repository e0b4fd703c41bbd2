"""A run: one call of a scheduled function, on the board that holds the job's lock."""

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.jobs.ledger import DONE_S, NUMBER
from raft.jobs.locking import LockLost

POLL_MS = 1000
MAX_SLEEP_S = 366 * 24 * 3600


class Run:
    """What a scheduled function gets. job: its job.Job. record: its schedule's (ledger.py).

    number: counts the schedule's runs. done_s: the time that a resumed run skips, otherwise 0.
    booked_s: the progress that the store has for it.
    """

    IS_RESUMABLE = False
    INTERRUPTIONS: tuple = (LockLost,)  # exceptions that cut it; any other is its failure

    def __init__(self, job, record: list) -> None:
        self.job = job
        self.taking = job.taking
        self.number = record[NUMBER]
        self.done_s = self.booked_s = record[DONE_S]

    async def perform(self, function) -> str:
        """Call the function, and switch the job's outputs off. Returns the result to record."""
        try:
            await function(self)
        finally:
            for output in self.job.outputs:
                if output.taking is self.taking:
                    output.rest()
        return "done"

    async def sleep(self, seconds: float) -> None:
        """Wait for that long. Raises ValueError."""
        left_ms, before = milliseconds(seconds), ticks_ms()
        await sleep_ms(0)  # a loop of empty sleeps must not block the node
        while left_ms > 0:
            await sleep_ms(min(left_ms, POLL_MS))  # in steps, because the ticks wrap
            now = ticks_ms()
            left_ms, before = left_ms - ticks_diff(now, before), now


def milliseconds(seconds: float) -> int:
    """Of the argument of `Run.sleep`."""
    # A text would be repeated 1,000 times, and then be read as a number.
    if not (isinstance(seconds, (int, float)) and abs(seconds) <= MAX_SLEEP_S):
        raise ValueError("run.sleep() takes seconds, up to a year: %.20r" % (seconds,))
    return max(0, int(seconds * 1000))
