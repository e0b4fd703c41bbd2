"""The warning for a value that looks like a number or a truth value, but is text to an app."""

# mypy: allow-untyped-calls

import os
import re
from contextlib import suppress

from host_tools.client import Client, ClusterError, settings
from host_tools.raftlib import setting_entry, shared

NUMBER = re.compile(r"[+-]?(\d+([.,_ ]\d{3})*[.,]?\d*|[.,]\d+)(e[+-]?\d+)?")


def for_write(client: Client, key: str, value: bytes) -> str:
    """Empty unless the key is a dict's, and no app declares it."""
    word, truths = value.decode(errors="replace").strip().lower(), setting_entry.WORDS.split()
    if "/" not in key or not isinstance(shared.decoded(value), str):
        return ""
    if word in truths:
        meant = f"write {truths[truths.index(word) % 2]}, since any text counts as true"
    elif NUMBER.fullmatch(word):
        meant = "write a number like 5 or 0.5"
    else:
        return ""
    with suppress(ClusterError):
        declared = client._run(settings.in_force(client._asks)) if settings.is_setting(key) else []
        if any(one.key == os.fsencode(key) for one in declared):
            return ""
    return f"an app's dict reads {key} as the text {value.decode()!r}: if that isn't meant, {meant}"
