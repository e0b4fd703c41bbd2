"""Advice for nodes whose logs don't belong together (manual/members.md, "A wrong or empty log")."""

from collections.abc import Iterator

from host_tools import text
from host_tools.client.reports.overview import foreign_of, leader_of, members_of
from host_tools.client.reports.status import Statuses
from host_tools.ops.diagnosis.problems import LOG_MANUAL, Trouble, problem

# By the reason why an empty node has no vote (raft/node/founding/voting.py)
UNTIL = {
    "late": "it has heard from a majority",
    "cluster_exists": "it reaches the cluster, or all listed voters say that they are empty",
}


def troubles(statuses: Statuses) -> Iterator[Trouble]:
    if not any(status.reports_founding for status in statuses.values()):
        return
    yield from _foreign(statuses)
    if not leader_of(statuses):  # A leader brings an empty log up to date by itself.
        yield from _empty(statuses)


def two_leaders(statuses: Statuses) -> str:
    """The advice if a refused founding has a leader of its own; otherwise empty."""
    rivals = [node for node in foreign_of(statuses) if statuses[node].leader]
    if not rivals:
        return ""
    return (
        "two foundings take writes now, and a client may reach either, so switch off "
        f"{text.nodes(rivals)} or the others at once; {LOG_MANUAL}"
    )


def _foreign(statuses: Statuses) -> Iterator[Trouble]:
    foreign = sorted(foreign_of(statuses))
    is_clear = leader_of(statuses) and 2 * len(foreign) < len(statuses)
    for node in foreign:
        others = text.nodes([n for n in statuses if n not in foreign and statuses[n].last_index])
        what = f"its log is of another founding than that of {others}, so they refuse each other"
        remedy = (
            f"to discard its data and let it join, {_erasing(node)}; to keep its data, {LOG_MANUAL}"
        )
        if not is_clear:
            remedy = f"either may have the data that you want, so start all nodes, and {LOG_MANUAL}"
        yield Trouble(f"node {node}", what, two_leaders(statuses) or remedy, "foreign")


def empty_members(statuses: Statuses) -> list[int]:
    """A node that waits to be added has an empty log too, which is no trouble."""
    empty = [node for node, status in statuses.items() if status.is_empty]
    known = members_of(statuses).ids
    return [node for node in empty if node in known or not known]


def _empty(statuses: Statuses) -> Iterator[Trouble]:
    """How the cluster gets a leader again is left to majority.py."""
    for node in empty_members(statuses):
        until = UNTIL.get(statuses[node].no_vote_reason, "a leader has brought it up to date")
        what = f"its log is empty, so it has no vote until {until}"
        yield problem(f"node {node}", "empty", what)


def _erasing(node: int) -> str:
    return (
        f"run `raftctl erase {node}` and `raftctl up {node}`, or on a computer stop it, move its "
        "log's folder away and start it"
    )
