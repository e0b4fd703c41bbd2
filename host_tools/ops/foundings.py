"""Advice for nodes whose logs don't belong together (manual/members.md, "A wrong or empty log")."""

from collections.abc import Iterator

from host_tools import text
from host_tools.client.status import foreign_of, leader_of, members_of
from host_tools.ops.health import Statuses, Trouble

MANUAL = 'see "A wrong or empty log" in `raftctl manual members`'


def troubles(statuses: Statuses) -> Iterator[Trouble]:
    if not any("foreign" in status or "empty" in status for status in statuses.values()):
        return
    yield from _foreign(statuses)
    if not leader_of(statuses):  # A leader brings an empty log up to date by itself.
        yield from _empty(statuses)


def _foreign(statuses: Statuses) -> Iterator[Trouble]:
    foreign = sorted(foreign_of(statuses))
    is_clear = leader_of(statuses) and not any(statuses[node]["leader"] for node in foreign)
    is_clear = is_clear and 2 * len(foreign) < len(statuses)
    for node in foreign:
        others = text.nodes([n for n in statuses if n not in foreign and statuses[n]["last"]])
        what = f"its log is of another founding than that of {others}, so they refuse each other"
        remedy = (
            f"to discard its data and let it join, {_erasing(node)}; to keep its data, {MANUAL}"
        )
        if not is_clear:
            remedy = f"either may have the data that you want, so start all nodes, and {MANUAL}"
        yield Trouble(f"node {node}", what, remedy)


def _empty(statuses: Statuses) -> Iterator[Trouble]:
    empty = [node for node, status in statuses.items() if status.get("empty")]
    voters = set(members_of(statuses)["voters"])
    for node in empty:
        what = "its log is empty, though the cluster has run before, so it has no vote"
        remedy = "if its log is in another folder, start it with that; otherwise "
        if len(voters.difference(empty)) > len(voters) // 2:
            remedy += "start the other voters, whose leader brings it up to date"
        else:
            remedy += _without_majority(statuses, empty)
        yield Trouble(f"node {node}", what, f"{remedy}; {MANUAL}")


def _without_majority(statuses: Statuses, empty: list[int]) -> str:
    written = sorted({peer for node in empty for peer in statuses[node].get("foreign", ())})
    holders = text.nodes(written) if written else "the others"
    return (
        f"to keep the data of {holders}, start all nodes that have a log, "
        f"switch off {text.nodes(empty)} and run `raftctl recover`, "
        f"or to start afresh, switch off {holders} and restart {text.nodes(empty)}"
    )


def _erasing(node: int) -> str:
    return (
        f"run `raftctl erase {node}` and `raftctl up {node}`, or on a computer stop it, move its "
        "log's folder away and start it"
    )
