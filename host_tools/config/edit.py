"""Changes of `cluster.toml` that leave its comments as they are.

All raise ClusterFileError if it can't be written or could not be used then: it stays as it is.
"""

import os
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

import tomlkit

from host_tools.config import cluster
from host_tools.config.cluster import ClusterFileError, Member, node_text
from host_tools.files import write_whole


def set_founders(path: Path, founders: Iterable[int]) -> None:
    """Any other node of the file joins when it is added."""

    wanted = list(founders)

    def edit(document: Any) -> None:
        if document["cluster"].get("founders") != wanted:
            document["cluster"]["founders"] = wanted

    _edit(path, edit)


def set_app(path: Path, app: Mapping[str, object]) -> None:
    _edit(path, lambda document: document.setdefault("app", tomlkit.table()).update(app))


def note_cluster_exists(path: Path) -> None:
    """Record that the members have changed. The founders may no longer be a majority of them."""
    set_founders(path, [])


def add_node(path: Path, member: Member) -> None:
    """Write a section for one more node, which is no founder, behind all others."""
    document: Any = tomlkit.parse(cluster.read_text(path))
    document["cluster"].setdefault("founders", [entry["id"] for entry in document["node"]])
    write(path, tomlkit.dumps(document).rstrip("\n") + "\n\n" + node_text(member))


def make_voter(path: Path, node: int) -> None:
    """The node is no learner for good any more."""

    def edit(document: Any) -> None:
        next(entry for entry in document["node"] if entry["id"] == node).pop("voter", None)

    _edit(path, edit)


def remove_node(path: Path, node: int) -> None:
    """Take the node's section out of the file."""

    def edit(document: Any) -> None:
        entries = document["node"]
        entries.remove(next(entry for entry in entries if entry["id"] == node))
        founders = document["cluster"].get("founders", [])
        if node in founders:
            founders.remove(node)

    _edit(path, edit)


def copy_without_apps(path: Path, copy: Path) -> None:
    """Write a copy for another machine, which has no folder `apps`. Raises OSError."""
    document: Any = tomlkit.parse(cluster.read_text(path))
    for table in (document, *document["node"]):
        table.pop("app", None)
    document.pop("client", None)
    write_whole(copy, tomlkit.dumps(document).encode())


def _edit(path: Path, change: Callable[[Any], object]) -> None:
    text = cluster.read_text(path)
    document = tomlkit.parse(text)
    change(document)
    if tomlkit.dumps(document) != text:
        write(path, tomlkit.dumps(document))


def write(path: Path, text: str) -> None:
    """The whole file or nothing."""
    cluster.parse(path, text)
    try:
        write_whole(path, text.replace("\n", os.linesep).encode(), private=False)
    except OSError as e:
        raise ClusterFileError(f"{path} can't be written: {e.strerror}") from e
