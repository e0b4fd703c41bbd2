"""Turns a time zone's name into the rule that firmware/raft/jobs/timetable.py evaluates."""

import difflib
import time
from bisect import bisect_left
from datetime import UTC, datetime, timedelta
from functools import cache
from zoneinfo import ZoneInfo, available_timezones

from host_tools.raftlib import timetable

WEEK = 7 * 24 * 60  # all times here are Unix minutes
MAX_SHIFT = 120  # between a zone's two offsets; timetable.next_time relies on it
# Weekdays repeat after 28 years. These years are fixed, so the rule doesn't depend on today's
# date: a deploy would take a different rule for a change.
SAMPLE_YEARS = range(2071, 2099)
CHECKED_YEARS = 20
# Files in the database's folder that differ between computers, or stand for no place.
NOT_ZONES = {"localtime", "posixrules", "Factory"}


@cache
def rule(name: str) -> tuple[int, ...]:
    """Return the zone's rule, checked against `zoneinfo` from now on.

    Raises ValueError, whose text continues the sentence "timezone is NAME, ...".
    """
    zone = _zone(name)
    derived = _derive(zone)
    now = int(time.time()) // 60
    if not _agrees(zone, derived, now):
        # The signs in these names are the opposite of the usual ones.
        hours = round(_offset(zone, now) / 60)
        raise ValueError(
            "whose coming changes follow no yearly rule that a board can keep: name a fixed "
            f'offset, such as "Etc/GMT{-hours:+}" for UTC{hours:+}, and deploy again when the '
            "clocks change"
        )
    return derived


def _zone(name: str) -> ZoneInfo:
    try:
        if name not in NOT_ZONES:
            return ZoneInfo(name)
    except (KeyError, ValueError, OSError, ImportError, TypeError):
        pass  # zoneinfo tries the name as a path, and as a package within tzdata
    spellings = {
        spelling.lower(): known
        for known in sorted(available_timezones() - NOT_ZONES)
        for spelling in (known, known.rpartition("/")[2])
    }
    # Suggest nothing for an offset: "Etc/GMT+2" resembles "GMT+2" and is four hours from it.
    is_offset = any(c.isdigit() for c in name)
    close = [] if is_offset else difflib.get_close_matches(name.lower(), spellings, 1, 0.8)
    advice = 'give an IANA name, such as "Europe/Berlin", "America/New_York" or "UTC"'
    if close:
        advice = f'did you mean "{spellings[close[0]]}"?'
    raise ValueError(f"which is not a known time zone: {advice}")


def _offset(zone: ZoneInfo, minute: int) -> int:
    utc = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(minutes=minute)
    return (utc.astimezone(zone).utcoffset() or timedelta()) // timedelta(minutes=1)


def _first_of(year: int, month: int) -> int:
    return int(datetime(year, month, 1, tzinfo=UTC).timestamp()) // 60


def _change(zone: ZoneInfo, start: int, end: int) -> int:
    """The minute between these at which the offset changes, or `end`."""
    before = _offset(zone, start)
    return start + bisect_left(range(start, end), True, key=lambda m: _offset(zone, m) != before)


def _derive(zone: ZoneInfo) -> tuple[int, ...]:
    """Assume one change from March to June and one from July to November, or none."""
    numbers = [_offset(zone, _first_of(SAMPLE_YEARS[-1], month)) for month in (3, 7)]
    if not 0 < abs(numbers[0] - numbers[1]) <= MAX_SHIFT:
        return (numbers[0],)
    for start, end in (3, 7), (7, 12):
        changes = {y: _change(zone, _first_of(y, start), _first_of(y, end)) for y in SAMPLE_YEARS}
        numbers.append(min(minute - _first_of(year, 3) for year, minute in changes.items()))
        numbers.append(changes[SAMPLE_YEARS[-1]] % WEEK)
    return tuple(numbers)


def _agrees(zone: ZoneInfo, derived: tuple[int, ...], now: int) -> bool:
    """Compare once a week, and on both sides of every change."""
    before = _offset(zone, now)
    for minute in range(now, now + CHECKED_YEARS * 53 * WEEK, WEEK):
        expected = {minute: _offset(zone, minute)}
        if expected[minute] != before:
            change = _change(zone, minute - WEEK, minute)
            expected |= {change - 1: before, change: expected[minute]}
        if any(timetable.offset_at(derived, m) != offset for m, offset in expected.items()):
            return False
        before = expected[minute]
    return True
