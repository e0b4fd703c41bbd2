"""Corrects a daily schedule's record after its times have changed, or the clock has jumped.

Loaded only then. After a jump, the last run stands for the time of the timetable that is nearest to
it by the new clock. So runs keep half of their usual distance, and none waits for a wrong date.

Each function takes the daily.Daily, and times in UTC.
"""

from raft.daytime.timekeeper import JUMP_S
from raft.daytime.timetable import local_time, next_time
from raft.schedules.ledger import DUE, MISSED, NEXT, NUMBER, RESULT


def follow_jump(daily, record: list, now: int, stepped_s: int) -> None:
    """stepped_s: the sum of the clock's steps."""
    step_s, announced = stepped_s - daily.announced[1], record[NEXT]
    if abs(step_s) > JUMP_S:
        since = now - max(0, min(step_s, daily.late_s))
        last, old = daily.last_run[1] + stepped_s, daily.before_outage
        if old and daily.node.time_of_day.source != "sntp" and _is_between(old, now - step_s):
            old = ()  # the same chip has run on through the outage
        if old and old[NUMBER] == record[NUMBER]:
            last = old[DUE]  # the clock that has jumped didn't date that run
        if old and _is_between(old, now):
            _take_back_misses(record, old)
        _after_jump(daily, record, min(now, last), since, now)
        if record[NEXT] == announced:  # else `Daily.note` learns it, once the record is saved
            daily.announced = announced, stepped_s
    else:  # the clock was set back before this board started
        daily.checked = record[DUE] = min(record[DUE], nearest(daily, now))


def _is_between(record: tuple, utc: int) -> bool:
    """Whether that time lies between the record's last run and its next."""
    return record[DUE] <= utc < record[NEXT]


def _take_back_misses(record: list, old: tuple) -> None:
    """The first time after an outage was ahead. By the right one, no run has been due since."""
    record[MISSED] = old[MISSED]
    if record[RESULT] == "missed" and old[NUMBER] == record[NUMBER]:
        record[RESULT] = "cut" if old[RESULT] == "running" else old[RESULT]


def _after_jump(daily, record: list, last: int, since: int, now: int) -> None:
    """last: when the last run was. Of the times from `since` to now, the latest is made up."""
    if record[DUE]:
        # A run on request stands for no later time that is further away than the jump explains.
        found = nearest(daily, last)
        record[DUE] = found if found - last <= abs(last - record[DUE]) else last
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
    # A run on request, as to try a relay, is never recorded at a whole minute.
    was_request = record[DUE] % 60 and before and next_time(before, daily.zone, since) == due
    if record[DUE] > since and not was_request:
        return 0  # that time may stand for the run which the day has had
    while (since := daily.after(record, since)) <= min(now, due):
        moved = since
    if moved and record[RESULT] == "missed":  # the record doesn't say which time that was
        if not before or next_time(before, daily.zone, moved - 1) == moved:
            return 0
    return moved
