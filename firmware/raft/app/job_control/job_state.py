"""Reads a job's state for `Control.state`. It is loaded for that, and needs none of commands.py."""

from raft.app.locks.hold_format import APP_S, FOR_EVER_S, NO_HOLDS, OWNER_S, STOPPED_S, hold_key
from raft.app.locks.overruns import stopping_pin
from raft.app.schedules.ledger import ALL_DONE_S, NO_MEMORY, PREFIX, VOID, Record
from raft.state.job_keys import MEMORY_PREFIX
from raft.state.padded import fields_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.job_control.controller import Control


async def current_state(handle: "Control") -> dict:
    """A job that is no schedule has the state of a blank record, with its pause."""
    began = await handle.node.client().opened()
    record = Record(await handle.read_key(PREFIX + handle.key, began))
    paused_s = record.paused_s
    # During the rest after an overrun, no holder copies a stop to the record.
    if not record.is_stored or record.result == "cut":
        holds = fields_in(await handle.read_key(hold_key(handle.key), began), NO_HOLDS)
        handle.require_started(record.is_stored or holds)
        if holds and (holds[OWNER_S] >= STOPPED_S or not record.is_stored):
            paused_s = max(holds[OWNER_S], holds[APP_S])
    memory = await handle.read_key(MEMORY_PREFIX + handle.key, began) if record.next_due else None
    return {
        "runs": record.number, "result": record.result if record.result != "new" else None,
        "board": record.board or None, "next_utc": record.next_due or None,
        "missed": record.missed, "cut": record.cuts, "problem": record.problem,
        "paused_s": None if paused_s >= FOR_EVER_S else paused_s,
        "overrun_pin": stopping_pin(paused_s), "resumes": 0 < record.booked_s < ALL_DONE_S,
        "skips_utc": skipped_utc(memory, record.next_due), "wait_s": record.wait_s,
    }  # fmt: skip


def skipped_utc(memory: "bytes | None", next_due: int) -> "int | None":
    """The time before `next_due` that rule 2 leaves out. memory: the value of `_last/NAME`."""
    void: int = (fields_in(memory, NO_MEMORY) or NO_MEMORY)[VOID]
    return void if 0 < void < next_due else None
