"""Remarks of `raftctl status` that are no part of the verdict."""

from collections.abc import Collection, Iterator
from pathlib import Path

from host_tools.client.reports.overview import foreign_of, members_of, rightful
from host_tools.client.reports.status import Status, Statuses
from host_tools.device.messages import healing
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.ops.diagnosis.survey import Survey
from host_tools.text import duration, failed, reason
from host_tools.toolchain import symbols

MANY_REFUSED = 100  # datagrams; fewer are what any restart, or a doubling network, brings
CAUSES = {
    "forged": "forged, or with another key",
    "repeated": "duplicated or replayed",
    "strangers": "from unknown nodes and clients",
    "limited": "over a credential's rate limit",
}


def remarks(survey: Survey) -> Iterator[str]:
    for of_nodes in silences, refusals, key_changes:
        yield from of_nodes(survey.nodes)
    yield from strangers(survey.nodes, survey.cluster.voters)
    yield from unpublished(survey.boards)
    for node, status in {**survey.nodes, **survey.clients}.items():
        if sentence := failed(status.restarts, status.failures):
            yield f"node {node}: {sentence}"
        if status.has_rolled_back:
            remedy = "`raftctl deploy` tries it again, and shows why"
            yield f"node {node} has rolled back: its last update failed; {remedy}"
        yield from healing.sentences({node: status.fields})
        if what := last_failure(status, survey.cluster.path.parent):
            yield f"node {node}: last failure: {what}: `raftctl logs {node}` shows the traceback"


def silences(statuses: Statuses) -> list[str]:
    """A sentence for each voter that the leader hasn't heard for long."""
    return [
        f"node {node}, a voter, has been silent for {duration(ms)}: start it, or `raftctl remove "
        f"{node}`, or `raftctl replace {node} NEW`"
        for status in rightful(statuses).values()
        for node, ms in status.silent_ms.items()
        if node not in foreign_of(statuses)
    ]


def strangers(statuses: Statuses, voters: Collection[int] = ()) -> list[str]:
    """A sentence for each node that is no member, except `voters`, which the verdict names."""
    known = members_of(statuses).ids
    return [
        f"node {node} is no member: `raftctl add {node}`"
        for node in rightful(statuses)
        if node not in known and node not in voters
    ]


def refusals(statuses: Statuses) -> list[str]:
    """A sentence for each node that somebody sends what it doesn't take."""
    sentences = []
    for node, status in statuses.items():
        counts = {cause: status.datagram_counts.get(cause, 0) for cause in CAUSES}
        if sum(counts.values()) >= MANY_REFUSED:
            told = ", ".join(f"{n} {CAUSES[cause]}" for cause, n in counts.items() if n)
            sentences.append(f"node {node} has refused datagrams since its start: {told}")
    return sentences


def last_failure(status: Status, folder: Path) -> str:
    """Task and error, or empty. folder: where cluster.toml is, with the board's symbols."""
    if not status.last_failure:
        return ""
    task, error = status.last_failure
    known = symbols.load(folder, status.node, status.mark)
    subject = {"app": "the app", "node": "the node"}.get(task, f"the task {task}")
    error = reason(known.text(error) if known else error)
    return UNPRINTABLE.sub("\ufffd", f"{subject} raised {error}")


def key_changes(statuses: Statuses) -> list[str]:
    """A sentence if nodes have more than one key, or not the same."""
    held = {tuple(status.key_numbers) for status in statuses.values()}
    if len(held) <= 1 and all(len(keys) == 1 for keys in held):
        return []
    return ["the cluster's key is being changed: `raftctl key show` shows the next step"]


def unpublished(statuses: Statuses) -> Iterator[str]:
    for board, status in statuses.items():
        if not status.has_stored_declarations and status.leader:
            yield (
                f"board {board} hasn't stored its app's declarations yet, so writes of its "
                "settings may go unchecked: if the store is full, delete some keys"
            )
