"""Adapts remedies to nodes that a script runs (manual/library.md), which raftctl can't manage."""

import re

from host_tools.client.reports.status import Statuses
from host_tools.ops.diagnosis.problems import Trouble

NEW_KEY = (
    "A script doesn't read secrets.toml: first copy the key from there to where the script gets "
    "the key for `Node.from_addresses`, such as raft.key. Also pass `founders=[]` on all nodes, or "
    "the erased ones may found a second cluster."
)
# By pattern in a remedy: what the owner of a script does instead
INSTEAD = {
    r"`raftctl logs (\d+)`": r"the output of node \1",
    r"(that board's )?`raftctl logs[^`]*`": "the script's output",
    r"`erase` of every board, `up`": "a start of all scripts with new log folders,",
    r"erase all nodes": "stop all nodes and move their log folders away",
    r"run `raftctl erase \d+` and `raftctl up \d+`, or on a computer ": "",
    r"upgrade it with `raftctl deploy`": "upgrade its library",
    r"\[clock\] of cluster.toml": "the script's `clock=`",
    r"its power and its network": "its script and its network",
}


def adapted(trouble: Trouble, statuses: Statuses) -> Trouble:
    """If the node that the remedy is for doesn't answer, it is taken to be like the others."""
    named = re.search(r"(?:logs|^node) (\d+)", f"{trouble.where} {trouble.remedy}")
    own = statuses.get(int(named[1])) if named else None
    if not (statuses and all(one.is_in_script for one in ([own] if own else statuses.values()))):
        return trouble
    remedy = trouble.remedy
    for pattern, instead in INSTEAD.items():
        remedy = re.sub(pattern, instead, remedy)
    return trouble._replace(remedy=remedy)
