"""Warnings for commands that write or delete a lock's key.

Each is prepared before the write, which removes the lock's mark, and is empty for other keys.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import click

from host_tools.client import Client, ClusterError, locks
from host_tools.ops import fencing

READ_S = 1.0  # the most that a read delays the error of a cluster that doesn't answer


def for_write(client: Client, key: str) -> str:
    with _optional(client):
        if locks.is_marked(client, os.fsencode(key)):
            return (
                f"{key} is a lock: boards can't take it unless its value is a number, and that "
                "fencing number must never fall; use another key for data"
            )
    return ""


def for_delete(client: Client, key: bytes) -> str:
    with _optional(client):
        value = client.get(key)
        owner, board = fencing.owner(value), fencing.board(value)
        if owner and (fencing.has_generated_owner(value) or locks.is_marked(client, key)):
            holder = f"board {board}" if board else repr(owner.decode(errors="replace"))
            return (
                f"{key.decode(errors='replace')} was a lock held by {holder}, which may go on "
                "working for up to the lock's TTL, while another holder starts"
            )
    return ""


def show(warning: str) -> None:
    if warning:
        click.echo(f"warning: {warning}", err=True)


@contextmanager
def _optional(client: Client) -> Iterator[None]:
    """Errors are left to the write."""
    timeout = client.timeout
    client.timeout = min(timeout, READ_S)
    try:
        with suppress(ClusterError, ValueError, OSError):
            yield
    finally:
        client.timeout = timeout
