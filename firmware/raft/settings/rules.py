"""Which stored values a setting allows. Boards and raftctl share these rules.

A declaration is a *row*, with the fields below; one that its type lacks is None. A number is whole
if its default is an int. A text's MAX is its length.

The store has each board's rows as JSON, in pages at the keys `_settings/BOARD/PAGE`. A page is a
list of the number of pages, and then rows. The key `_settings` holds the number of this format,
so that one read tells whether a cluster has any.
"""

PREFIX = b"settings/"
FORMAT_KEY = b"_settings"
FORMAT = b"1"
PAGES = b"_settings/"

NAME = 0
TYPE = 1  # "number", "switch", "choice", "text" or "time"
DEFAULT = 2
MIN = 3
MAX = 4
UNIT = 5
OPTIONS = 6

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


def bounds(row) -> tuple:
    """Of a number."""
    return -LIMIT if row[MIN] is None else row[MIN], LIMIT if row[MAX] is None else row[MAX]


def time_of_day(text: str):
    """As "07:30" or "07:30:15"; None if it isn't a time."""
    text = "0" * (text[1:2] == ":") + text
    shape = "".join(["0" if "0" <= c <= "9" else c for c in text[:9]])
    if shape in ("00:00", "00:00:00") and text < "24" and max(text[3:5], text[6:]) < "60":
        return text
    return None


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
    if type_ == "text":
        return "one line of at most %d characters" % row[MAX]
    return "true or false" if type_ == "switch" else "a time from 00:00 to 23:59"
