"""Which boards serve the owner's page, where, and what they need to know (manual/page.md)."""

import hashlib
import hmac
import math
from collections.abc import Mapping
from typing import Any

from host_tools.client.finding import address_book
from host_tools.client.finding.hints import board_names
from host_tools.config import secrets_file
from host_tools.config.board_settings import PAGE_PORT
from host_tools.config.cluster import AUTO, Cluster, Member, is_address
from host_tools.config.secrets_file import Secrets, SecretsError

SETTING = "_page"  # in the app's settings, from which firmware/raft_page/start.py removes it
SALT_DIGITS = 32
KEY_ROUNDS = 20_000  # as in page/parts/proof.js
GRACE_S = 5  # for lost datagrams; the page takes an age from here on for stale
CACHE_LAG_S = 5  # of a client board's copy, while its watch moves from a dead node to another


def serving(described: Cluster) -> dict[int, int]:
    """The port of each board that serves the page."""
    boards = [member for member in described.everyone.values() if member.mac]
    return {member.id: port for member in boards if (port := described.page_port(member))}


def password(described: Cluster, secrets: Secrets) -> str:
    """Raises SecretsError if there is none."""
    if not secrets.page:
        raise SecretsError(
            f"{secrets_file.path_beside(described.path)} has no password for the page: add a "
            f'section [page] with password = "...", or remove `page` from {described.path.name}'
        )
    return secrets.page


def config(described: Cluster, member: Member, secrets: Secrets) -> dict[str, Any]:
    """What firmware/raft_page/server.py needs. Raises SecretsError."""
    # Not random, so that an unchanged deployment stays unchanged.
    salt = hmac.new(bytes.fromhex(secrets.keys[0]), b"page", "sha256").hexdigest()[:SALT_DIGITS]
    key_salt = hashlib.sha256(salt.encode()).hexdigest()[:16]  # This one is public.
    ports = serving(described)
    # No board can find a client board whose address may change.
    clients = [one for one in described.clients.values() if one.id in ports and one.host != AUTO]
    boards = [*described.nodes.values(), *clients]
    names = {board_names(board)[0] for board in (*described.nodes, *ports, member.id)}
    names |= {one.host.lower() for one in boards if one.host != AUTO and not is_address(one.host)}
    awake = [one for one in described.everyone.values() if not one.sleeps]
    with_app = [id for id, one in described.everyone.items() if described.app_of(one)]
    return {
        **({} if member.id in with_app else {"with_app": with_app}),
        "port": described.page_port(member),
        "salt": salt,
        "hash": hashlib.sha256((salt + password(described, secrets)).encode()).hexdigest(),
        "key_salt": key_salt,
        "key": proof_key(password(described, secrets), key_salt),
        "current_s": _current_s(described, member),
        "zone": described.clock.timezone,
        "names": " ".join(sorted(names)),
        "ports": " ".join(map(str, sorted(set(ports.values())))),
        "boards": [_entry(one, ports.get(one.id, 0) * (one in boards)) for one in awake],
    }


def _entry(member: Member, port: int) -> list[Any]:
    """A client board is marked, because no other board's verdict covers it."""
    return [member.id, member.host * (member.host != AUTO), port, *["client"] * member.is_client]


def proof_key(password: str, salt: str) -> str:
    """The key with which a browser signs its requests (firmware/raft_page/access.py)."""
    return hashlib.pbkdf2_hmac("sha256", password.encode(), salt.encode(), KEY_ROUNDS).hex()


def _current_s(described: Cluster, member: Member) -> int:
    """A healthy follower counts its copy as two checks of the quorum old (`Core.age_ms`)."""
    lag_s = math.ceil((2 * described.election_ms[1] + 3 * described.heartbeat_ms) / 1000)
    return GRACE_S + max(lag_s, CACHE_LAG_S * member.is_client)


def line(described: Cluster, boards: Mapping[int, str]) -> str:
    """The addresses of the page, for a terminal; empty if none of those boards serves it.

    boards: those that run, each with its address, or with "" for the one that it had last.
    """
    urls = []
    for board, port in serving(described).items():
        host = described.everyone[board].host
        if host == AUTO:
            host = boards.get(board) or address_book.load(described.path, board)
        if host and board in boards:
            urls.append(f"http://{host}/" if port == PAGE_PORT else f"http://{host}:{port}/")
    return f"page: {' '.join(urls)}" if urls else ""
