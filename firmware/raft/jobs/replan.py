"""Corrects a daily schedule's record after its times have changed, or the clock has jumped.

Loaded only then. After a jump, the last run stands for the time of the timetable that is nearest to
it by the new clock. So runs keep half of their usual distance, and none waits for a wrong date.

Each function takes the daily.Daily, and times in UTC.
"""

from raft.jobs.ledger import DUE, NEXT, RESULT
from raft.jobs.timetable import local_time, next_time


def after_jump(daily, record: list, last: int, since: int, now: int) -> None:
    """last: when the last run was. Of the times from `since` to now, the latest is made up."""
    if record[DUE]:
        record[DUE] = nearest(daily, last)
    due = daily.after(record, since - 1)
    while (later := daily.after(record, due)) <= now:
        due = later
    record[NEXT] = due


def nearest(daily, utc: int) -> int:
    found = after = next_time(daily.timetable, daily.zone, utc)
    since = 2 * utc - after
    while (since := next_time(daily.timetable, daily.zone, since)) < after:
        found = since
    return found


def moved_run(daily, record: list, now: int, before: tuple) -> int:
    """If a day's first run was moved to a time that is over: that time. Otherwise 0.

    before: the timetable until now, if this board knows it.
    """
    due, moved = record[NEXT], 0
    hour, minute, second = local_time(daily.zone, due)[3:6]
    since = due - (hour * 60 + minute) * 60 - second - 1  # the end of the day before
    if record[DUE] > since:
        return 0  # that time may stand for the run which the day has had
    while (since := daily.after(record, since)) <= min(now, due):
        moved = since
    if moved and record[RESULT] == "missed":  # the record doesn't say which time that was
        if not before or next_time(before, daily.zone, moved - 1) == moved:
            return 0
    return moved
