"""The keys that a job keeps in the store, beside its lock at the key of its name.

Each key is a prefix and the job's name. Its value has a fixed size, so that a full store never
refuses a change. The module that is named for each key describes its format.
"""

RECORD_PREFIX, RECORD_SIZE = b"_jobs/", 96  # raft/app/schedules/ledger.py
MEMORY_PREFIX, MEMORY_SIZE = b"_last/", 60  # the same
PLACE_PREFIX, PLACE_SIZE = b"_step/", 64  # the same
AGAIN_PREFIX, TALLY_SIZE = b"_again/", 56  # the same
TAKEOVER_1_SIZE = 16  # of an earlier format at that key
HISTORY_PREFIX, HISTORY_SIZE = b"_runs/", 645  # raft/app/schedules/history.py
HOLD_PREFIX, HOLD_SIZE = b"_hold/", 60  # raft/app/locks/hold_format.py
# In these two keys, the number of an output and a slash come before the name.
ON_PREFIX, ON_SIZE = b"_on/", 14  # board/app/limited.py
REPAIR_PREFIX, REPAIR_SIZE = b"_proof/", 32  # board/app/failed_load.py

# Every node tests each write against the prefixes, and one text takes far less heap than a table.
JOB_PREFIXES = b"/_jobs/_last/_step/_again/_runs/_hold/_on/_proof/"


def smallest_sizes() -> "dict[bytes, int]":
    """By prefix. As a function, this leaves a board's heap with the code that calls it."""
    return {
        RECORD_PREFIX: RECORD_SIZE, MEMORY_PREFIX: MEMORY_SIZE, PLACE_PREFIX: PLACE_SIZE,
        AGAIN_PREFIX: TAKEOVER_1_SIZE, HISTORY_PREFIX: HISTORY_SIZE, HOLD_PREFIX: HOLD_SIZE,
        ON_PREFIX: ON_SIZE, REPAIR_PREFIX: REPAIR_SIZE,
    }  # fmt: skip
