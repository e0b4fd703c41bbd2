"""Keeps the last known address of each node whose host is "auto", beside cluster.toml.

An address here is only a place to ask, so a file that is missing, stale or damaged does no harm.
Each node has its own file: two commands at a time can't undo each other's changes.
"""

from contextlib import suppress
from ipaddress import IPv4Address
from pathlib import Path

from host_tools.files import write_whole

FOLDER = "symbols"  # with the other records of deployments
MAX_BYTES = 32


def load(cluster_file: Path, node: int) -> str:
    """Empty if none is known."""
    with suppress(OSError, ValueError), _file(cluster_file, node).open("rb") as file:
        return _checked(file.read(MAX_BYTES).decode("ascii").strip())
    return ""


def save(cluster_file: Path, node: int, address: str) -> None:
    """Does nothing if that is no node's address, or can't be written."""
    file = _file(cluster_file, node)
    with suppress(OSError, ValueError):
        if _checked(address) == load(cluster_file, node):
            return
        file.parent.mkdir(exist_ok=True)
        write_whole(file, f"{address}\n".encode())


def _checked(text: str) -> str:
    """Raises ValueError."""
    address = IPv4Address(text)
    if address.is_unspecified or address.is_multicast or address.is_reserved:
        raise ValueError(text)
    return text


def _file(cluster_file: Path, node: int) -> Path:
    return cluster_file.parent / FOLDER / f"address-{cluster_file.stem}-{node}.txt"
