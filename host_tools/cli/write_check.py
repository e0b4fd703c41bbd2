"""Refuses a typed write that an app would never read, or would read as something else."""

# mypy: allow-untyped-calls

import os
import re
from difflib import SequenceMatcher

from host_tools.client import Client, NotCommitted, settings
from host_tools.client.transport.pending import NO_EFFECT
from host_tools.raftlib import shared

NUMBER = "write a number like 5 or 0.5"
# Words that a dict reads as text: the pattern, what to write instead, and whether that is plainly
# meant. The others are mistakes only in place of a number or a truth value.
LOOKALIKES = (
    (r"false|off|no", "write false, since any text counts as true", True),
    (r"true|on|yes", "write true", False),
    (r"(?!(\d+\.){3})[+-]?(\d+([.,_ ]\d{3})*[.,]?\d*|[.,]\d+)(e[+-]?\d+)?", NUMBER, True),
    (r"[+-]?\d[\d.,]* ?\D+", NUMBER, False),
)
# How similar a name must be to a setting's, from 0 to 1: under settings/, and without any folder
ALIKE_IN_FOLDER, ALIKE_ALONE = 0.75, 0.85


def check(client: Client, key: str, value: bytes) -> None:
    """Raises ValueError, or NotCommitted. A key that exists costs one read."""
    try:
        old = client.get(key)
        is_open = old is None or settings.is_setting(key)
        declared = client.perform(settings.read) if is_open else []
        if any(one.key == os.fsencode(key) for one in declared):
            return  # The client checks the value by its declared type.
        problem = old is None and _near_miss(client, key, declared) or _misread(key, value, old)
    except NotCommitted as e:
        raise NotCommitted(str(e).replace("nothing was read; try again", NO_EFFECT)) from None
    if problem:
        raise ValueError(f"{problem} To store it as it is, pass --force")


def _near_miss(client: Client, key: str, declared: list[settings.Declaration]) -> str:
    folder, _, name = re.sub(r"[.:\\]", "/", key).strip("/").rpartition("/")
    name = re.sub(r"(?i)^settings?[ _-]", "", name)
    is_inside = _likeness(folder, "settings") >= ALIKE_IN_FOLDER
    needed = ALIKE_IN_FOLDER if is_inside else 1 if folder else ALIKE_ALONE
    near = [
        one
        for one in declared
        if _likeness(name, one.name) >= needed
        or (is_inside and _without_unit(name) == _without_unit(one.name))
    ]
    # A folder that is in use is some dict's, which may have the same names.
    if not near or folder and not is_inside and client.keys(f"{folder}/"):
        return ""
    near = client.perform(settings.confirmed, near)
    best = max(near, key=lambda one: _likeness(name, one.name), default=None)
    return f"no board declares {key}: did you mean {best.key.decode()}?" if best else ""


def _likeness(one: str, other: str) -> float:
    """Case and punctuation don't count."""
    first, second = (re.sub(r"[\W_]", "", name.lower()) for name in (one, other))
    return SequenceMatcher(None, first, second).ratio()


def _without_unit(name: str) -> str:
    return name.lower().rsplit("_", 1)[0]


def _misread(key: str, value: bytes, old: bytes | None) -> str:
    if "/" not in key or not isinstance(shared.decoded(value), str):
        return ""
    if old and old.startswith(b'"'):  # A dict has stored a text here, so its app expects one.
        return ""
    word = value.decode().strip()
    was_number = old is not None and isinstance(shared.decoded(old), int | float)
    for pattern, remedy, is_plain in LOOKALIKES:
        if (is_plain or was_number) and re.fullmatch(pattern, word.lower()):
            return f"an app's dict would read {key} as the text {word!r}: {remedy}."
    return ""
