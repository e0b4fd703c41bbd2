"""The last runs of a schedule, at the key `_runs/NAME`. recorder.py writes them.

The value has a fixed size, and is long enough for the store to keep it in flash. Little endian:

    u8 1, u32 the missed runs that it has accounted for, then COUNT entries, the newest first:
    u32 run number, u8 index in RESULTS, u16 board, u32 UTC or 0, u32 stamp or 0, u32 seconds,
    the reason, padded with zeros

The stamp is the time at which the schedule's lock would have expired when the run started. That
gives a run's age without a time of day. The entry of missed runs has their count as its number.

Only the holder of the lock writes it, from the schedule's record. So the next holder makes up for a
write that a failure has prevented, and nothing that decides about a run depends on it.
"""

from raft.state.job_keys import HISTORY_PREFIX, HISTORY_SIZE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer

PREFIX, SIZE = HISTORY_PREFIX, HISTORY_SIZE
COUNT = 10
HEAD, HEAD_BYTES = "<BI", 5
ENTRY, ENTRY_BYTES = "<IBHIII45s", 64
RESULTS = "", "missed", "running", "done", "cut", "failed", "skipped", "stopped"


def is_history(value: "Buffer | None") -> bool:
    return bool(value) and len(value) == SIZE and value[0] == 1  # type: ignore[arg-type, index]
