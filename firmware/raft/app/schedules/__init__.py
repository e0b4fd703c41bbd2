"""Jobs that run at set times or intervals (design/architecture.md).

How the rules for runs in manual/guarantees.md are kept:

1. The record announces the next due time. Once that has come, only a result moves it on, in the
   same write. A decision gives one result, and the history gets it before the next. A time
   that the clock passes twice is due twice.
2. The last run is dated both by the time of day and by cluster time, which never jumps. A holder
   that sees a jump moves that date  with it, but never so far that less than the cluster's time
   would have passed.
3. A run books its progress ahead, and records its step with a checksum of the outputs so far.
   `replay.py` brings the function back there, and `leads.py` keeps account of the lead times.
4. Whatever may cost an output half of a step makes the run `cut` (`life.py`). `losses.py` judges
   what takeovers have cost, and the run's tally carries that to the next board.
5. A schedule takes a shared lock only if its record has waited longest. All boards read the same
   records, so no queue is stored.
6. A board reads the holds after it has been granted a lock, and then each second.

A turn passes in a second or two, and one more for each dead board. With `min_off_s`, a schedule
takes a shared lock that much before its run. A lock's renewals don't wait behind the app's writes,
except on a client board that sleeps.
"""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft.app.schedules.daily import Daily
    from raft.app.schedules.interval import Interval

    Timing = Daily | Interval

    class GuardedOutput(Protocol):
        """What a resumed run reads of an output (board/app/outputs.py)."""

        number: int
        max_on_ms: int
        proof_ms: int
        taking: object
