"""Requests about keys that expire (raft/state/expiry.py)."""

# mypy: allow-untyped-calls

import struct
from typing import Any

from host_tools.client.transport.pending import NotCommitted, Request, Steps, as_bytes
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import EXPIRING, messages, requests


class _Listing(Request):
    """A node that has no deadlines doesn't know the query: that counts as an empty page."""

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        if status == messages.BAD:
            status, result = messages.OK, b"\0"
        super().hear(asks, node, number, status, hint, result)


def ttls(asks: Exchange, prefix: str | bytes) -> Steps[dict[Any, int]]:
    """See `Client.ttls`."""
    start, head = as_bytes(prefix), b""
    found: dict[bytes, int] = {}
    has_more = True
    while has_more:
        request = _Listing(messages.READ, requests.read(EXPIRING + head))
        page = yield request
        if page is None:
            raise NotCommitted(f"{asks.reason(request)}; nothing was read; try again")
        has_more, at = page[0], 1
        while at < len(page):
            head = bytes(page[at : at + 1 + page[at]])
            if head.startswith(start, 1):
                found[head[1:]] = struct.unpack_from("<II", page, at + len(head))[1]
            at += len(head) + 8
    if isinstance(prefix, bytes):
        return dict(sorted(found.items()))
    return {key.decode("utf-8", "surrogateescape"): found[key] for key in sorted(found)}
