"""Reads a schedule's `at=` and `days=`. A board unloads this once it has read valid ones."""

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


def _seconds(text: str, at) -> int:
    """After midnight, for a time such as 18:30, 18:30:15, 6:30 pm or 6 pm."""
    half = text[-2:] if text[-2:] in ("am", "pm") else ""
    if half:
        text = text[:-2].strip()
        if ":" not in text:
            text += ":00"
    hour, minute, second = (text.split(":", 2) + ["00", ""])[:3]
    if not (
        0 < len(hour) <= len(minute) == len(second) == 2
        and not (hour + minute + second).strip("0123456789")
        and (0 < int(hour) <= 12 if half else int(hour) < 24)
        and max(minute, second) < "60"
    ):
        raise ValueError("at=%.40r: give 1 to 24 times like '06:00, 18:30'" % (at,))
    hours = int(hour) % 12 + 12 * (half == "pm") if half else int(hour)
    return (hours * 60 + int(minute)) * 60 + int(second)


def _weekday(name: str, days) -> int:
    """A day's name may be cut after its third letter, or anywhere later."""
    name = name.strip()
    for day, full in enumerate(DAYS.split()):
        if len(name) >= 3 and full.startswith(name):
            return day
    raise ValueError("days=%.40r: give days like 'mon,thu' or 'mon-fri'" % (days,))
