"""Warnings for a write that an app would miss, or read as text though it looks like none."""

# mypy: allow-untyped-calls

import difflib
import os
import re
from contextlib import suppress

from host_tools.client import Client, ClusterError, settings
from host_tools.raftlib import setting_entry, shared

NUMBER = re.compile(r"[+-]?(\d+([.,_ ]\d{3})*[.,]?\d*|[.,]\d+)(e[+-]?\d+)?")


def for_write(client: Client, key: str, value: bytes) -> str:
    """Empty unless the key is a dict's, and no app declares it."""
    declared = []
    if settings.is_setting(key):
        with suppress(ClusterError):
            declared = [os.fsdecode(one.key) for one in client.perform(settings.in_force)]
    return "" if key in declared else _misspelled(key, declared) or _text(key, value)


def require_same_type(client: Client, key: str, value: bytes) -> None:
    """Raises ValueError if such a text would replace a number or a truth value."""
    if (text := _text(key, value)) and for_write(client, key, value):
        old = client.get(key)
        if old is not None and isinstance(shared.decoded(old), int | float):
            quoted = f"'\"{value.decode()}\"'"
            raise ValueError(f"{key} holds {old.decode()}, and {text}; if it is, write {quoted}")


def _misspelled(key: str, declared: list[str]) -> str:
    names = {one.partition("/")[2].lower(): one for one in declared}
    similar = difflib.get_close_matches(key.partition("/")[2].lower(), names, 1, 0.8)
    return f"no board declares {key}: did you mean {names[similar[0]]}?" if similar else ""


def _text(key: str, value: bytes) -> str:
    word, truths = value.decode(errors="replace").strip().lower(), setting_entry.WORDS.split()
    if "/" not in key or not isinstance(shared.decoded(value), str):
        return ""
    if word in truths:
        meant = f"write {truths[truths.index(word) % 2]}, since any text counts as true"
    elif NUMBER.fullmatch(word):
        meant = "write a number like 5 or 0.5"
    else:
        return ""
    return f"an app's dict reads {key} as the text {value.decode()!r}: if that isn't meant, {meant}"
