"""Explains a survey: each problem of its verdict with a remedy, and what may become one."""

import re
from collections.abc import Iterator

from host_tools.client.reports import schedules
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.overview import foreign_of, fullest, members_of, rightful, usage_of
from host_tools.client.reports.status import Status, Statuses
from host_tools.client.transport.busy import HEAP_REMEDY
from host_tools.device.messages import app_failures
from host_tools.ops.diagnosis import foundings, jobs, majority, verdict
from host_tools.ops.diagnosis.problems import REMEDIES, RESTARTS_REMEDY, Trouble, problem
from host_tools.ops.diagnosis.script_advice import adapted
from host_tools.ops.diagnosis.survey import Survey
from host_tools.raftlib import Store, limits
from host_tools.text import duration, reason, size

HEARD_MS = 2000  # a member that has replied to the leader since then is running
FAR_BEHIND = 20  # entries; fewer may be in flight
OWNER_BYTES = 1024  # of the store, beside the records of the apps
NOTABLE_KEY_BYTES = 256  # Deleting less of the owner's keys would hardly help.
EASY_RADIO_BYTES = 24_000  # a chip whose heap wasn't measured may have this much to spare


def troubles(survey: Survey) -> list[Trouble]:
    """A problem is given in the table's words unless the survey has details of it."""
    found = [*_members(survey), *_store(survey), *_apps(survey)]
    explained = {(one.where, one.type) for one in found}
    for where, type_ in survey.verdict.problems:
        if type_ == "unstable" and (restarts := verdict.restarts(survey.boards)):
            what = f"has changed boards after restarts ({restarts})"
            found.append(Trouble(where, what, RESTARTS_REMEDY, type_, " "))
        elif (where, type_) not in explained:
            found.append(problem(where, type_, board=_board_of(survey, where, type_)))
    return [adapted(one, survey.nodes) for one in found]


def job_summaries(survey: Survey) -> Iterator[Trouble]:
    holders = survey.busy_holders if survey.busy else None
    summaries = jobs.summaries(survey.boards, survey.free, holders, survey.holds)
    return (adapted(one, survey.nodes) for one in summaries)


def _board_of(survey: Survey, where: str, type_: str) -> int | None:
    """The board whose log says more."""
    if match := re.search(r"(?:node|client) (\d+)$", where):
        return int(match[1])
    name = where.removeprefix("job ")
    for board, report in schedules.reports_of(survey.boards, name).items():
        if type_ in (report.state, report.trouble):
            return board
    return next((job.last_board for job in survey.jobs if job.name == name), None)


def _members(survey: Survey) -> Iterator[Trouble]:
    cluster, nodes, busy = survey.cluster, survey.nodes, survey.busy
    for node, status in nodes.items():
        yield from _node(node, status)
    yield from foundings.troubles(nodes)
    for node in sorted(verdict.unlisted(cluster, nodes).difference(busy)):
        role = "voter" if node in members_of(nodes).voters else "member"
        what = f"it still counts as a {role}, but isn't in {cluster.path.name} and doesn't answer"
        remedy = f"if it is gone for good, `raftctl remove {node}`"
        yield Trouble(f"node {node}", what, remedy, "unreachable")
    what = "it replies, but has too little heap or too many requests to send its status"
    yield from (problem(f"node {node}", "busy", what) for node in sorted(busy))
    if survey.membership:
        yield from unanswering({**busy, **nodes}, survey.membership)
    yield from filter(None, [majority.missing(nodes, busy, cluster.voters)])


def _node(node: int, status: Status) -> Iterator[Trouble]:
    where, behind, taken = f"node {node}", status.entries_behind, status.radio_taken
    if doubt := status.recovery_index:
        why = "its flash was wiped, replaced or damaged, and may have lost a vote"
        until = "a leader has brought it up to date"
        if doubt != Store.ALL:
            why = f"it is new or its flash was damaged: it needs entries up to {doubt}"
            until = f"these are committed, or {until}"
        what = f"has no vote: {why}; it has one again when {until}"
        yield Trouble(where, what, REMEDIES["damaged"], "damaged", " ")
    lag = f"it lacks {behind} of the committed entries, and isn't catching up"
    if status.is_log_full:
        what = "its flash log is full" + (f", so {lag}" if behind else "")
        yield Trouble(where, what, _full_log_remedy(node, status), "lagging")
    elif behind and not status.is_overfull:
        yield problem(where, "lagging", lag)
    if taken and (status.radio_min_free or 0) < EASY_RADIO_BYTES:
        what = f"its heap has grown beyond the plan, by {taken:,} bytes of the radio's memory"
        yield Trouble(where, what, f"reset it; if that repeats, {HEAP_REMEDY}")


def _full_log_remedy(node: int, status: Status) -> str:
    if status.is_overfull:
        return "it is overfull, so fix that first"
    failed = status.flash.failed_sectors
    cause = f"{failed} of its sectors failed" if failed else "its flash may be faulty"
    return (
        "restart it, which reclaims broken-off snapshots; if it stays full, "
        f"{cause}: `raftctl replace {node} NEW`"
    )


def _store(survey: Survey) -> Iterator[Trouble]:
    usage, newest = usage_of(survey.boards), fullest(survey.boards)
    if usage and newest and newest.store and usage.is_nearly_full:
        what = f"keys and values take {size(usage.used)} of {size(newest.store.limit)}"
        if any(other.capacity_or(usage.ram) != usage.ram for other in survey.boards.values()):
            what += f", the room of node {newest.smallest_member}"
        records, remedy = survey.own_records, "delete some (`raftctl keys`)"
        are_records_most = 2 * records > usage.used
        if are_records_most:
            what += f", and {size(records)} are the records of the app's "
            what += "settings, readings and jobs"
            remedy = "those can't be deleted, so raise `room_kb` if you have set it, or declare "
            remedy += "fewer (`raftctl manual limits capacity`)"
            if (others := usage.used - records) >= NOTABLE_KEY_BYTES:
                remedy = f"delete some of the other {size(others)} (`raftctl keys`); the records "
                remedy += "can't be deleted (`raftctl manual limits capacity`)"
        # The memory plan accepts any records that leave this much.
        if not (are_records_most and usage.ram - usage.in_ram(usage.flash) >= OWNER_BYTES):
            remedy = f"a full store refuses new keys and longer values; {remedy}"
            is_full = ("the store", "full") in survey.verdict.problems
            yield Trouble("the store" if is_full else "cluster", what, remedy, "full" * is_full)
    for node, room in [(n, one.capacity) for n, one in survey.nodes.items() if one.is_overfull]:
        what = f"it was handed more than its {size(room)} of keys and values, and applies nothing"
        remedy = REMEDIES["overfull"]
        if usage and (excess := usage.in_ram(usage.flash) - room) > 0:
            remedy = f"delete {size(excess)} (`raftctl keys`), and it recovers"
        elif usage:
            remedy = "they fit again, and it recovers as soon as another node leads"
        yield Trouble(f"node {node}", f"is overfull: {what}", remedy, "overfull", " ")
    last = max((one.last_index for one in survey.boards.values() if one.has_entries), default=0)
    if last + 1 >= limits.LAST_INDEX:
        what = "the log has reached its last index, so writes are refused, but reads still work"
        yield problem("cluster", "last_index", what)
    elif (percent := 100 * last // limits.LAST_INDEX) >= 50:
        what = f"the log has used {percent}% of its indexes, and writes are refused at 100%"
        yield Trouble("cluster", what, REMEDIES["last_index"])


def _apps(survey: Survey) -> Iterator[Trouble]:
    for board, status in survey.boards.items():
        where = jobs.title(survey.boards, board)
        for what, remedy in app_failures.troubles(status.fields):
            fault = status.summary.app_fault
            yield Trouble(where, what, remedy, "" if fault == "app_failed" else fault)
        if status.clock_conflict:
            source, against, step_s = status.clock_conflict
            both = f"the time from {source} on {where} and that from {against}"
            way = "ahead" if step_s > 0 else "behind"
            yield problem(both, "clock", f"the first is {duration(1000 * abs(step_s))} {way}")
    yield from (one for one in job_summaries(survey) if one.remedy)
    for job in survey.jobs:
        if job.boards and job.problem in schedules.PROBLEMS:
            why = f" ({reason(job.reason)})" if job.reason else ""
            yield problem(f"job {job.name}", job.problem, schedules.PROBLEMS[job.problem] + why)


def unanswering(statuses: Statuses, membership: Membership) -> Iterator[Trouble]:
    """Members without a status, whose short replies still reach the leader."""
    for node, member in membership.nodes.items():
        is_heard = member.heard_ms is not None and member.heard_ms < HEARD_MS
        behind = membership.behind(node) or 0
        # A new leader starts every member at match 0, as if it had just replied.
        if node not in statuses and is_heard and member.match and behind >= FAR_BEHIND:
            what = f"it replies to the leader, but sends no status and lacks {behind} entries"
            yield Trouble(
                f"node {node}", what, f"if that lasts, {REMEDIES['lagging']}", "unreachable"
            )


def notes(statuses: Statuses) -> Iterator[Trouble]:
    """Worth knowing, though the cluster works."""
    for node, status in statuses.items():
        if count := status.repaired_bits:
            what = f"it repaired {count} flipped bit{'s' * (count > 1)} of its flash log at startup"
            yield Trouble(f"node {node}", what, "if that number grows, replace the board")
    versions = [s.state_version for s in rightful(statuses).values() if s.state_version]
    outdated = {member: (own, lowest) for own, lowest, member in sorted(versions) if member}
    for member, (own, lowest) in outdated.items():
        if member in foreign_of(statuses):
            continue  # No upgrade would help it.
        what = f"it holds the cluster at version {lowest} of the replicated state, instead of {own}"
        remedy = "start it, and upgrade it with `raftctl deploy`"
        yield adapted(Trouble(f"node {member}", what, remedy), statuses)
