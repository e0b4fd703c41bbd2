"""Counts and iterates over the keys of a shared dict (shared.py) in the node's own copy."""

from raft.interpreter import IS_CLIENT, SMALL_HEAP, SPARED_BYTES, free_heap
from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterable, Iterator

    from raft.app.data import DataNode
    from raft.state.kv import KeyValue

COPY_BYTES = 48  # The heap that a key in a list takes beyond its length, at most.


def texts(node: "DataNode", prefix: str) -> "Iterator[str]":
    """Yield the keys that have the prefix, without it and in order."""
    store, start = _store(node), prefix.encode()
    if IS_CLIENT and node._is_behind():
        node._require_values(start)
    if not IS_CLIENT and node._is_behind():
        keys: "Iterable[bytes]" = node._latest_keys(start)
    elif not store:
        keys = _by_pages(node, start)
    elif SMALL_HEAP:
        keys = _by_sorting(node, store, start)
    else:
        keys = _by_index(node, start)
    return _shown(keys, start)


def count_texts(node: "DataNode", prefix: str) -> int:
    store, start = _store(node), prefix.encode()
    if node._is_behind():
        store = None
    if store and SMALL_HEAP:
        return _length(_shown(_scan(store, start), start))
    if not SMALL_HEAP and store:
        count = 0
        for keys in store.key_order.batches(start, b""):
            try:
                b" ".join(keys).decode()  # One call checks that the whole batch is text.
                count += len(keys)
            except UnicodeError:
                count += _length(_shown(keys, start))
        return count
    return _length(texts(node, prefix))


def stored_items(node: "DataNode", prefix: str) -> "list[tuple[str, object]] | None":
    """The keys and their values, straight from the store; None if that may not be the latest."""
    import gc

    from raft.state.json_text import read_value

    store = _store(node)
    if IS_CLIENT or not store or node._is_behind():
        return None
    items, was_enabled = [], gc.isenabled()
    gc.disable()  # So many new objects would start a collection of the whole program's heap.
    try:
        for text in texts(node, prefix):
            key = (prefix + text).encode()
            items.append((text, read_value(store.get(b"%c%s" % (len(key), key)))))
    finally:
        if was_enabled:
            gc.enable()
    return items


def _length(items: "Iterable") -> int:
    count = 0
    for _ in items:
        count += 1
    return count


def _store(node: "DataNode") -> "KeyValue | None":
    """Return None if another state machine has taken the store's place."""
    keep(__name__)  # An app may iterate over a dict in a loop.
    node.local(b"")  # This raises if the node doesn't run yet.
    store = node.cached().store if IS_CLIENT else node.sessions.machine.default
    return store if hasattr(store, "_buckets") else None


def _shown(keys: "Iterable[bytes]", prefix: bytes) -> "Iterator[str]":
    for key in keys:
        try:
            text = key[len(prefix) :].decode()
        except UnicodeError:
            continue  # Another client has written it: a dict has only keys that are text.
        yield text


def _by_index(node: "DataNode", prefix: bytes) -> "Iterator[bytes]":
    """The app may await between two keys, and a snapshot may replace the store meanwhile."""
    after = b""
    while (store := _store(node)) and (keys := store.key_order.batch(prefix, after)):
        after = keys[-1]
        yield from keys


def _scan(store: "KeyValue", prefix: bytes) -> "Iterator[bytes]":
    record: bytes
    for bucket in store._buckets:
        for record in bucket:
            if record.startswith(prefix, 1) and record[0] >= len(prefix):
                yield bytes(record[1 : 1 + record[0]])


def _by_sorting(node: "DataNode", store: "KeyValue", prefix: bytes) -> "Iterator[bytes]":
    """Scan the store once if the heap has room for the keys, and otherwise once for each page."""
    keys, room = [], (free_heap() or 0) - SPARED_BYTES
    try:
        for key in _scan(store, prefix):
            room -= COPY_BYTES + len(key)
            if room < 0:
                raise MemoryError
            keys.append(key)
    except MemoryError:
        keys.clear()
        return _by_pages(node, prefix)
    keys.sort()
    # A key may be deleted while the app awaits between two.
    return (key for key in keys if store.record(bytes((len(key),)) + key))


def _by_pages(node: "DataNode", prefix: bytes) -> "Iterator[bytes]":
    from raft.state.listing import keys_answer, keys_query

    after, has_more = b"", True
    while has_more:
        keys, has_more = keys_answer(node.local(keys_query(prefix, after)))
        for after in keys:
            yield after
