"""Sentences about what needs attention in a cluster, from the statuses of its nodes."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from host_tools.client.status import _fullest, foreign_of, members_of, rightful, usage_of
from host_tools.device.log_parser import UNPRINTABLE
from host_tools.raftlib import Store
from host_tools.text import duration, failed, reason, size
from host_tools.toolchain import symbols

NEARLY_FULL = 0.8
MANY_REFUSED = 100  # datagrams; fewer are what any restart, or a doubling network, brings
CAUSES = {
    "forged": "forged, or with another key",
    "repeated": "duplicated or replayed",
    "strangers": "from unknown nodes and clients",
    "limited": "over a credential's rate limit",
}


def doubts(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence for each node that can't trust its own flash: why, and until when."""
    found = []
    for node, status in statuses.items():
        why, until = "", "all other nodes have answered a leader"
        if status["doubt"] == Store.ALL:
            why = "its flash was wiped, replaced or damaged, and may have lost a vote"
        elif status["doubt"]:
            why = f"it is new or its flash was damaged: it needs entries up to {status['doubt']}"
            until = f"these are committed, or {until}"
        if why:
            found.append(f"node {node} has no vote: {why}; it has one again when {until}")
    return found


def doubted_times(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence for each board whose source of time disagrees with the cluster's time."""
    return [
        f"board {board} doubts the time from {source}, which is {duration(1000 * abs(step_s))} "
        f"{'ahead of' if step_s > 0 else 'behind'} that from {against}: correct the source that "
        "is wrong, or run `raftctl time --set`"
        for board, status in statuses.items()
        for source, against, step_s, *_ in filter(None, [status.get("doubted")])
    ]


def silences(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence for each voter that the leader hasn't heard for long."""
    return [
        f"node {node}, a voter, has been silent for {duration(ms)}: start it, or `raftctl remove "
        f"{node}`, or `raftctl replace {node} NEW`"
        for status in rightful(statuses).values()
        for node, ms in sorted(status["silent"].items())
        if int(node) not in foreign_of(statuses)
    ]


def strangers(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence for each node that is no member."""
    members = members_of(statuses)
    known = {node for ids in members.values() if isinstance(ids, list) for node in ids}
    return [
        f"node {node} is no member: `raftctl add {node}`"
        for node in rightful(statuses)
        if node not in known
    ]


def refusals(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence for each node that somebody sends what it doesn't take."""
    sentences = []
    for node, status in statuses.items():
        counts = {cause: status.get("udp", {}).get(cause, 0) for cause in CAUSES}
        if sum(counts.values()) >= MANY_REFUSED:
            told = ", ".join(f"{n} {CAUSES[cause]}" for cause, n in counts.items() if n)
            sentences.append(f"node {node} has refused datagrams since its start: {told}")
    return sentences


def versions(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence for each board on which a version that came over the network has failed."""
    return [
        f"node {node} has rolled back: its last update failed; `raftctl deploy` tries it again, "
        "and shows why"
        for node, status in statuses.items()
        if "gone_back" in status
    ]


def failures(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence for each node that has failed, or something beside it."""
    return [
        f"node {node}: {sentence}"
        for node, status in statuses.items()
        if (sentence := failed(status.get("restarts", 0), status.get("failures", 0)))
    ]


def last_failure(status: Mapping[str, Any], folder: Path) -> str:
    """Task and error, or empty. folder: where cluster.toml is, with the board's symbols."""
    if "last_failure" not in status:
        return ""
    task, error = status["last_failure"]
    known = symbols.load(folder, status["node"], status.get("deployed", ""))
    subject = {"app": "the app", "node": "the node"}.get(task, f"the task {task}")
    error = reason(known.text(error) if known else error)
    return UNPRINTABLE.sub("\ufffd", f"{subject} raised {error}")


def last_failures(statuses: Mapping[int, Mapping[str, Any]], folder: Path) -> list[str]:
    """A sentence for each node that has failed since it was deployed."""
    return [
        f"node {node}: last failure: {what}: `raftctl logs {node}` shows the traceback"
        for node, status in statuses.items()
        if (what := last_failure(status, folder))
    ]


def shortages(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence if the cluster's store is nearly full."""
    status = _fullest(statuses)
    if status is None or status["state"][0] < NEARLY_FULL * status["state"][1]:
        return []
    used, most = status["state"]
    ram = most - min(status.get("long_values", (0, 0)))
    rooms = {ram, *(other.get("room", ram) for other in rightful(statuses).values())}
    whose = f", the room of node {status.get('smallest', status['node'])}" * (len(rooms) > 1)
    return [
        f"keys and values take {size(used)} of {size(most)}{whose}: a full store refuses new keys "
        "and longer values; delete some (`raftctl keys`)"
    ]


def overfull(statuses: Mapping[int, Mapping[str, Any]]) -> dict[int, tuple[str, str]]:
    """Of each node that was handed more than it can hold: what is wrong, and the remedy."""
    usage = usage_of(statuses)
    found = {}
    for node, status in statuses.items():
        if status.get("overfull"):
            room = size(status["room"])
            what = f"it was handed more than its {room} of keys and values, and applies nothing"
            if usage is None:
                remedy = "give a node more room (a smaller app, `state_kb`), and restart it"
            elif (excess := usage.in_ram(usage.flash) - status["room"]) > 0:
                remedy = f"delete {size(excess)} (`raftctl keys`), and it recovers"
            else:
                remedy = "they fit again, and it recovers as soon as another node leads"
            found[node] = what, remedy
    return found


def overflows(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """The same as sentences."""
    return [
        f"node {node} is overfull: {what}: {remedy}"
        for node, (what, remedy) in overfull(statuses).items()
    ]


def key_changes(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    """A sentence if nodes have more than one key, or not the same."""
    held = {tuple(status["keys"]) for status in statuses.values()}
    if len(held) <= 1 and all(len(keys) == 1 for keys in held):
        return []
    return ["the cluster's key is being changed: `raftctl key show` shows the next step"]


def bad_settings(
    statuses: Mapping[int, Mapping[str, Any]], with_misfits: bool = True
) -> Iterator[str]:
    """Of the settings that apps declare."""
    told = {board: status["settings"] for board, status in statuses.items() if "settings" in status}
    for board, (is_published, *_) in told.items():
        if not is_published and statuses[board]["leader"]:
            yield (
                f"board {board} hasn't stored its app's declarations yet, so writes of its "
                "settings may go unchecked: if the store is full, delete some keys"
            )
    for name in sorted({name for fields in told.values() for name in fields[1:] if with_misfits}):
        yield f"settings/{name} has a value that the app can't read: see `raftctl settings`"
