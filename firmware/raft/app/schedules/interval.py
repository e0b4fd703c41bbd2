"""The timing of a schedule with `every_s`. Its methods are part of `decide` (decision.py).

An interval needs no common clock. Each board counts from when it first saw the last start, which
is never too early. The holder logs the remaining time each minute, for boards that restart.
"""

from raft.app.schedules.decision import CHECKPOINT_S

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft.app.schedules.ledger import Record
    from raft.app.schedules.view import View

MAX_EVERY_S = 366 * 24 * 3600
QUEUED_S = 2  # between the checkpoints of a run that is due, by which it keeps its place


class Interval:
    """ahead_s: that a run books in advance; 0 unless runs are resumed."""

    IS_DAILY = False
    _every_s = 0  # 0 while the setting is bad

    def __init__(self, late_s: int, ahead_s: int) -> None:
        self.late_s, self.ahead_s = late_s, ahead_s

    def configure(self, every_s: "float | Callable[[], float]") -> None:
        """Read the setting. Raises what a bad one does."""
        self._every_s = 0
        self._every_s = checked_interval(every_s() if callable(every_s) else every_s)

    def plan(self, record: "Record", view: "View") -> "int | None":
        """Note in the record when the next run is due. Returns the ms until then, or None."""
        every_s = self._every_s
        if not every_s:
            record.problem = "setting"
            return None
        wait_ms = view.started_ms + 1000 * every_s - view.now_ms if record.number else 0
        if record.every_s != every_s:
            wait_ms = max(0, wait_ms)  # A shorter interval has missed nothing so far.
        wait_s = -(-wait_ms // 1000)
        step_s = CHECKPOINT_S if wait_s > 0 or record.result == "running" else QUEUED_S
        if record.every_s != every_s or record.wait_s - wait_s >= step_s:
            record.next_due, record.wait_s, record.every_s = 0, wait_s, every_s
        return wait_ms

    def catch_up(
        self, record: "Record", view: "View", wait_ms: int, refusal: str, is_trusted: bool
    ) -> bool:
        """Record the results of the due times that can't run. Returns whether one can."""
        record.epoch = view.epoch
        if is_trusted and not (refusal and wait_ms <= 0):
            return wait_ms <= 0
        if wait_ms <= 0:
            record.pass_over(refusal or "missed", 1 + -wait_ms // 1000 // record.every_s)
        record.number, record.wait_s = record.number or 1, record.every_s
        return False

    def note_start(self, record: "Record", view: "View", is_due: bool) -> None:
        """The next interval counts from this start. is_due: false for a run on request."""
        if is_due:
            record.missed += max(0, -record.wait_s) // record.every_s
        record.wait_s = record.every_s

    def due_in_ms(self, record: "Record", view: "View") -> int:
        """Until the run that the record announces; 0 if it has none. This needs no settings."""
        return record.every_s and view.started_ms + 1000 * record.every_s - view.now_ms

    def age_s(self, record: "Record", view: "View") -> int:
        """The seconds by which `late_s` judges a run that has started."""
        return (view.now_ms - view.started_ms) // 1000


def checked_interval(every_s: object) -> int:
    if type(every_s) not in (int, float) or not 1 <= every_s <= MAX_EVERY_S:  # type: ignore[operator]
        raise ValueError("every_s=%.20r: give seconds, up to a year" % (every_s,))
    return int(every_s)  # type: ignore[call-overload]
