"""Refuses a typed write that an app would never read, or would read as something else."""

# mypy: allow-untyped-calls

import os
import re
from difflib import SequenceMatcher

from host_tools.client import Client, NotCommitted, settings
from host_tools.client.transport.pending import NO_EFFECT
from host_tools.raftlib import shared

# Words that a dict reads as text, although they plainly mean something else
LOOKALIKES = {
    r"true|on|false|off|no": "write true or false, since any text counts as true",
    r"(?!(\d+\.){3})[+-]?(\d+([.,_ ]\d{3})*[.,]?\d*|[.,]\d+)(e[+-]?\d+)?":
        "write a number like 5 or 0.5",
    r"none|[\[{].*[\]}]": 'write JSON, such as null or {"on": false}',
}  # fmt: skip
ALIKE_FOLDER, ALIKE_NAME = 0.75, 0.85  # the share of letters that they have in common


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
    near = [
        one
        for one in declared
        if _likeness(name, one.name) >= ALIKE_NAME or _without_unit(name) == _without_unit(one.name)
    ]
    if settings.is_setting(key):
        near = declared
    elif near and folder and _likeness(folder, "settings") < ALIKE_FOLDER:
        return ""  # That may be some dict's, which has the same names.
    near = client.perform(settings.confirmed, near)
    best = max(near, key=lambda one: _likeness(name, one.name), default=None)
    return f"no board declares {key}: did you mean {best.key.decode()}?" if best else ""


def _likeness(one: str, other: str) -> float:
    """Case, punctuation and the order of letters don't count."""
    first, second = (re.sub(r"[\W_]", "", name.lower()) for name in (one, other))
    return SequenceMatcher(None, first, second).quick_ratio()


def _without_unit(name: str) -> str:
    return name.lower().rsplit("_", 1)[0]


def _misread(key: str, value: bytes, old: bytes | None) -> str:
    """A key that holds a text takes any. A quoted one is meant as text everywhere."""
    before = None if old is None else shared.decoded(old)
    if "/" not in key or isinstance(before, str) or value.startswith(b'"'):
        return ""
    if not isinstance(word := shared.decoded(value), str):
        return ""
    known = [how for like, how in LOOKALIKES.items() if re.fullmatch(like, word.strip().lower())]
    if not known and old and before is not None:
        known = [f"it holds {old.decode()[:40]} now"]
    return f"an app's dict would read {key} as the text {word!r}: {known[0]}." if known else ""
