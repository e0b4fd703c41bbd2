"""Turns a time zone's name into the rule that firmware/raft/app/daytime/timetable.py evaluates."""

import math
import time
from bisect import bisect_left
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import cache
from zoneinfo import ZoneInfo

from host_tools.config import zone_data
from host_tools.raftlib import timetable

WEEK = 7 * 24 * 60  # all times here are Unix minutes
MAX_SHIFT = 120  # between a zone's two offsets; timetable.next_time relies on it
# Weekdays repeat after 28 years. These years are fixed, so the rule doesn't depend on today's
# date: a deploy would take a different rule for a change.
SAMPLE_YEARS = range(2071, 2099)
CHECKED_YEARS = 20
PAST_YEARS = 12  # in which a date falls on each weekday


@cache
def rule(name: str) -> tuple[int, ...]:
    """Return the zone's rule, checked against `zoneinfo` from now on.

    Raises ValueError, whose text continues the sentence "timezone is NAME, ...".
    """
    zone = zone_data.zone(name)
    if zone is None:
        advice = 'give an IANA name, such as "Europe/Berlin", "America/New_York" or "UTC"'
        if meant := zone_data.suggestion(name):
            advice = f'did you mean "{meant}"?'
        raise ValueError(f"which is not a known time zone: {advice}")
    derived = _derive(zone, SAMPLE_YEARS)
    now = int(time.time()) // 60
    if _right_until(zone, derived, now) < math.inf:
        # The signs in these names are the opposite of the usual ones.
        hours = round(_offset(zone, now) / 60)
        raise ValueError(
            "whose coming changes follow no yearly rule that a board can keep: name a fixed "
            f'offset, such as "Etc/GMT{-hours:+}" for UTC{hours:+}, and deploy again when the '
            "clocks change"
        )
    return derived


@cache
def interim_rule(name: str) -> tuple[int, ...]:
    """For a zone that `rule` refuses: one that is right now, and for as long as possible.

    Empty if the zone is unknown.
    """
    zone = zone_data.zone(name)
    if zone is None:
        return ()
    now, year = int(time.time()) // 60, time.gmtime(time.time()).tm_year
    rules = (_offset(zone, now),), _derive(zone, range(year - PAST_YEARS, year + 1))
    return max(rules, key=lambda one: _right_until(zone, one, now))


def _offset(zone: ZoneInfo, minute: int) -> int:
    utc = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(minutes=minute)
    return (utc.astimezone(zone).utcoffset() or timedelta()) // timedelta(minutes=1)


def _first_of(year: int, month: int) -> int:
    return int(datetime(year, month, 1, tzinfo=UTC).timestamp()) // 60


def _change(zone: ZoneInfo, start: int, end: int) -> int:
    """The minute between these at which the offset changes, or `end`."""
    before = _offset(zone, start)
    return start + bisect_left(range(start, end), True, key=lambda m: _offset(zone, m) != before)


def _derive(zone: ZoneInfo, years: Sequence[int]) -> tuple[int, ...]:
    """Assume one change from March to June and one from July to November, or none."""
    numbers = [_offset(zone, _first_of(years[-1], month)) for month in (3, 7)]
    if not 0 < abs(numbers[0] - numbers[1]) <= MAX_SHIFT:
        return (numbers[0],)
    for start, end in (3, 7), (7, 12):
        changes = {y: _change(zone, _first_of(y, start), _first_of(y, end)) for y in years}
        numbers.append(min(minute - _first_of(year, 3) for year, minute in changes.items()))
        numbers.append(changes[years[-1]] % WEEK)
    return tuple(numbers)


def _right_until(zone: ZoneInfo, derived: tuple[int, ...], now: int) -> float:
    """Infinite if it stays right. Compares once a week, and on both sides of every change."""
    before = _offset(zone, now)
    for minute in range(now, now + CHECKED_YEARS * 53 * WEEK, WEEK):
        expected = {minute: _offset(zone, minute)}
        if expected[minute] != before:
            change = _change(zone, minute - WEEK, minute)
            expected |= {change - 1: before, change: expected[minute]}
        if any(timetable.offset_at(derived, m) != offset for m, offset in expected.items()):
            return minute
        before = expected[minute]
    return math.inf
