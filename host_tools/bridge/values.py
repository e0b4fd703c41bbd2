"""Converts between values in the store, as apps' dicts have them, and Home Assistant's payloads."""

# mypy: allow-untyped-calls

import json
import sys
from decimal import Decimal

from host_tools.config.bridge_settings import BINARY_SENSOR, NUMBER, SELECT, SWITCH, TEXT, Entity
from host_tools.raftlib import kv, setting_entry, setting_rules
from raft.app.data.shared import decoded  # raftlib has put it on the path

ON, OFF = b"ON", b"OFF"
UNKNOWN = b"None"
# A text entity would show UNKNOWN as text. This is Home Assistant's own state for it.
UNKNOWN_TEXT = b"unknown"
TEXT_CLASSES = "", "date", "enum", "timestamp", "uptime"  # other device classes need a number


def unknown(entity: Entity) -> bytes:
    return UNKNOWN_TEXT if entity.type == TEXT else UNKNOWN


def to_state(entity: Entity, stored: bytes | None) -> bytes:
    """The payload that shows a stored value. Raises ValueError if the entity can't show it."""
    value = None if stored is None else decoded(stored)
    if row := entity.row:
        value = row[setting_rules.DEFAULT] if stored is None else setting_rules.fitting(row, value)
        if value is None:
            raise ValueError(f"it must be {setting_rules.allowed(row)}")
        return (
            (ON if value else OFF)
            if entity.type == SWITCH
            else str(value).encode("utf-8", "replace")
        )
    if stored is None or value is None:
        return unknown(entity)
    if entity.type in (SWITCH, BINARY_SENSOR):
        if value not in (True, False):
            raise ValueError("it must be true or false")
        return ON if value else OFF
    is_numeric = entity.unit or entity.state_class or entity.device_class not in TEXT_CLASSES
    if entity.type == NUMBER or is_numeric:
        if type(value) not in (int, float) or not abs(value) <= sys.float_info.max:
            raise ValueError("it must be a number")
        if entity.type == NUMBER:
            _check_range(entity, value)
        return str(value).encode()
    text = _text(value.encode(errors="replace") if isinstance(value, str) else stored)
    _check_text(entity, text)
    return text.encode()


def to_stored(entity: Entity, command: bytes) -> bytes:
    """The value that a command writes. Raises ValueError if the entity doesn't allow it."""
    if entity.row:
        return bytes(setting_entry.stored(setting_entry.entered(entity.row, _text(command))))
    if entity.type == SWITCH:
        if command not in (ON, OFF):
            raise ValueError("it must be ON or OFF")
        return b"true" if command == ON else b"false"
    text = _text(command)
    if entity.type == NUMBER:
        return str(_number(entity, text)).encode()
    _check_text(entity, text)
    # Not escaped: MicroPython's json doesn't join surrogate pairs.
    stored = json.dumps(text, ensure_ascii=False).encode()
    if len(stored) > kv.MAX_VALUE:
        raise ValueError(f"it must have at most {kv.MAX_VALUE} bytes as JSON")
    return stored


def _text(data: bytes) -> str:
    try:
        return data.decode()
    except UnicodeError:
        raise ValueError("it must be UTF-8") from None


def _check_text(entity: Entity, text: str) -> None:
    if entity.type == SELECT and text not in entity.options:
        raise ValueError(f"it must be one of {', '.join(entity.options)}")
    if len(text) > entity.max:
        raise ValueError(f"it must have at most {entity.max} characters")


def _check_range(entity: Entity, number: float, margin: float = 0) -> None:
    if not entity.min - margin <= number <= entity.max + margin:
        raise ValueError(f"it must be from {entity.min} to {entity.max}")


def _number(entity: Entity, text: str) -> float:
    """The nearest step: Home Assistant converts 72 °F to 22.22 °C, and leaves rounding to us.

    An int if it is whole, since apps pass such settings to `range` and `sleep_ms`.
    """
    try:
        given = float(text)
    except ValueError:
        raise ValueError("it must be a number") from None
    _check_range(entity, given, entity.step / 2)
    low, step = Decimal(str(entity.min)), Decimal(str(entity.step))
    most = (Decimal(str(entity.max)) - low) // step
    steps = min(max(0, round((Decimal(str(given)) - low) / step)), int(most))
    number = float(low + steps * step)
    return int(number) if number.is_integer() else number
