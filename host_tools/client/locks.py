"""Lists the keys that the store has marked as locks (raft/state/kv.py)."""

# mypy: allow-untyped-calls

from host_tools.client.sync import Client
from host_tools.client.transport.pending import NotCommitted, Refused, Request, Steps
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import hold_format, kv, listing, messages, requests

DELETER, DELETER_TTL_S = b"raftctl-delete", 1


def marked(client: Client, prefix: bytes) -> set[bytes]:
    """The locks that start with `prefix`. Raises NotCommitted; ValueError for a long prefix."""
    if len(prefix) > kv.MAX_KEY:
        raise ValueError(f"a prefix has at most {kv.MAX_KEY} bytes, this one {len(prefix)}")
    return client.perform(_marked, prefix)


def is_marked(client: Client, key: bytes) -> bool:
    """Whether that key is a lock, by one read. Raises NotCommitted."""
    if not 0 < len(key) <= kv.MAX_KEY:
        return False
    # A key sorts before all others that start with it.
    return key in client.perform(_marked, key, first_page=True)


def require_deletable(client: Client, key: bytes) -> None:
    """Raises Refused for a lock that is held, unless it is a job's, whose boards then wait.

    Only a request for a lock tells whether it has expired, so this takes one that names an owner.
    """
    if is_marked(client, key) and client.get(hold_format.hold_key(key)) is None:
        if b" " in (client.get(key) or b""):
            number, seconds = client.lock(key, DELETER, DELETER_TTL_S)
            if not number:
                raise Refused(
                    f"{key.decode(errors='replace')} is a lock that is held, and deleting it would "
                    f"let a second holder in: end its holder, and wait up to {seconds} s"
                )


def _marked(asks: Exchange, prefix: bytes, first_page: bool = False) -> Steps[set[bytes]]:
    keys: list[bytes] = []
    has_more = True
    while has_more:
        query = listing.keys_query(prefix, keys[-1] if keys else b"", kv.LOCKS)
        request = Request(messages.READ, requests.read(query))
        reply = yield request
        if reply is None:
            raise NotCommitted(f"{asks.reason(request)}; nothing was read; try again")
        page, has_more = listing.keys_answer(bytes(reply))
        keys += page
        has_more = has_more and not first_page
    return set(keys)
