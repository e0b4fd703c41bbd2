"""What is wrong with members that run, from their statuses; for `status` and `doctor`."""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from host_tools.client.busy import HEAP_REMEDY
from host_tools.client.membership import Membership
from host_tools.client.status import foreign_of, rightful
from host_tools.raftlib import limits

Statuses = Mapping[int, Mapping[str, Any]]

HEARD_MS = 2000  # a member that has replied to the leader since then is running
FAR_BEHIND = 20  # entries; fewer may be in flight
EASY_RADIO_BYTES = 24_000  # a chip whose heap wasn't measured may have this much to spare
DAMAGE_MANUAL = 'see "When the flash is damaged" in `raftctl manual backup`'
LINK_REMEDY = (
    "its link probably loses long datagrams, so move it nearer to the access point, or check the "
    "network's MTU"
)


class Trouble(NamedTuple):
    where: str
    what: str
    remedy: str

    @property
    def line(self) -> str:
        return ": ".join(filter(None, self))


def troubles(statuses: Statuses) -> Iterator[Trouble]:
    for node, status in statuses.items():
        behind = status.get("behind")
        lag = f"it lacks {behind} of the committed entries, and isn't catching up"
        if status.get("log_full"):
            what = "its flash log is full" + (f", so {lag}" if behind else "")
            yield Trouble(f"node {node}", what, _full_log_remedy(node, status))
        elif behind and not status.get("overfull"):
            yield Trouble(f"node {node}", lag, LINK_REMEDY)
        if status.get("machines", [False])[0]:
            remedy = (
                "correct what its event `machine_fault` names (`raftctl manual state-machines`)"
            )
            yield Trouble(f"node {node}", "its app's state machine has failed", remedy)
        taken = status.get("idf_taken")
        if taken and status.get("idf_min", 0) < EASY_RADIO_BYTES:
            what = f"its heap has grown beyond the plan, by {taken:,} bytes of the radio's memory"
            yield Trouble(f"node {node}", what, f"reset it; if that repeats, {HEAP_REMEDY}")
    ends = [status.get("last", 0) for status in rightful(statuses).values()]
    yield from _last_index(max(ends, default=0))


def _full_log_remedy(node: int, status: Mapping[str, Any]) -> str:
    if status.get("overfull"):
        return "it is overfull, so fix that first"
    failed = status["flash"]["left_out"]
    cause = f"{failed} of its sectors failed" if failed else "its flash may be faulty"
    return (
        "restart it, which reclaims broken-off snapshots; if it stays full, "
        f"{cause}: `raftctl replace {node} NEW`"
    )


def _last_index(last: int) -> Iterator[Trouble]:
    remedy = (
        "start a new log with `raftctl export`, `erase` of every board, `up` and `import` "
        "(`raftctl manual backup`)"
    )
    if last + 1 >= limits.LAST_INDEX:
        what = "the log has reached its last index, so writes are refused, but reads still work"
        yield Trouble("cluster", what, remedy)
    elif (percent := 100 * last // limits.LAST_INDEX) >= 50:
        what = f"the log has used {percent}% of its indexes, and writes are refused at 100%"
        yield Trouble("cluster", what, remedy)


def unanswering(statuses: Statuses, membership: Membership) -> Iterator[Trouble]:
    """Members without a status, whose short replies still reach the leader."""
    for node, member in membership.nodes.items():
        is_heard = member.heard_ms is not None and member.heard_ms < HEARD_MS
        behind = membership.behind(node) or 0
        # A new leader starts every member at match 0, as if it had just replied.
        if node not in statuses and is_heard and member.match and behind >= FAR_BEHIND:
            what = f"it replies to the leader, but sends no status and lacks {behind} entries"
            yield Trouble(f"node {node}", what, f"if that lasts, {LINK_REMEDY}")


def notes(statuses: Statuses) -> Iterator[Trouble]:
    """Worth knowing, though the cluster works."""
    for node, status in statuses.items():
        if count := status.get("repaired"):
            what = f"it repaired {count} flipped bit{'s' * (count > 1)} of its flash log at startup"
            yield Trouble(f"node {node}", what, "if that number grows, replace the board")
    versions = [s["state_version"] for s in rightful(statuses).values() if "state_version" in s]
    outdated = {member: (own, lowest) for own, lowest, member in sorted(versions) if member}
    for member, (own, lowest) in outdated.items():
        if member in foreign_of(statuses):
            continue  # No upgrade would help it.
        what = f"it holds the cluster at version {lowest} of the replicated state, instead of {own}"
        yield Trouble(f"node {member}", what, "start it, and upgrade it with `raftctl deploy`")
