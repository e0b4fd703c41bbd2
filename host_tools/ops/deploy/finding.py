"""Finds the boards on USB that a deployment is for."""

from collections.abc import Callable, Collection, Iterable, Sequence

from host_tools.config.cluster import Cluster
from host_tools.device import detect, last_seen, ports, search, usb
from host_tools.device.detect import Asked, Silent
from host_tools.device.ports import PortError
from host_tools.ops import client_boards, ota
from host_tools.toolchain import symbols


def find(
    described: Cluster, nodes: list[int], places: list[str], names: Sequence[str], is_flashing: bool
) -> search.Found:
    """places: the ports of boards to deploy to. names: where to look. Raises PortError."""

    def is_client_online(id: int) -> bool:
        if described.clients[id].sleeps:
            return symbols.was_deployed(described.folder, id)
        return bool(client_boards.status(described, id))

    def are_online(ids: list[int]) -> bool:
        absent = described.nodes.keys() & ids
        if is_flashing or not all(map(is_client_online, {*ids} - absent)):
            return False
        return not absent or ota.reach(described, absent).keys() >= absent

    wanted = nodes or [*described.everyone]
    is_new = are_new(described, wanted)
    if names or places and not nodes:
        found = detect.ask_all([*places, *names], is_flashing, is_new)
        search.remember(described, found)
        return found
    on_usb = ports.candidates() if is_flashing else ports.found()
    others = [usb.pin(name) for name in ports.distinct([*places, *on_usb]) if name not in places]
    found = detect.ask_all(places, is_flashing) if places else []
    found += search.members(described, wanted, others, is_flashing, is_new, are_online)
    return detect.each_once(found)


def all_boards(
    described: Cluster,
    found: Sequence[Asked | Silent],
    is_flashing: bool,
    warn: Callable[[str], None],
) -> list[int]:
    """Their ids, without the clients that sleep out of reach: each may take long to wake."""
    plugged_in = {board.mac for board in found if isinstance(board, Asked)}
    members = [member for member in described.everyone.values() if member.mac]
    asleep = [member.id for member in members if member.sleeps and member.mac not in plugged_in]
    if asleep:
        ids = " ".join(map(str, asleep))
        how = "plug them in" if is_flashing else f"`raftctl deploy {ids}` waits until they wake"
        warn(f"clients that sleep are left out: {how}")
    return sorted(member.id for member in members if member.id not in asleep)


def are_new(described: Cluster, ids: Iterable[int]) -> bool:
    """Whether this folder has seen all of these boards on USB, and has deployed to none."""
    return all(
        last_seen.load(described.folder, mac) and not symbols.was_deployed(described.folder, id)
        for id in ids
        if (mac := described.everyone[id].mac)
    )


def nodes_at(names: Collection[str], found: Iterable[Asked | Silent], known: Cluster) -> list[int]:
    """The nodes of that cluster at these ports, of the boards that were found. Raises PortError."""
    by_mac = {member.mac: member.id for member in known.everyone.values()}
    nodes = []
    for board in found:
        if board.port not in names:
            continue
        if isinstance(board, Silent):
            raise PortError(board.problem)
        if board.mac not in by_mac:
            raise PortError(
                f"{known.path} has no board {board.mac}, which is at {board.port}: `raftctl add` "
                "makes a new board a node"
            )
        nodes.append(by_mac[board.mac])
    return nodes
