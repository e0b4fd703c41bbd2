"""Turns the `cluster.toml` of local nodes into one for boards, with its settings and comments."""

from collections.abc import Mapping, Sequence
from itertools import chain, count
from pathlib import Path
from typing import Any

import tomlkit

from host_tools.config import cluster, edit
from host_tools.config.model import HOW_ON_BOARDS, HOW_ON_DESK, LOOPBACK, Cluster, Member
from host_tools.files import write_whole

BOARD_KEYS = "mac", "board", "host", "port", "client_port"


def is_local(config: Cluster) -> bool:
    """Whether all of its nodes are processes that only this machine can reach."""
    return all(not n.mac and n.host in (LOOPBACK, "localhost") for n in config.nodes.values())


def ids_for(former: Sequence[int | None], desk: Cluster | None) -> list[int]:
    """The node id for each board, given the id that it had as a node, if any.

    A node keeps its id, because its log belongs to that. Other boards take the ids of the local
    nodes in the order of the file, and then the lowest free ones.
    """
    taken = set(desk.clients if desk else ())
    candidates = chain(desk.nodes if desk else (), count(1))
    ids = []
    for id in former:
        if id is None or id in taken:
            id = next(free for free in candidates if free not in taken and free not in former)
        taken.add(id)
        ids.append(id)
    return ids


def converted(desk: Cluster, boards: Cluster, tables: Mapping[str, Mapping[str, Any]]) -> str:
    """The text of the file of `desk`, with the nodes of `boards`. Raises ClusterFileError.

    Each board takes over the settings of the local node with its id.
    tables: further keys to set, by table.
    """
    text = cluster.read_text(desk.path).replace(HOW_ON_DESK, HOW_ON_BOARDS, 1)
    document: Any = tomlkit.parse(text.rstrip("\n") + "\n")
    _replace_nodes(document["node"], boards.nodes)
    # Timing that is slower than the boards need is the user's choice, and stays.
    required = {
        "heartbeat_ms": max(desk.heartbeat_ms, boards.heartbeat_ms),
        "election_ms": [*map(max, desk.election_ms, boards.election_ms)],
        "founders": [int(entry["id"]) for entry in document["node"]],
    }
    _update(document["cluster"], required)
    for name, values in tables.items():
        if values:
            _update(document.setdefault(name, tomlkit.table()), values)
    return tomlkit.dumps(document)


def save(path: Path, text: str) -> Path:
    """Replace the file; returns a copy of the old one. Raises OSError, ClusterFileError."""
    cluster.parse(path, text)
    names = (f"{path.stem}-desk{n if n > 1 else ''}{path.suffix}" for n in count(1))
    copy = next(file for file in map(path.with_name, names) if not file.exists())
    write_whole(copy, path.read_bytes())
    edit.write(path, text)
    return copy


def _replace_nodes(entries: Any, boards: Mapping[int, Member]) -> None:
    following = _take_trailing(entries[-1])
    for id in sorted(boards.keys() - {entry["id"] for entry in entries}):
        entries.append({"id": id})
        if isinstance(entries, tomlkit.items.AoT):
            entries[-1].trivia.indent = "\n"
    for index in reversed(range(len(entries))):
        if board := boards.get(entries[index]["id"]):
            _update(entries[index], {key: getattr(board, key) for key in BOARD_KEYS})
        else:
            del entries[index]
    _take_trailing(entries[-1])
    for item in following:
        entries[-1].add(item)


def _update(table: Any, values: Mapping[str, Any]) -> None:
    following = _take_trailing(table)
    for key, value in values.items():
        table[key] = value
    for item in following:
        table.add(item)


def _take_trailing(table: Any) -> list[Any]:
    """Remove the comments and blank lines at a table's end, which introduce the next table."""
    body = table.value.body if isinstance(table, tomlkit.items.Table) else []
    taken: list[Any] = []
    while body and body[-1][0] is None:
        taken.insert(0, body.pop()[1])
    return taken
