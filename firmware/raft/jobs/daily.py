"""A schedule by the time of day. Loaded if the app has one."""

from raft.interpreter import sleep_ms
from raft.jobs.clock import clock_of
from raft.jobs.ledger import ASKED, DUE, EVERY_S, MISSED, NEXT, PROBLEM, RESULT, WAIT_S
from raft.jobs.schedule import Schedule
from raft.jobs.timetable import local_time, next_time, parse

# A clock that is set back repeats no run within this time. Without such a limit, a clock that was
# once years ahead would stop the schedule for years.
REPEAT_S = 2 * 24 * 3600
MIN_LATE_S = 5  # even a run that is on time starts a little late
MAX_MISSED = 1000  # that are counted at a time


class Daily(Schedule):
    """when: (at, days)."""

    _timetable: tuple = ()  # by the settings, when this board last planned

    def plan(self, record: list):
        at, days = self.when
        before = self._timetable
        self._timetable = parse(at() if callable(at) else at, days() if callable(days) else days)
        record[WAIT_S] = record[EVERY_S] = 0
        now, due = clock_of(self.node).seconds(), record[NEXT]
        if now is None:
            record[PROBLEM] = "time"
            return None
        # A run that is due stays so, unless the settings no longer have its time.
        if not (0 < due <= now and self._after(record, due - 1) == due):
            record[NEXT] = self._moved(record, now, before) or self._after(record, now)
        return 1000 * (record[NEXT] - now)

    async def take_due(self, record: list, wait_ms, is_trusted: bool) -> bool:
        now, late_s = clock_of(self.node).seconds() or 0, max(self.late_s, MIN_LATE_S)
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
        return (clock_of(self.node).seconds() or 0) - record[DUE]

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
        zone = clock_of(self.node).zone
        due = next_time(self._timetable, zone, utc)
        if 0 <= record[DUE] - due < REPEAT_S:
            return next_time(self._timetable, zone, record[DUE])
        return due
