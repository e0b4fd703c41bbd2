"""Whether a cluster is healthy, by the rules that boards use too (firmware/raft/verdict.py)."""

# mypy: allow-untyped-calls

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from host_tools.client import schedules
from host_tools.client.busy import HEAP_REMEDY, detailed, newest
from host_tools.client.status import foreign_of, leader_of, members_of, rightful
from host_tools.config.cluster import Cluster
from host_tools.device.log_parser import UNPRINTABLE
from host_tools.ops.health import DAMAGE_MANUAL, Statuses, Trouble
from host_tools.raftlib import summaries as summary_rules
from host_tools.raftlib import verdict as rules


@dataclass(frozen=True)
class Verdict:
    """spare: how many more voters may fail. problems: (subject, type). text: all in one line."""

    healthy: bool
    spare: int
    problems: list[tuple[str, str]]
    text: str


def judge(
    nodes: Statuses,
    clients: Statuses,
    expected: Collection[int],
    records: Mapping[bytes, bytes] | None,
    misfits: Collection[str] = (),
    busy: Statuses | None = None,
    listed: Collection[int] = (),
) -> Verdict:
    """nodes, clients: the statuses that have arrived. expected: see `client_boards.expected`.

    records: the values of `record_keys`; None if no leader has served that read. misfits: those
    of the `sleepers`. busy: a client's `short_statuses`. listed: the nodes of cluster.toml.
    """
    busy = busy or {}
    leader = 0 if records is None else leader_among(nodes, busy)
    jobs = schedules.jobs({**nodes, **clients}, records or {})
    runs = {job.name: (job.result or "", job.problem) for job in jobs}
    summaries = {board: rules.summary(status) for board, status in {**nodes, **clients}.items()}
    summaries |= dict.fromkeys(foreign_of(nodes), summary_rules.FOREIGN)
    summaries[0] = rules.summary({"leader": leader, "settings": [True, *misfits]})
    for node, short in busy.items():
        fault = "damaged" if short.get("doubt") else "busy"
        summaries.setdefault(node, (fault, short["leader"], *rules.UNREACHABLE[2:]))
    last = max((status["last"] for status in rightful(nodes).values()), default=0)
    members = members_among(nodes, busy, listed)
    found = rules.judge(members, leader, last, summaries, runs, expected)
    found["text"] = UNPRINTABLE.sub("\ufffd", found["text"])
    return Verdict(**found)


def leader_among(nodes: Statuses, busy: Statuses) -> int:
    """The leader, even if it is too busy to send its status; 0: none."""
    without_term = (node for node, short in busy.items() if short == {"leader": node})
    return leader_of({**detailed(busy), **nodes}) or min(without_term, default=0)


def members_among(nodes: Statuses, busy: Statuses, listed: Collection[int]) -> dict[str, Any]:
    """As `members_of`. If only busy nodes reply, the voters are theirs, or else `listed`."""
    voters = newest(busy).get("voters", sorted(listed))
    return members_of(nodes) | ({"voters": voters} if busy and not nodes else {})


def busy_troubles(busy: Statuses) -> Iterator[Trouble]:
    for node in sorted(busy):
        what = "it replies, but has too little heap or too many requests to send its status"
        yield Trouble(f"node {node}", what, f"if that lasts, {HEAP_REMEDY}")
        if busy[node].get("doubt"):
            what = "it has no vote, because its flash was damaged or wiped"
            yield Trouble(f"node {node}", what, f"start all other voters; {DAMAGE_MANUAL}")


def sleepers(cluster: Cluster) -> list[int]:
    """The client boards that send no status. The store tells which of their settings don't fit."""
    return [client.id for client in cluster.clients.values() if client.sleeps]


def record_keys(nodes: Statuses, clients: Statuses, busy: Statuses) -> list[bytes]:
    """The keys of the schedules that these boards have; none without a leader to read them."""
    jobs = schedules.jobs({**nodes, **clients}, {}) if leader_among(nodes, busy) else []
    return [schedules.PREFIX + job.name.encode() for job in jobs if job.is_schedule]


def unlisted(cluster: Cluster, statuses: Statuses) -> set[int]:
    """The members that cluster.toml lacks, and that have sent no status."""
    return set(rules.member_ids(members_of(statuses))) - cluster.nodes.keys() - statuses.keys()


def ghosts(cluster: Cluster, statuses: Statuses, busy: Collection[int] = ()) -> Iterator[Trouble]:
    """Advice for each of `unlisted`, such as the old id of a board that was erased."""
    for node in sorted(unlisted(cluster, statuses).difference(busy)):
        role = "voter" if node in members_of(statuses)["voters"] else "member"
        what = f"it still counts as a {role}, but isn't in {cluster.path.name} and doesn't answer"
        yield Trouble(f"node {node}", what, f"if it is gone for good, `raftctl remove {node}`")
