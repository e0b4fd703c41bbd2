"""A job's *holds* keep it from running on all boards. They are a padded list at `_hold/NAME`.

Times are the seconds that are left. Any board counts them down (holds.py), so they need no common
clock. overruns.py says how they hold the overruns of `max_on_s`.
"""

from raft.state.job_keys import HOLD_PREFIX, HOLD_SIZE
from raft.state.kv import MAX_KEY
from raft.state.padded import padded

PREFIX, SIZE = HOLD_PREFIX, HOLD_SIZE

OWNER_SERIAL = 1  # changes with each pause of the owner, so that a renewed one starts again
OWNER_S = 2  # the owner's pause
APP_S = 3  # the app's pause
REST_S = 4  # the rest after an output has reached its `max_on_s`
SERIES_S = 5  # Only version 0.9.0 reads this: for so long, it doubles each further rest.
COUNTING_H = 6  # for which a first overrun counts (overruns.py)
STOP = 7  # 1 from a stop until nothing is running or due
APP_SERIAL = 8  # the same as OWNER_SERIAL for the app
LOCK_ID = 9  # of a schedule's shared lock (`lock_id` in holds.py), or 0
UNSTABLE_S = 10  # for which changes of holders still count; this holds nothing back

NO_HOLDS = 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0
# For how long an output has been on across changes of its holder (board/app/limited.py)
NOT_ON = 1, 0, 0
FOR_EVER_S = 100_000_000  # of a pause without an end
STOPPED_S = FOR_EVER_S + 1

# Each change of holders counts for two minutes, and all of them for at most thirteen. A job is
# unstable while more than four changes count.
CHANGE_MS, UNSTABLE_MS, MAX_UNSTABLE_MS = 120000, 480000, 780000


def first_holds(paused_s: int) -> list:
    """paused_s: by a schedule's record. Version 0.4.0 doesn't say who has paused it."""
    holds = list(NO_HOLDS)
    holds[OWNER_S] = paused_s
    return holds


def encoded_holds(holds: list) -> bytes:
    return padded(holds, SIZE)


def hold_key(name: bytes) -> bytes:
    return (PREFIX + name)[:MAX_KEY]
