"""Which boards serve the owner's page, where, and what they need to know (manual/page.md)."""

import hashlib
import hmac
from collections.abc import Mapping
from typing import Any

from host_tools.client import address_book
from host_tools.client.hints import board_names
from host_tools.config import secrets_file
from host_tools.config.board_settings import PAGE_PORT
from host_tools.config.cluster import AUTO, Cluster, Member, is_address
from host_tools.config.secrets_file import Secrets, SecretsError

SETTING = "_page"  # in the app's settings, from which firmware/raft_page/start.py removes it
SALT_DIGITS = 32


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


def config(described: Cluster, member: Member, secrets: Secrets, entry: str) -> dict[str, Any]:
    """What firmware/raft_page/server.py needs. entry: the app's module. Raises SecretsError."""
    # Not random, so that an unchanged deployment stays unchanged.
    salt = hmac.new(bytes.fromhex(secrets.keys[0]), b"page", "sha256").hexdigest()[:SALT_DIGITS]
    ports = serving(described)
    # No board can find a client board whose address may change.
    clients = [one for one in described.clients.values() if one.id in ports and one.host != AUTO]
    boards = [*described.nodes.values(), *clients]
    names = {board_names(one.id)[-1] for one in (*boards, member)}
    names |= {one.host.lower() for one in boards if one.host != AUTO and not is_address(one.host)}
    return {
        "entry": entry,
        "port": described.page_port(member),
        "salt": salt,
        "hash": hashlib.sha256((salt + password(described, secrets)).encode()).hexdigest(),
        "names": " ".join(sorted(names)),
        "ports": " ".join(map(str, sorted(set(ports.values())))),
        "boards": [[one.id, one.host * (one.host != AUTO), ports.get(one.id, 0)] for one in boards],
    }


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
