"""Reads a schedule's `at=` and `days=`. A board unloads this once it has read valid ones."""

from raft.app.daytime.time_text import time_of_day

DAYS = "monday tuesday wednesday thursday friday saturday sunday"


def parse(at, days=None) -> tuple:
    """Return a plan: (sorted seconds after midnight, a bit per weekday). Raises ValueError."""
    times = sorted({_seconds(text, at) for text in _items(at)})
    mask = 0
    for text in _items("mon-sun" if days is None else days):
        if text == "weekdays":
            text = "mon-fri"
        elif text in ("weekend", "weekends"):
            text = "sat-sun"
        ends = text.split("-", 1)
        first = _weekday(ends[0], days)
        for day in range((_weekday(ends[-1], days) - first) % 7 + 1):
            mask |= 1 << (first + day) % 7
    return times, mask


def _items(given) -> list:
    """Split a list or a string. Too few or too many items give one that is invalid."""
    if not isinstance(given, (list, tuple)):
        given = str(given).split(",", 24)
    return [str(item).strip().lower() for item in given] if 0 < len(given) <= 24 else [""]


def in_24_hours(text: str):
    """As `time_of_day`, but it also reads 6:30 pm and 6 pm."""
    half, rest = text[-2:], text[:-2].strip()
    if half not in ("am", "pm"):
        return time_of_day(text)
    rest = time_of_day(rest if ":" in rest else rest + ":00")  # type: ignore[assignment]
    if rest and "01" < rest < "13":
        return "%02d%s" % (int(rest[:2], 10) % 12 + 12 * (half == "pm"), rest[2:])
    return None


def _seconds(text: str, at) -> int:
    """After midnight."""
    time = in_24_hours(text)
    if not time:
        raise ValueError("at=%.40r: give 1 to 24 times like '06:00, 18:30'" % (at,))
    return (int(time[:2], 10) * 60 + int(time[3:5], 10)) * 60 + int("0" + time[6:], 10)


def _weekday(name: str, days) -> int:
    """A day's name may be cut after its third letter, or anywhere later."""
    name = name.strip()
    for day, full in enumerate(DAYS.split()):
        if len(name) >= 3 and full.startswith(name):
            return day
    raise ValueError("days=%.40r: give days like 'mon,thu' or 'mon-fri'" % (days,))
