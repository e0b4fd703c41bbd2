"""The keys of a cluster, and the credentials that clients of it have (raft/wire/access.py)."""

# mypy: allow-untyped-calls

import hashlib
import secrets
from binascii import hexlify, unhexlify
from pathlib import Path
from typing import Any

from host_tools.config import secrets_file
from host_tools.config.cluster import Cluster, Member
from host_tools.config.secrets_file import CLUSTER, Issued, Secrets, SecretsError
from host_tools.raftlib import access, seal


def made(cluster: str, *others: str) -> str:
    """A new key (hexadecimal) for the cluster of that name; its number is none of the others'."""
    taken = {number(key, cluster) for key in others}
    while True:
        key = secrets.token_hex(seal.KEY_BYTES)
        if number(key, cluster) not in taken:
            return key


def number(key: str, cluster: str) -> int:
    """By which datagrams tell the key (16 bits). It tells nothing of what the key is."""
    found: int = seal.keys_of([key], cluster)[0].number
    return found


def label(number: int) -> str:
    """How people see the number of a key."""
    return f"{number:04x}"


def numbers(described: Cluster) -> list[int]:
    """Those of the keys that secrets.toml has, the newest first. Raises SecretsError."""
    return [number(key, described.name) for key in of(described.path)]


def of(cluster_file: Path) -> tuple[str, ...]:
    """The keys of the cluster, hexadecimal, the newest first. Raises SecretsError."""
    return secrets_file.load(secrets_file.path_beside(cluster_file), CLUSTER).keys


def ensure(cluster_file: Path, cluster: str) -> bool:
    """Let secrets.toml have a key of that cluster; whether it is a new one.

    One that is there stays: nodes may have it. Raises SecretsError.
    """
    file = secrets_file.path_beside(cluster_file)
    held = secrets_file.load(file) if file.exists() else Secrets()
    if held.keys:
        return False
    if held.credential:
        raise SecretsError(
            f"{file} has a client's credential, and no cluster of this machine: use another folder"
        )
    secrets_file.save(file, Secrets((made(cluster),)))
    return True


def credentials(described: Cluster) -> list[access.Credential]:
    """What this machine may ask the nodes by, the best first. Raises SecretsError."""
    own = secrets_file.load(secrets_file.path_beside(described.path))
    if own.credential and not own.keys and not described.of_client:
        made = own.credential
        role = access.ROLES.index(made.role)
        return [access.Credential(made.key_number, made.number, role, unhexlify(made.key))]
    held = of_client(described, described.of_client) if described.of_client else of(described.path)
    keys = seal.keys_of(held if described.may_use_old_key else held[:1], described.name)
    return [access.credential(key, access.OWNER, access.ADMIN) for key in keys]


def issued(described: Cluster, name: str, role: str) -> Issued:
    """The credential of the client of that name, made of the newest key. Raises SecretsError.

    Always the same one, so that none has to be remembered.
    """
    key = seal.keys_of(of(described.path), described.name)[0]
    digest = hashlib.sha256(name.encode()).digest()
    number = int.from_bytes(digest[:4], "big") % secrets_file.MAX_U16 + 1  # 0 is the owner
    one = access.credential(key, number, access.ROLES.index(role))
    return Issued(key.number, number, role, hexlify(one.secret).decode())


def for_micropython(one: Issued) -> dict[str, Any]:
    """A credential as firmware/raft/remote/connection.py takes it."""
    role = access.ROLES.index(one.role)
    return {"key_number": one.key_number, "number": one.number, "role": role, "key": one.key}


def of_client(described: Cluster, client: int) -> list[str]:
    """The keys by which a client board knows raftctl: one for each of the cluster's, hexadecimal.

    A credential is derived from three bytes, so none is the same. Raises SecretsError.
    """
    return [
        key.clients().derive(b"client board %d" % client).hex()
        for key in seal.keys_of(of(described.path), described.name)
    ]


def client_board_config(described: Cluster, member: Member) -> dict[str, Any]:
    """The configuration of a client board. Nothing in it gives away the cluster's key."""
    credential = issued(described, f"client board {member.id}", member.role)
    return described.client_config(for_micropython(credential)) | {
        **described.clock.config(),
        "id": member.id,
        "keys": of_client(described, member.id)[:1],
        "host": member.host,
        "client_port": member.client_port,
        "sleeps": member.sleeps,
        "cache_kb": member.cache_kb,
    }
