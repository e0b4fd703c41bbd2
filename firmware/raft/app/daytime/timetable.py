"""Calendar arithmetic for schedules, in whole Unix seconds from 1970 to 2099.

A zone is None for UTC, or a list of minutes that host_tools/config/timezones.py derives:

    [offset]
    [offset, other offset, earliest, phase, earliest, phase]

The first offset from UTC applies on 1 March. The other applies between two changes. Each change is
at the first Unix minute that is at least `earliest` after 1 March and equals `phase` modulo a week.

Years start on 1 March here, so that a leap day comes last. Minutes, unlike Unix seconds, are small
integers on a 32-bit board and need no heap.
"""

WEEK_S = 7 * 86400


def next_time(plan: tuple, zone, utc: int) -> int:
    """Return the first time of the plan (spelling.py) after `utc`.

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
