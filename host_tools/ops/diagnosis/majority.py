"""The advice for a cluster in which too few voters can vote, whatever keeps each from voting."""

from collections.abc import Collection

from host_tools import text
from host_tools.client.reports.overview import foreign_of
from host_tools.client.reports.status import Statuses
from host_tools.ops.diagnosis import foundings, verdict
from host_tools.ops.diagnosis.problems import DAMAGE_MANUAL, LOG_MANUAL, Trouble


def unable(statuses: Statuses, busy: Statuses) -> dict[int, str]:
    """The nodes that answer but can't vote, each with the state of its log."""
    found = {n: "damaged or wiped" for n, one in {**busy, **statuses}.items() if one.recovery_index}
    found |= dict.fromkeys(foundings.empty_members(statuses), "empty")
    found |= dict.fromkeys(foreign_of(statuses), "of another founding")
    return dict(sorted(found.items()))


def missing(statuses: Statuses, busy: Statuses, listed: Collection[int] = ()) -> Trouble | None:
    """None if a majority can vote. busy: short statuses. listed: the voters of cluster.toml."""
    replies, faults = {**busy, **statuses}, unable(statuses, busy)
    # A node that has lost its whole log may know no members.
    voters = verdict.members_among(statuses, busy, listed).voters or sorted(listed or replies)
    able = [node for node in voters if node in replies and node not in faults]
    silent = [node for node in voters if node not in replies]
    needed = len(voters) // 2 + 1
    if len(able) >= needed:
        return None
    what = f"{len(able)} of {len(voters)} voters answer and can vote, {needed} are needed"
    causes = [
        f"the log of {text.nodes([node for node in faults if faults[node] == fault])} is {fault}"
        for fault in dict.fromkeys(faults.values())
    ]
    what += f" ({'; '.join(causes)})" if causes else ""
    remedy = (
        _recovery(able, {node: replies[node] for node in faults}) if able else _salvage(replies)
    )
    if silent:
        restart, are = ("they restart", "they are") if silent[1:] else ("it restarts", "it is")
        start = f"start {text.nodes(silent)}, or wait if {restart}, and check again"
        remedy = f"{start}; if {are} gone for good, {remedy}"
    return Trouble("cluster", what, remedy, "no_majority")


def _recovery(able: list[int], others: Statuses) -> str:
    """others: the nodes that can't vote. Their logs may hold the newer data."""
    if not others:
        return "`raftctl recover`"
    steps = (
        f"switch off {text.nodes(list(others))} and run `raftctl recover`, which keeps only the "
        f"data of {text.nodes(able)}"
    )
    if holders := [node for node, one in others.items() if one.has_entries]:
        steps += f"; {text.nodes(holders)} may have newer data, which `raftctl salvage` saves"
    return f"{steps}; {LOG_MANUAL}"


def _salvage(replies: Statuses) -> str:
    """`recover` needs a voter that trusts its log."""
    holders = [node for node, one in replies.items() if one.has_entries or one.recovery_index]
    if not holders and any(one.no_vote_reason == "cluster_exists" for one in replies.values()):
        return (
            f"start afresh without their data: list only {text.nodes(sorted(replies))} in "
            "cluster.toml and in any script's addresses, and deploy by cable or restart the "
            f"nodes; {LOG_MANUAL}"
        )
    source = text.nodes(holders) if holders else "any node that still has a log"
    return (
        f"save the keys of {source} with `raftctl salvage`, erase all nodes before you start any "
        f"again, and `raftctl import` the keys; {DAMAGE_MANUAL}"
    )
