"""What a board does once, when it gets a schedule's lock, finds the schedule new, or gives way."""

from raft.app.schedules.ledger import FOREIGN, NO_MEMORY, NO_PLACE, NO_TALLY
from raft.app.schedules.life import LEFT
from raft.state.counters import holder_in
from raft.state.job_keys import (
    AGAIN_PREFIX,
    HISTORY_PREFIX,
    MEMORY_PREFIX,
    PLACE_PREFIX,
    PLACE_SIZE,
    TALLY_SIZE,
)
from raft.state.padded import fields_in, padded

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.locks.job import Job
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.run import Run

RUN_KEYS = (AGAIN_PREFIX, NO_TALLY, TALLY_SIZE), (PLACE_PREFIX, NO_PLACE, PLACE_SIZE)
# An import raises fencing numbers by that much (host_tools/ops/backup/fencing.py).
RESTORED = 1_000_000


async def note_past(job: "Job", record: "Record") -> None:
    """A schedule without a record isn't new if it has a history, or if its lock was imported."""
    if job.taking.number > RESTORED or await job.taking.look(HISTORY_PREFIX + job.key):
        record.epoch = FOREIGN


async def reserve_keys(job: "Job") -> None:
    """The room for jobs beyond a full store's capacity is too small for many schedules."""
    for prefix, blank, size in RUN_KEYS:
        await job.swap(prefix + job.key, None, padded(blank, size))


async def read_memory(job: "Job") -> "tuple[list, int]":
    """Return the memory (ledger.py), and by how much the cluster's time exceeds the uptime."""
    memory = fields_in(await job.stored(MEMORY_PREFIX + job.key, False), NO_MEMORY)
    expiry = holder_in(await job.stored(job.key, False))[2]
    return memory or list(NO_MEMORY), expiry - job.taking.ttl_s - job.node.events.uptime() // 1000


def leave_run(run: "Run") -> None:
    """Its function has given way. If a run comes back to a board, the others have had their try."""
    if run.job.leave_run(run.number):
        run.report(LEFT, run.seconds())
