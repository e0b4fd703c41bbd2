"""A schedule by the time of day. Loaded if the app has one.

When the clock jumps, the last run stands for the time of the timetable that is nearest to it by the
new clock. So runs keep at least half of their usual distance, and none waits for a wrong date.
"""

from raft.interpreter import sleep_ms
from raft.jobs.clock import clock_of
from raft.jobs.ledger import ASKED, DUE, EVERY_S, MISSED, NEXT, NUMBER, PROBLEM, RESULT, WAIT_S
from raft.jobs.schedule import Schedule
from raft.jobs.timekeeper import JUMP_S
from raft.jobs.timetable import local_time, next_time, parse

MIN_LATE_S = 5  # even a run that is on time starts a little late
MAX_MISSED = 1000  # that are counted at a time


class Daily(Schedule):
    """when: (at, days)."""

    _timetable: tuple = ()  # by the settings, when this board last planned
    # What this board has seen last of the record: the run's number, with when that was due by a
    # clock that never steps; and the next due time, with the sum of the clock's steps by then
    _last = _next = -1, 0

    def plan(self, record: list):
        at, days = self.when
        before = self._timetable
        self._timetable = parse(at() if callable(at) else at, days() if callable(days) else days)
        record[WAIT_S] = record[EVERY_S] = 0
        now = self._now()
        if not now:
            record[PROBLEM] = "time"
            return None
        self._follow_jump(record, now)
        due = record[NEXT]
        # A run that is due stays so, unless the settings no longer have its time.
        if not (0 < due <= now and self._after(record, due - 1) == due):
            record[NEXT] = self._moved(record, now, before) or self._after(record, now)
        return 1000 * (record[NEXT] - now)

    async def take_due(self, record: list, wait_ms, is_trusted: bool) -> bool:
        now, late_s = self._now(), max(self.late_s, MIN_LATE_S)
        counted = 0
        while wait_ms is not None and record[NEXT] <= now:
            due = record[NEXT]
            counted += 1
            since = due if counted < MAX_MISSED else max(due, now - late_s)
            record[NEXT] = self._after(record, since)
            if record[NEXT] > now and now - due <= late_s:  # only the latest run is made up
                record[DUE] = due
                if is_trusted:
                    return True
            record[RESULT] = "missed"
            record[MISSED] += 1
            await sleep_ms(0)
        if is_trusted and record[ASKED]:
            record[DUE] = max(record[DUE], now)
            return True
        return False

    def age_s(self, record: list) -> int:
        return self._now() - record[DUE]

    def note(self, record: list) -> None:
        stepped_s = clock_of(self.node).stepped_ms // 1000
        if self._now() and record[NUMBER] != self._last[0]:
            self._last = record[NUMBER], record[DUE] - stepped_s
        if self._now() and record[NEXT] != self._next[0]:
            self._next = record[NEXT], stepped_s

    def _now(self) -> int:
        """0 while the time is unknown or provisional."""
        clock = clock_of(self.node)
        return clock.seconds() if clock.is_settled else 0

    def _follow_jump(self, record: list, now: int) -> None:
        """Times that the clock has jumped over aren't missed. The latest may be made up."""
        self.note(record)
        stepped_s = clock_of(self.node).stepped_ms // 1000
        step_s = stepped_s - self._next[1]
        if abs(step_s) > JUMP_S:
            if record[DUE]:
                record[DUE] = self._nearest(min(now, self._last[1] + stepped_s))
            due = self._after(record, now - max(0, min(step_s, self.late_s)) - 1)
            while (later := self._after(record, due)) <= now:
                due = later
            if due == record[NEXT]:  # else `note` learns it from the record, once that is saved
                self._next = due, stepped_s
            record[NEXT] = due
        elif record[DUE] > now + JUMP_S:  # it was set back before this board started
            record[DUE] = min(record[DUE], self._nearest(now))

    def _nearest(self, utc: int) -> int:
        """The time of the timetable that is nearest to that one."""
        zone = clock_of(self.node).zone
        found = after = next_time(self._timetable, zone, utc)
        since = 2 * utc - after
        while (since := next_time(self._timetable, zone, since)) < after:
            found = since
        return found

    def _moved(self, record: list, now: int, before: tuple) -> int:
        """If a day's first run was moved to a time that is over: that time. Otherwise 0."""
        due, moved, zone = record[NEXT], 0, clock_of(self.node).zone
        if due and self._after(record, due - 1) != due:
            hour, minute, second = local_time(zone, due)[3:6]
            since = due - (hour * 60 + minute) * 60 - second - 1  # the end of the day before
            if record[DUE] > since:
                return 0  # that time may stand for the run which the day has had
            while (since := self._after(record, since)) <= min(now, due):
                moved = since
        if moved and record[RESULT] == "missed":  # the record doesn't say which time that was
            if not before or next_time(before, zone, moved - 1) == moved:
                return 0
        return moved

    def _after(self, record: list, utc: int) -> int:
        """The first time of the schedule after that one which hasn't had its run."""
        return next_time(self._timetable, clock_of(self.node).zone, max(utc, record[DUE]))
