"""The boards that somebody names, by a port or by the number of a node."""

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from host_tools.config import cluster
from host_tools.config.cluster import Cluster, Member
from host_tools.config.tomlfile import FileError
from host_tools.device import ports, search
from host_tools.device.detect import Asked
from host_tools.device.ports import PortError
from host_tools.ops.deploy.finding import are_new


def ports_of(names: Iterable[str], file: Path, may_reset: bool = True) -> tuple[str, ...]:
    """Their ports. A node is the board that the cluster's file, if there is one, says it is.

    may_reset: see `detect.ask`. Raises PortError.
    """
    names = tuple(names)
    if not any(name.isdecimal() for name in names):
        return names
    nodes = [int(name) for name in names if name.isdecimal()]
    described = project(file)
    known = described.everyone if described else {}

    def has_all(boards: search.Found) -> bool:
        return {board.node for board in boards if isinstance(board, Asked)} >= {*nodes}

    if described and all(node in known and known[node].mac for node in nodes):
        is_new = are_new(described, nodes)
        replies = search.members(described, nodes, ports.candidates(), may_reset, is_new)
    else:
        replies = search.until(has_all, ports.candidates(), may_reset)
    found = [board for board in replies if isinstance(board, Asked)]
    return tuple(
        _port_of(int(name), known.get(int(name)), found) if name.isdecimal() else name
        for name in names
    )


def project(file: Path) -> Cluster | None:
    """The cluster, for a command that also works without a valid file."""
    with suppress(FileError):
        return cluster.load(file)
    return None


def _port_of(node: int, member: Member | None, found: list[Asked]) -> str:
    mac = member.mac if member else ""
    fitting = [b.port for b in found if (b.mac == mac if mac else b.node == node)]
    if len(fitting) == 1:
        return fitting[0]
    if fitting:
        raise PortError(f"several boards say that they are node {node}: name one of {fitting}")
    others = ", ".join(str(board.node) for board in found if board.node is not None)
    raise PortError(
        f"no board is node {node}; those plugged in are {others or 'none'}: plug it in, or name "
        "its port"
    )
