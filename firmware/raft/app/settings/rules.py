"""Which stored values a setting allows. Boards and raftctl share these rules.

A declaration is a *row*, with the fields below; one that its type lacks is None. A number is whole
if its default is an int. A text's MAX is its length.

The store has each board's rows as JSON, in pages at the keys `_settings/BOARD/PAGE`. A page is a
list of the number of pages, and then rows. The key `_settings` holds the number of this format,
so that one read tells whether a cluster has any.
"""

from raft.app.daytime.time_text import time_of_day

PREFIX = b"settings/"
FORMAT_KEY = b"_settings"
FORMAT = b"1"
PAGES = b"_settings/"

NAME = 0
TYPE = 1  # "number", "switch", "choice", "text", "time", TIMES or DAYS
DEFAULT = 2
MIN = 3
MAX = 4
UNIT = 5
OPTIONS = 6

# These texts are for a schedule's `at=` and `days=`. They are checked when they are entered, and by
# the schedule. Apps see them as plain texts.
TIMES = "text:at"
DAYS = "text:days"

LIMIT = 10**9  # of a number without MIN or MAX: a small integer on a board


def fitting(row, value):
    """The value as the app gets it, or None if the row doesn't allow it."""
    type_, given = row[TYPE], type(value)
    if type_ == "number":
        low, high = bounds(row)
        if given in (int, float) and low <= value <= high:
            number = type(row[DEFAULT])(value)
            return number if number == value else None
    elif type_ == "choice":
        return value if given in (int, str) and value in row[OPTIONS] else None
    elif type_ == "switch":
        return value if given is bool else None
    elif given is str:
        if type_ == "time":
            return time_of_day(value)
        return value if len(value) <= row[MAX] and min(value + " ") >= " " else None
    return None


def described(row) -> dict:
    """The row's fields by their names, for apps and scripts."""
    fields = dict(zip("name type default min max unit options".split(), row))  # noqa: SIM905
    fields["type"] = row[TYPE].split(":")[0]
    return fields


def bounds(row) -> tuple:
    """Of a number."""
    return -LIMIT if row[MIN] is None else row[MIN], LIMIT if row[MAX] is None else row[MAX]


def allowed(row) -> str:
    """Continues the sentence "It must be ..."."""
    type_ = row[TYPE]
    if type_ == "number":
        whole = "whole " * (type(row[DEFAULT]) is int)
        return (
            "a %snumber from %s to %s %s" % ((whole,) + bounds(row) + (row[UNIT] or "",))
        ).strip()
    if type_ == "choice":
        return "one of " + ", ".join(map(str, row[OPTIONS]))
    if type_ == TIMES:
        return "times from 00:00 to 23:59, like 06:00, 18:30 (up to %d characters)" % row[MAX]
    if type_ == DAYS:
        return "days of the week, like mon,thu"
    if row[MAX]:
        return "one line of at most %d characters" % row[MAX]
    return "true or false" if type_ == "switch" else "a time from 00:00 to 23:59"
