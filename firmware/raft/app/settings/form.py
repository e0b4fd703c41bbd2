"""Checks the arguments of `Node.setting`. A board unloads this when its node has started."""

from raft.app.daytime.time_text import time_of_day
from raft.app.settings.rules import DAYS, LIMIT, TIMES, fitting

MAX_SETTINGS = 64  # of one app
MAX_NAME = 32  # bytes
MAX_UNIT = 16  # bytes
MAX_OPTION = 32  # bytes
MAX_OPTIONS = (
    240  # bytes of all, and 3 more for each: so a row fits into a value, even with escapes
)
MAX_TEXT = 255  # characters, as in Home Assistant
USUAL_TEXT = 60


def row_of(name, default, low=None, high=None, unit=None, options=None) -> tuple:
    """The declaration, as rules.py describes it. Raises ValueError."""
    if not _is_label(name, MAX_NAME) or "/" in name:
        raise ValueError("a setting's name has 1 to %d bytes, and no '/': %.40r" % (MAX_NAME, name))
    try:
        row = (name,) + _fields(default, low, high, unit, options)
        if fitting(row, default) is None:
            raise ValueError("its default must be within min= and max=, or one of options=")
    except ValueError as e:
        raise ValueError("setting %s: %s" % (name, e))
    return row


def added(settings: list, new):
    """That setting, now among the app's; or an equal one from before. Raises ValueError."""
    name = new.row[0]
    for setting in settings:
        if setting.row == new.row:
            return setting
        if setting.row[0] == name:
            raise ValueError("setting %s is declared twice, and differently: remove one" % name)
    if len(settings) == MAX_SETTINGS:
        raise ValueError("an app has at most %d settings: use a dict for more" % MAX_SETTINGS)
    settings.append(new)
    return new


def _fields(default, low, high, unit, options) -> tuple:
    given = type(default)
    if given in (int, float) and options is None:
        return _number(default, low, high, unit)
    if (low, unit) != (None, None) or high is not None and (given is not str or options):
        raise ValueError("min= and unit= are for numbers, and max= for numbers and texts")
    if options is not None:
        return "choice", default, None, None, None, _options(options)
    if given is bool:
        return "switch", default, None, None, None, None
    if given is not str:
        raise ValueError("its default must be a number, True, False or a text")
    if high is None and time_of_day(default):
        return "time", time_of_day(default), None, None, None, None
    if high is None:
        return _text_type(default), default, None, USUAL_TEXT, None, None
    if type(high) is not int or not 1 <= high <= MAX_TEXT:
        raise ValueError("max= of a text is its length, from 1 to %d" % MAX_TEXT)
    return "text", default, None, high, None, None


def _text_type(default: str) -> str:
    """The name of one day, such as "sun", may mean something else."""
    from raft.app.daytime.spelling import parse

    try:
        if default[:1].isdigit():
            parse(default)
            return TIMES
        days = parse("0:00", default)[1]
        return DAYS if days & (days - 1) else "text"
    except ValueError:
        return "text"


def _number(default, low, high, unit) -> tuple:
    for number in low, high:
        if number is not None and not (type(number) in (int, float) and abs(number) <= LIMIT):
            raise ValueError("min= and max= are numbers from %d to %d" % (-LIMIT, LIMIT))
    if not (-LIMIT if low is None else low) < (LIMIT if high is None else high):
        raise ValueError("min= must be less than max=")
    if unit and not _is_label(unit, MAX_UNIT):
        raise ValueError("unit= is a text of up to %d bytes" % MAX_UNIT)
    if float in (type(low), type(high)):
        default = float(default)
    return "number", default, low, high, unit or None, None


def _options(options) -> tuple:
    options = tuple(options) if isinstance(options, (list, tuple)) else ()
    words = {str(one).lower() for one in options if type(one) is int or _is_label(one, MAX_OPTION)}
    if not 0 < len(words) == len(options) or len('","'.join(words).encode()) + 3 > MAX_OPTIONS:
        raise ValueError(
            "options= is a list of different whole numbers or texts, of up to %d bytes each and %d "
            "in all" % (MAX_OPTION, MAX_OPTIONS)
        )
    return options


def _is_label(text, max_bytes: int) -> bool:
    return (
        type(text) is str
        and 0 < len(text.encode()) <= max_bytes
        and text == text.strip()
        and min(text) >= " "
    )
