"""Reads what people type for a setting, by its declared type."""

import json

from raft.app.settings.rules import DAYS, DEFAULT, NAME, OPTIONS, TIMES, TYPE, allowed, fitting

WORDS = "false true off on no yes 0 1"  # in pairs


def entered(row, given):
    """The value to store. given: a value, typed text, or bytes of either. Raises ValueError."""
    try:
        if isinstance(given, (bytes, bytearray, memoryview)):
            given = _unquoted(bytes(given).decode())
        value = fitting(row, _meant(row, given) if isinstance(given, str) else given)
    except ValueError:  # UnicodeError is one
        value = None
    if value is None:
        raise ValueError("settings/%s must be %s, not %.40r" % (row[NAME], allowed(row), given))
    return value


def stored(value) -> bytes:
    """As JSON without CPython's escapes: MicroPython doesn't join surrogate pairs."""
    if isinstance(value, str):
        return ('"%s"' % value.replace("\\", "\\\\").replace('"', '\\"')).encode()
    return json.dumps(value).encode()


def _unquoted(text: str) -> str:
    text = text.rstrip("\r\n")  # as `echo` ends it
    return json.loads(text) if len(text) > 1 and text[0] == text[-1] == '"' else text


def _meant(row, text: str):
    """None, or raises ValueError, if it has no single meaning."""
    type_, word = row[TYPE], text.strip().lower()
    if type_ == "switch":
        return WORDS.split().index(word) % 2 == 1
    if type_ == "choice":
        options = [option for option in row[OPTIONS] if str(option).lower() == word]
        return options[0] if options else _number(word, True)
    if type_ == "number":
        return _number(word, type(row[DEFAULT]) is int)
    if type_ == "text":
        return text
    from raft.app.daytime.spelling import in_24_hours, parse

    if type_ == "time":
        return in_24_hours(word)
    parse(text if type_ == TIMES else "0:00", text if type_ == DAYS else None)
    return text


def _number(word: str, is_whole: bool):
    # In much of the world, 1.000 is a thousand.
    if word.strip("0123456789+-.e") or not word[-1:].isdigit() or is_whole and word[-4:-3] == ".":
        return None
    digits, _, fraction = word.partition(".")
    # A board's floats have only seven digits.
    return float(word) if fraction.strip("0") or "e" in word else int(digits, 10)
