"""Lists the keys of the store that begin alike: query and reply. kv.py describes the bytes."""

from raft.loader import keep
from raft.values.records import KEYS, MAX_ANSWER, NO_NAME


def keys_query(prefix, after=b"", kind=KEYS):
    return bytes((NO_NAME, kind, len(prefix))) + prefix + after


def page(records, query):
    """The reply to a KEYS or LOCKS query about those records; None if the query is malformed."""
    keep(__name__)  # an app may iterate over a dict in a loop
    end = 2 + query[1]
    if len(query) < end:
        return None
    prefix, after = bytes(query[2:end]), bytes(query[end:])
    # One pass that keeps a page in order: to sort thousands of keys would cost an election.
    # It holds the records themselves, since a small heap has no room for keys beside them.
    found, size, beyond = [], 1, b""
    for record in records:
        key = _key(record)
        if key > after and key.startswith(prefix) and not (beyond and key > beyond):
            low, high = 0, len(found)
            while low < high:
                middle = (low + high) >> 1
                if _key(found[middle]) < key:
                    low = middle + 1
                else:
                    high = middle
            found.insert(low, record)
            size += 1 + len(key)
            while size > MAX_ANSWER:
                beyond = _key(found.pop())
                size -= 1 + len(beyond)
    answer = bytearray(b"\1" if beyond else b"\0")
    for record in found:
        answer.extend(record[: 1 + record[0]])
    return bytes(answer)


def _key(record) -> bytes:
    return bytes(record[1 : 1 + record[0]])


def keys_answer(answer):
    """(list of keys, whether there are more)"""
    keys = []
    at = 1
    while at < len(answer):
        end = at + 1 + answer[at]
        keys.append(bytes(answer[at + 1 : end]))
        at = end
    return keys, answer[0] != 0


def texts(node, prefix):
    """Those in the node's own copy that begin with `prefix` (str), without it and in order."""
    start = prefix.encode()
    after, goes_on = b"", True
    while goes_on:
        found, goes_on = keys_answer(node.local(keys_query(start, after)))
        for after in found:
            try:
                key = after[len(start) :].decode()
            except UnicodeError:
                continue  # somebody else's: a dict has none that is no text
            if not node._is_outdated(after):
                yield key
