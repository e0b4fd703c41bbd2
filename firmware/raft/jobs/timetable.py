"""Calendar arithmetic for schedules, in whole Unix seconds from 1970 to 2099.

A zone is None for UTC, or a list of minutes that host_tools/config/timezones.py derives:

    [offset]
    [offset, other offset, earliest, phase, earliest, phase]

The first offset from UTC applies on 1 March. The other applies between two changes. Each change is
at the first Unix minute that is at least `earliest` after 1 March and equals `phase` modulo a week.

Years start on 1 March here, so that a leap day comes last. Minutes, unlike Unix seconds, are small
integers on a 32-bit board and need no heap.
"""


def parse(at, days=None) -> tuple:
    """Return a plan: (sorted seconds after midnight, a bit per weekday). Raises ValueError."""
    times = []
    for text in _items(at):
        hour, minute, second = (text.split(":", 2) + ["00", ""])[:3]
        if not (
            0 < len(hour) <= len(minute) == len(second) == 2
            and not (hour + minute + second).strip("0123456789")
            and int(hour) < 24
            and max(minute, second) < "60"
        ):
            raise ValueError("at=%.40r: give 1 to 24 times like '06:00, 18:30'" % (at,))
        times.append((int(hour) * 60 + int(minute)) * 60 + int(second))
    mask = 0
    for text in _items("mon-sun" if days is None else days):
        ends = text.split("-", 1)
        first = _weekday(ends[0], days)
        for day in range((_weekday(ends[-1], days) - first) % 7 + 1):
            mask |= 1 << (first + day) % 7
    return sorted(times), mask


def _items(given) -> list:
    """Split a list or a string. Too few or too many items give one that is invalid."""
    if not isinstance(given, (list, tuple)):
        given = str(given).split(",", 24)
    return [str(item).strip() for item in given] if 0 < len(given) <= 24 else [""]


def _weekday(name: str, days) -> int:
    name = name.strip().lower()
    names = "mon tue wed thu fri sat sun"
    day = names.find(name)
    if len(name) != 3 or day % 4:
        raise ValueError("days=%.40r: give days like 'mon,thu' or 'mon-fri'" % (days,))
    return day // 4


def next_time(plan: tuple, zone, utc: int) -> int:
    """Return the first time of the plan after `utc`.

    A time in a repeated hour counts the first time only. One in a skipped hour is later by the
    length of the gap.
    """
    times, mask = plan
    ahead = max(zone[:2]) if zone else 0
    # Start with yesterday, since a gap can move a time past midnight.
    today, now = divmod(utc + ahead * 60, 86400)
    wait = 9 * 86400
    for day in range(today - 1, today + 9):
        for second in times:
            until = (day - today) * 86400 + second - now
            # The two offsets are at most two hours apart.
            if -7200 < until < wait and mask >> (day + 3) % 7 & 1:
                until += (ahead - offset_at(zone, day * 1440 + second // 60 - ahead)) * 60
                if 0 < until < wait:
                    wait = until
    return utc + wait


def offset_at(zone, minute: int) -> int:
    """Return the minutes by which the zone is ahead of UTC in that Unix minute."""
    changes = 0
    # Four years have 1461 days, and 1 March 1968 was 671 days before 1970.
    march = minute // 1440 - (minute // 1440 * 4 + 2687) % 1461 // 4
    zone = zone or (0,)
    for i in range(2, len(zone), 2):
        earliest = march * 1440 + zone[i]
        if minute >= earliest + (zone[i + 1] - earliest) % 10080:
            changes += 1
    return zone[changes % 2]


def local_time(zone, utc: int) -> tuple:
    """Return (year, month, day, hour, minute, second, weekday), where Monday is 0."""
    minute, second = divmod(utc, 60)
    days, minute = divmod(minute + offset_at(zone, minute), 1440)
    year, day = divmod(days * 4 + 2687, 1461)
    month, day = divmod(day // 4 * 5 + 308, 153)  # from March on, five months have 153 days
    year += 1968 + month // 12
    return year, month % 12 + 1, day // 5 + 1, minute // 60, minute % 60, second, (days + 3) % 7
