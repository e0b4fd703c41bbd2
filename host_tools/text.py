"""Numbers, lists and counts as messages and tables show them."""

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

UNTOLD = "-"
# The repr of an exception with at most one argument. A board may have cut off its end.
EXCEPTION = re.compile(r"""([A-Z]\w*)\((?:(['"])(.*?)(?:\2,?\)?)?|(\d*),?\))""")


def failed(restarts: int, tasks: int) -> str:
    """So often, since its power came, a node has started anew by itself, and tasks beside it."""
    told = []
    if restarts:
        told.append(f"it has failed and restarted {times(restarts)}")
    if tasks:
        told.append(f"background tasks have failed {times(tasks)}")
    return f"{' and '.join(told)} since power-on" if told else ""


def reason(given: str) -> str:
    """A board's reason as a traceback would end: OSError('no water',) becomes OSError: no water."""
    match = EXCEPTION.fullmatch(given)
    return ": ".join(filter(None, match.group(1, 3, 4))) if match else given


def times(count: int) -> str:
    return "once" if count == 1 else f"{count} times"


def listed(nodes: Iterable[int]) -> str:
    """Such as 1, 2 and 3; of one at least."""
    *others, last = map(str, nodes)
    return f"{', '.join(others)} and {last}" if others else last


def nodes(nodes: Collection[int]) -> str:
    """Such as node 1, or nodes 1 and 2."""
    return f"node{'s' if len(nodes) > 1 else ''} {listed(nodes)}"


def size(count: int) -> str:
    """Such as 812 B, 3.4 KB, 12.0 MB."""
    if count < 1024:
        return f"{count} B"
    kb = count / 1024
    return f"{kb:.1f} KB" if kb < 1024 else f"{kb / 1024:.1f} MB"


def duration(ms: int) -> str:
    """Such as 12s, 3m05s, 2h30m, 4d02h."""
    s = ms // 1000
    if s < 60:
        return f"{s}s"
    if s < 3600:
        return f"{s // 60}m{s % 60:02}s"
    if s < 86400:
        return f"{s // 3600}h{s // 60 % 60:02}m"
    return f"{s // 86400}d{s // 3600 % 24:02}h"


def link(facts: Mapping[str, Any]) -> str:
    """Which link carries a board's peers, by its status or `stat`; empty without ESP-NOW."""
    if "channel" not in facts:
        return ""
    peers = ",".join(sorted(str(facts.get("espnow", "")).split(","), key=lambda id: id.zfill(3)))
    return f"{f'ESP-NOW to {peers}' if peers else 'UDP'}, channel {facts['channel']}"
