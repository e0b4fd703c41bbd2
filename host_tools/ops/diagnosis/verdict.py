"""Whether a cluster is healthy, by the rules that boards use too (raft/health/verdict.py)."""

# mypy: allow-untyped-calls

from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass

from host_tools.client.reports import schedules
from host_tools.client.reports.overview import foreign_of, fullest, leader_of, members_of, rightful
from host_tools.client.reports.status import AnyStatuses, Members, Statuses, parsed
from host_tools.client.transport.busy import detailed, newest
from host_tools.config.cluster import Cluster
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.raftlib import restart_rules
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
    nodes: AnyStatuses,
    clients: AnyStatuses,
    expected: Collection[int],
    records: Mapping[bytes, bytes] | None,
    misfits: Collection[str] = (),
    busy: AnyStatuses | None = None,
    listed: Collection[int] = (),
    voters: Collection[int] = (),
) -> Verdict:
    """nodes, clients: the statuses that have arrived. expected: see `client_boards.expected`.

    records: of the schedules, by key; None if no leader has served that read. misfits: those
    of sleeping boards. busy: a client's `short_statuses`. listed: the nodes of cluster.toml.
    voters: those of cluster.toml.
    """
    whole, short = parsed(nodes), parsed(busy or {})
    leader, boards = leader_among(whole, short), whole | parsed(clients)
    runs = None
    if records is not None:
        runs = {
            job.name: (job.result or "", job.problem) for job in schedules.jobs(boards, records)
        }
    summaries = {board: status.summary for board, status in boards.items()}
    summaries |= dict.fromkeys(foreign_of(nodes), summary_rules.Summary("foreign"))
    of_sleepers = {"leader": leader, "app": "none", "settings": [True, *misfits]}
    summaries[0] = summary_rules.summary(of_sleepers)
    for node, status in short.items():
        fault = "damaged" if status.recovery_index else "busy"
        summaries.setdefault(node, summary_rules.Summary(fault, status.leader))
    last = max((status.last_index for status in rightful(whole).values()), default=0)
    members = asdict(members_among(whole, short, listed))
    store = (newest := fullest(whole)) and newest.store or ()
    voters = voters if nodes else ()
    found = rules.judge(members, leader, last, summaries, runs, expected, voters, store)
    found["text"] = UNPRINTABLE.sub("\ufffd", found["text"])
    return Verdict(**found)


def restarts(boards: Statuses) -> str:
    """The restarts that explain why a job is unstable; empty if none do."""
    return restart_rules.restarts({board: status.summary for board, status in boards.items()})


def outage(voters: Collection[int], able: Collection[int], leader: int) -> str:
    """The verdict on boards that were probed by cable: "no_majority", "no_leader" or "".

    able: the nodes that run and can vote. leader: the one that they follow, or 0.
    """
    if not voters:  # Without known voters, no majority can be missed.
        return "" if leader else "no_leader"
    summaries = dict.fromkeys(able, summary_rules.Summary("", leader))
    found = rules.judge(asdict(Members(voters=sorted(voters))), leader, 0, summaries, {})
    return str(dict(found["problems"]).get("cluster", ""))


def leader_among(nodes: Statuses, busy: Statuses) -> int:
    """The leader, even if it is too busy to send its status; 0: none."""
    without_term = (
        node for node, short in busy.items() if not short.has_role and short.leader == node
    )
    return leader_of({**detailed(busy), **nodes}) or min(without_term, default=0)


def members_among(nodes: Statuses, busy: Statuses, listed: Collection[int]) -> Members:
    """As `members_of`. If only busy nodes reply, the voters are theirs, or else `listed`."""
    if nodes or not busy:
        return members_of(nodes)
    voters = newest(busy).short_voters
    return Members(voters=sorted(listed) if voters is None else voters)


def unlisted(cluster: Cluster, statuses: Statuses) -> set[int]:
    """The members that cluster.toml lacks, and that have sent no status."""
    return members_of(statuses).ids - cluster.nodes.keys() - statuses.keys()
