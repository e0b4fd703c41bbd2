"""Reaches client boards over the network (firmware/raft/remote/agent.py)."""

from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor

from host_tools.client.reports.status import Status
from host_tools.config import secrets_file
from host_tools.config.cluster import Cluster
from host_tools.config.tomlfile import FileError
from host_tools.ops.ota import Reached, Updater

ASK_S = 3.0  # a TLS handshake holds a board for two
HAIL_S = 0.05  # between two requests to a board that sleeps: it listens for about that long
WAKE_S = 3600.0  # the longest wait for one


def status(described: Cluster, client: int, timeout: float = ASK_S) -> Status | None:
    """None if the board doesn't answer, or this machine has only a credential."""
    try:
        with Updater(described.around(client), timeout) as asks:
            return asks.statuses([client]).get(client)
    except (FileError, OSError):
        return None


def statuses(described: Cluster, timeout: float = ASK_S) -> dict[int, Status | None]:
    """Of all client boards. Those that sleep aren't asked: an answer would keep them awake."""
    awake = [client.id for client in described.clients.values() if not client.sleeps]
    with ThreadPoolExecutor(len(awake) or 1) as pool:
        found = pool.map(lambda client: status(described, client, timeout), awake)
        return dict.fromkeys(described.clients) | dict(zip(awake, found, strict=True))


def expected(described: Cluster) -> list[int]:
    """The client boards that should answer: none if this machine has only a credential."""
    awake = sorted(client.id for client in described.clients.values() if not client.sleeps)
    return (
        awake if awake and secrets_file.load(secrets_file.path_beside(described.path)).keys else []
    )


def reach(described: Cluster, client: int) -> Reached | None:
    """The board, if it answers. One that sleeps is waited for, and then stays awake for a while."""
    place = described.around(client)
    if described.clients[client].sleeps:
        _await_waking(place, client)
    found = status(described, client)
    return Reached(found, place, (place,)) if found else None


def _await_waking(place: Cluster, client: int) -> None:
    with Updater(place) as clock:
        end = clock.now() + WAKE_S
        while clock.now() < end and not hail(place, client):
            pass


def hail(place: Cluster, client: int) -> bool:
    """Whether a board that sleeps is awake just now. Takes HAIL_S at most."""
    # A new client each time, since one that gets no reply asks ever more seldom.
    with Updater(place, HAIL_S) as asks:
        return bool(asks.statuses([client])) or asks.has_found(client)


def lacking_key(described: Cluster, number: int) -> Iterable[int]:
    """The client boards that aren't known to have a credential of the key with that number."""
    told = statuses(described)
    return [client for client, one in told.items() if not one or number not in one.key_numbers]
