"""What a schedule does next (design/architecture.md). Nothing here reads a clock or the store."""

from raft.app.locks.hold_format import FOR_EVER_S

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules import Timing
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.run import Run
    from raft.app.schedules.view import View

IDLE, WAIT, START = 0, 1, 2  # WAIT: a run is due, and waits for its outputs

CHECKPOINT_S = 60
REQUEST_MS = 30000  # for which a request outlives a change of holders, or a paused lock
OVERDUE_MS = 60000


def decide(record: "Record", view: "View", timing: "Timing") -> int:
    """Change the record into the one to store, and return what to do once it is stored.

    record: a ledger.Record. view: the holder's view.View. timing: the settings, as an
    interval.Interval or a daily.Daily. The latter also changes `record.memory`.
    """
    # The result of all that is due now, if none of it may run
    is_paused = record.paused_s or view.paused_s or view.lock_problem
    refusal = "skipped" if is_paused else "stopped" * view.is_stopped
    _update_pause(record, view)
    record.problem = view.lock_problem
    wait_ms = timing.plan(record, view)
    # `raftctl recover` may have lost the start of a run, so then none is resumed or made up.
    is_trusted = record.epoch in (0, view.epoch)
    if record.result == "running":
        if refusal:
            record.result = "stopped"
        elif is_own(record, view):
            _follow_run(record, view.run, wait_ms)  # type: ignore[arg-type]
        else:
            return _take_over(record, view, timing, wait_ms, is_trusted)
        return IDLE
    # A decision gives one result, so that the history gets each before the next replaces it.
    if record.is_requested and (record.paused_s or _has_expired(view)):
        record.is_requested = False
        record.pass_over(refusal or "missed", 1)
        return IDLE
    number, is_due = record.number, False
    if wait_ms is not None:
        is_due = timing.catch_up(record, view, wait_ms, refusal, is_trusted)
    if record.number != number:
        return IDLE
    if is_due and record.is_requested:
        record.is_requested, record.remark = False, "a scheduled run has taken its place"
        record.pass_over("skipped", 1)
        return IDLE
    if not is_due and (refusal or not record.is_requested or record.wanted not in (0, view.board)):
        return IDLE
    if view.is_ready:
        record.number += 1
        record.booked_s = 0
        timing.note_start(record, view, is_due)
    return _start(record, view, timing)


def is_own(record: "Record", view: "View") -> bool:
    """Whether the record's run is going on on this board."""
    is_here = record.result == "running" and record.board == view.board
    return is_here and view.run is not None and view.run.number == record.number


def _has_expired(view: "View") -> bool:
    """Whether a request must not start any more. One that a new holder finds may be days old."""
    is_fresh = view.has_seen_order and view.now_ms - view.ordered_ms < REQUEST_MS
    return bool(view.is_new_holder or view.is_stopped) and not is_fresh


def _update_pause(record: "Record", view: "View") -> None:
    age_ms = view.now_ms - view.ordered_ms
    if record.paused_s < FOR_EVER_S and age_ms // 1000 >= min(CHECKPOINT_S, record.paused_s):
        record.paused_s -= age_ms // 1000
    # The record repeats the pause of the holds, so it lasts at least as long.
    record.paused_s = max(record.paused_s, view.paused_s)


def _follow_run(record: "Record", run: "Run", wait_ms: "int | None") -> None:
    record.booked_s = run.life.wanted_s
    if run.result:
        _end(record, run.result)
    elif run.is_overdue or (wait_ms or 0) < -OVERDUE_MS:
        record.problem = "overdue"


def _take_over(
    record: "Record", view: "View", timing: "Timing", wait_ms: "int | None", is_trusted: bool
) -> int:
    """The run's board has lost the lock. One without a booking was started without `resume`."""
    if is_trusted and timing.ahead_s and record.booked_s:
        if record.problem == "time":
            return IDLE
        if (wait_ms or 0) > 0 and timing.age_s(record, view) - record.booked_s <= timing.late_s:
            return _start(record, view, timing)
    _end(record, "cut")
    return IDLE


def _start(record: "Record", view: "View", timing: "Timing") -> int:
    if not view.is_ready:
        record.problem = "waiting"
        return WAIT
    record.result, record.board, record.is_requested = "running", view.board, False
    record.booked_s += timing.ahead_s
    return START


def _end(record: "Record", result: str) -> None:
    record.result = result
    record.cuts += result in ("cut", "failed")
