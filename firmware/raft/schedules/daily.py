"""A schedule by the time of day. Loaded if the app has one."""

from raft.daytime.clock import clock_of
from raft.daytime.timekeeper import JUMP_S
from raft.daytime.timetable import next_time
from raft.interpreter import sleep_ms
from raft.schedules.ledger import DUE, EVERY_S, MISSED, NEXT, NUMBER, PROBLEM, RESULT, WAIT_S
from raft.schedules.schedule import Schedule

MIN_LATE_S = 5  # even a run that is on time starts a little late
MAX_MISSED = 1000  # that are counted at a time


class Daily(Schedule):
    """when: (at, days)."""

    timetable: tuple = ()  # by the settings, when this board last planned
    spelled = ""  # the times and days that `timetable` was read from
    # What this board has seen last of the record: the run's number, with when that was due by a
    # clock that never steps; and the next due time, with the sum of the clock's steps by then
    last_run = announced = -1, 0
    before_outage: tuple = ()  # the record, if this board has started in a cluster without a time
    checked = 0  # a DUE that rightly lies ahead

    def plan(self, record: list):
        at, days = self.when
        before, self.zone = self.timetable, clock_of(self.node).zone
        given = at() if callable(at) else at, days() if callable(days) else days
        if repr(given) != self.spelled:  # as a text, since an app may change a list in place
            from raft.daytime.spelling import parse

            self.timetable, self.spelled = parse(*given), repr(given)
        record[WAIT_S] = record[EVERY_S] = 0
        now = self._now()
        if not now:
            record[PROBLEM] = "time"
            return None
        self._follow_clock(record, now)
        due = record[NEXT]
        # A run that is due stays so, unless the settings no longer have its time.
        if due and self.after(record, due - 1) != due:
            from raft.schedules.replan import moved_run

            record[NEXT] = moved_run(self, record, now, before) or self.after(record, now)
        elif not 0 < due <= now:
            record[NEXT] = self.after(record, now)
        return 1000 * (record[NEXT] - now)

    async def take_due(self, record: list, wait_ms, is_trusted: bool, is_asked: bool) -> bool:
        now, late_s = self._now(), max(self.late_s, MIN_LATE_S)
        counted = 0
        while wait_ms is not None and record[NEXT] <= now:
            due = record[NEXT]
            counted += 1
            since = due if counted < MAX_MISSED else max(due, now - late_s)
            record[NEXT] = self.after(record, since)
            if record[NEXT] > now and now - due <= late_s:  # only the latest run is made up
                record[DUE] = due
                if is_trusted:
                    return True
            record[RESULT] = "missed"
            record[MISSED] += 1
            await sleep_ms(0)
        if is_trusted and is_asked:
            record[DUE] = max(record[DUE], now - (now % 60 == 0))  # see `replan.moved_run`
            return True
        return False

    def due_for_s(self, record) -> int:
        return record[NEXT] and self._now() - record[NEXT]

    def age_s(self, record: list) -> int:
        return self._now() - record[DUE]

    def note(self, record: list) -> None:
        stepped_s = clock_of(self.node).stepped_ms // 1000
        if clock_of(self.node).was_lost and self.last_run[0] < 0:
            self.before_outage = tuple(record)
        if self._now() and record[NUMBER] != self.last_run[0]:
            self.last_run = record[NUMBER], record[DUE] - stepped_s
        if self._now() and record[NEXT] != self.announced[0]:
            self.announced = record[NEXT], stepped_s

    def _now(self) -> int:
        """0 while the time is unknown or provisional."""
        clock = clock_of(self.node)
        return clock.is_settled and clock.utc() or 0

    def _follow_clock(self, record: list, now: int) -> None:
        """Times that the clock has jumped over don't count as missed."""
        self.note(record)
        stepped_s = clock_of(self.node).stepped_ms // 1000
        is_ahead = self.checked != record[DUE] > now + JUMP_S
        if is_ahead or abs(stepped_s - self.announced[1]) > JUMP_S:
            from raft.schedules.replan import follow_jump

            follow_jump(self, record, now, stepped_s)

    def after(self, record: list, utc: int) -> int:
        """The first time of the schedule after that one which hasn't had its run."""
        return next_time(self.timetable, self.zone, max(utc, record[DUE]))
