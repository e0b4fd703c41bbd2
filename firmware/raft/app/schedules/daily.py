"""The timing of a schedule with `at`. It has the methods of interval.Interval.

The record announces the next time that can run, and only a result moves that on. What happens when
it has come, or no longer fits the settings or the clock, is in due.py.
"""

from raft.app.daytime.timekeeper import JUMP_S
from raft.app.daytime.timetable import WEEK_S, next_time
from raft.app.schedules.ledger import COUNTED, HANDLED, LAST, LAST_STAMP, UNKNOWN_UTC, VOID

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    from raft.app.schedules.ledger import Record
    from raft.app.schedules.view import View


class Daily:
    """zone, timetable: see daytime/timetable.py. The latter is empty while the setting is bad."""

    IS_DAILY = True
    timetable: tuple = ()
    _spelled = ""  # the times and days that `timetable` was read from

    def __init__(self, late_s: int, ahead_s: int, zone: "Sequence") -> None:
        self.late_s, self.ahead_s, self.zone = late_s, ahead_s, zone

    def configure(self, when: tuple) -> None:
        """when: (at, days)."""
        known, self.timetable = self.timetable, ()
        given = [one() if callable(one) else one for one in when]
        if not known or repr(given) != self._spelled:  # An app may change a list in place.
            from raft.app.daytime.spelling import parse

            known, self._spelled = parse(*given), repr(given)
        self.timetable = known

    def plan(self, record: "Record", view: "View") -> "int | None":
        memory, now = record.memory, view.utc
        if now and (view.jump_s or memory[COUNTED] != record.number + record.missed):
            from raft.app.schedules.due import remember

            remember(self, record, view)
        if not (self.timetable and now):
            record.problem = "time" if self.timetable else "setting"
            if record.paused_s or view.is_stopped:
                memory[VOID] = now or UNKNOWN_UTC
            return None
        record.wait_s = record.every_s = 0
        if memory[HANDLED] > now + JUMP_S:  # The clock was set back, so those times come again.
            memory[HANDLED] = now
        if record.next_due and self.after(record.next_due - 1) != record.next_due:
            from raft.app.schedules.due import moved

            record.next_due = moved(self, record)
        if not (0 < record.next_due <= now or self.passed_over(record, view)):
            record.next_due, memory[VOID] = self.after(max(now, memory[HANDLED])), 0
            if self.is_too_soon(record.next_due, memory, view):
                memory[VOID], record.next_due = record.next_due, self.after(record.next_due)
        return 1000 * (record.next_due - now)

    def catch_up(
        self, record: "Record", view: "View", wait_ms: int, refusal: str, is_trusted: bool
    ) -> bool:
        if due := self.passed_over(record, view):
            from raft.app.schedules.due import skip_early

            skip_early(record, due)
            return False
        if wait_ms > 0:
            record.epoch = view.epoch
            return False
        from raft.app.schedules.due import settle_due

        return settle_due(self, record, view, refusal or "missed" * (not is_trusted))

    def note_start(self, record: "Record", view: "View", is_due: bool) -> None:
        from raft.app.schedules.due import note_run

        note_run(self, record, view, is_due)

    def due_in_ms(self, record: "Record", view: "View") -> int:
        return record.next_due and view.utc and 1000 * (record.next_due - view.utc)

    def age_s(self, record: "Record", view: "View") -> int:
        return view.utc - record.due

    def last_start(self, memory: list, view: "View", jump_s: int) -> int:
        """The last run's, by the present clock. At least the cluster's time has passed since."""
        return min(memory[LAST] + jump_s, view.utc - max(0, view.stamp - memory[LAST_STAMP]))

    def is_too_soon(self, due: int, memory: list, view: "View") -> bool:
        """Rule 2: whether the usual gap before that time exceeds twice the time since the start."""
        since_s = due - self.last_start(memory, view, 0)
        return memory[LAST] > 0 and self.after(due - 2 * min(since_s, WEEK_S) - 1) >= due

    def passed_over(self, record: "Record", view: "View") -> int:
        """A time that has come, and that wasn't announced because of rule 2; otherwise 0."""
        if not 0 < record.memory[VOID] <= view.utc:
            return 0
        from raft.app.schedules.due import unannounced

        return unannounced(self, record, view)

    def after(self, utc: int) -> int:
        """The first time of the timetable after that one."""
        return next_time(self.timetable, self.zone, utc)
