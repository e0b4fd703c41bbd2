"""Checks the arguments of `Node.reading`. A board unloads this when its node has started."""

from raft.interpreter import IS_CLIENT

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.settings import DeclaringNode
    from raft.app.settings.reading import Reading

MAX_READINGS = 16  # of one app
MAX_NAME, MAX_UNIT = 32, 16  # bytes
MIN_AGE_S, MAX_AGE_S = 20, 86400
MAX_BOUND = 10**9


def checked_row(
    name: str,
    unit: "str | None" = None,
    low: "float | None" = None,
    high: "float | None" = None,
    max_age_s: int = 120,
    measure: object = None,
    tolerance: "float | None" = None,
) -> tuple:
    """The declaration, as reading.py describes it. Raises ValueError."""
    if not _is_word(name, MAX_NAME) or "/" in name:
        raise ValueError("a reading's name has 1 to %d bytes, and no '/': %.40r" % (MAX_NAME, name))
    if unit and not _is_word(unit, MAX_UNIT):
        raise ValueError("reading %s: unit= is a text of up to %d bytes" % (name, MAX_UNIT))
    if not _is_range(-MAX_BOUND if low is None else low, MAX_BOUND if high is None else high):
        raise ValueError("reading %s: min= and max= are numbers, and min= the lower" % name)
    if type(max_age_s) is not int or not MIN_AGE_S <= max_age_s <= MAX_AGE_S:
        raise ValueError("reading %s: max_age_s= is %d to %d" % (name, MIN_AGE_S, MAX_AGE_S))
    if measure is not None and not callable(measure):
        raise ValueError("reading %s: measure= is a function, without calling it, or None" % name)
    if tolerance is not None and not (type(tolerance) in (int, float) and tolerance >= 0):
        raise ValueError("reading %s: tolerance= is a number, at least 0" % name)
    return name, unit or None, low, high, max_age_s


def known_reading(node: "DeclaringNode", row: tuple) -> "Reading | None":
    """The app's reading with that row, or None if it may be added. Raises ValueError."""
    if IS_CLIENT and node.sleeps:
        raise ValueError("a client that sleeps has no readings: set a dict's key with ttl_s")
    for reading in node.readings:
        if reading.row == row:
            return reading
        if reading.row[0] == row[0]:
            raise ValueError("reading %s is declared twice, and differently: remove one" % row[0])
    if len(node.readings) == MAX_READINGS:
        raise ValueError("an app has at most %d readings: use a dict for more" % MAX_READINGS)
    return None


def _is_range(low: float, high: float) -> bool:
    are_numbers = type(low) in (int, float) and type(high) in (int, float)
    return are_numbers and -MAX_BOUND <= low < high <= MAX_BOUND


def _is_word(text: str, max_bytes: int) -> bool:
    is_short = type(text) is str and 0 < len(text.encode()) <= max_bytes
    return is_short and text == text.strip() and min(text) >= " "
