"""JSON for the values on which the `json` modules of CPython and MicroPython disagree.

MicroPython doesn't join surrogate pairs, can't read NaN or infinity, writes any object's `repr`,
and accepts much that isn't JSON. It loads this module only for such values (shared.py).
"""

import json

from raft.interpreter import IS_CPYTHON

PLAIN_DEPTH = 100  # No parser runs out of stack at this nesting under CPython.

if IS_CPYTHON:
    _decode = getattr(json, "JSONDecoder")().raw_decode  # noqa: B009 - MicroPython has none


def write_value(value: object) -> bytes:
    """Raises TypeError for what JSON can't say, and ValueError for bytes that are no text."""
    data = _written(value)
    return b"-NaN" if data == b"NaN" else data  # A bare word reads as text.


def _written(value: object) -> bytes:
    if isinstance(value, dict):
        return b"{" + b", ".join([_key(key) + b": " + _written(value[key]) for key in value]) + b"}"
    if isinstance(value, (list, tuple)):
        return b"[" + b", ".join([_written(item) for item in value]) + b"]"
    return _scalar(value)


def _scalar(value: object) -> bytes:
    if isinstance(value, bytes):
        try:
            value = value.decode()
        except UnicodeError:
            raise ValueError("JSON can't store bytes that aren't UTF-8")
    if isinstance(value, str):
        return _string(json.dumps(value).encode(), 0)[0]
    if isinstance(value, float) and value - value != 0:
        return b"NaN" if value != value else b"1e999" if value > 0 else b"-1e999"
    if value is None or isinstance(value, (bool, int, float)):
        return json.dumps(value).encode()
    raise TypeError("JSON can't store a value of type %s" % type(value).__name__)


def _key(key: object) -> bytes:
    data = _scalar(key)
    return data if data[:1] == b'"' else b'"' + data + b'"'


def read_value(data: bytes) -> object:
    """What the bytes say as JSON; if they are none, as text; or the bytes themselves."""
    try:
        default: "str | bytes" = data.decode()
    except UnicodeError:
        default = data
    if data.strip() in (b"NaN", b"nan", b"Infinity", b"inf", b"-inf"):
        return default
    if IS_CPYTHON and default is not data and data.count(b"[") + data.count(b"{") < PLAIN_DEPTH:
        try:
            # It is much faster, and agrees on all that it accepts.
            text = str(default).strip(" \t\r\n")
            value, end = _decode(text)
            if end == len(text):
                return value
        except ValueError:
            pass
    try:
        value, end = _value(data, 0)
        return value if end == len(data) else default
    except (ValueError, IndexError, RuntimeError):  # The last means that it is nested too deeply.
        return default


def _skip(data: bytes, at: int) -> int:
    while at < len(data) and data[at] in (9, 10, 13, 32):
        at += 1
    return at


def _value(data: bytes, at: int) -> tuple:
    """The value there, and the offset of what follows it."""
    end = at = _skip(data, at)
    first = data[at : at + 1]
    if first == b'"':
        literal, end = _string(data, at)
        value = json.loads(literal.decode())
    elif first in (b"[", b"{"):
        value, end = _container(data, at)
    else:
        while data[end : end + 1] not in b",]} \t\r\n":
            end += 1
        value = _word(data[at:end].decode())
    return value, _skip(data, end)


def _container(data: bytes, at: int) -> tuple:
    is_dict, closing = data[at] == ord("{"), data[at] + 2
    items: list = []
    at = _skip(data, at + 1)
    while data[at] != closing:
        _require(not items or data[at] == ord(","))
        item, at = _value(data, at + bool(items))
        if is_dict:
            _require(type(item) is str and data[at] == ord(":"))
            value, at = _value(data, at + 1)
            item = item, value
        items.append(item)
    return dict(items) if is_dict else items, at + 1


def _word(word: str) -> "float | None":
    unsigned = word[1:] if word[:1] == "-" else word
    if unsigned in ("NaN", "nan", "Infinity", "inf"):  # as either interpreter has written them
        return float(word)
    if word not in ("true", "false", "null"):
        whole, point, fraction = unsigned.lower().partition("e")[0].partition(".")
        _require(whole.isdigit() and (whole == "0" or whole[0] != "0"))
        _require(word[-1].isdigit() and (not point or fraction.isdigit()))
    return json.loads(word)


def _string(data: bytes, at: int) -> tuple:
    """The string literal there, spelled so that both interpreters read it alike, and its end."""
    literal = bytearray(b'"')
    at += 1
    while data[at] != ord('"'):
        code, end = _character(data, at)
        if code < 0:
            literal.extend(data[at:end])
        elif code < 0x80 or 0xD800 <= code < 0xE000:
            literal.extend(("\\u%04x" % code).encode())
        else:
            literal.extend(chr(code).encode())
        at = end
    return bytes(literal) + b'"', at + 1


def _character(data: bytes, at: int) -> tuple:
    """As `_unit`, with a surrogate pair joined."""
    code, end = _unit(data, at)
    if 0xD800 <= code < 0xDC00:
        low, after = _unit(data, end)
        if 0xDC00 <= low < 0xE000:
            return 0x10000 + ((code & 0x3FF) << 10 | low & 0x3FF), after
    return code, end


def _unit(data: bytes, at: int) -> tuple:
    """The code of what is there, or -1 if its bytes can stay as they are, and its end."""
    byte = data[at]
    if byte == 0xED and 0xA0 <= data[at + 1] < 0xC0:  # a surrogate, as MicroPython writes it
        return 0xD000 | (data[at + 1] & 63) << 6 | data[at + 2] & 63, at + 3
    if byte != ord("\\"):
        return byte if byte < 32 else -1, at + 1
    if data[at + 1] != ord("u"):
        _require(data[at + 1 : at + 2] in b'"\\/bfnrt')
        return -1, at + 2
    digits = data[at + 2 : at + 6].decode()
    _require(not digits.lower().strip("0123456789abcdef"))
    return int(digits, 16), at + 6


def _require(condition: object) -> None:
    if not condition:
        raise ValueError
