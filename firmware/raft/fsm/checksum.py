"""A checksum of an app's snapshot, which ignores the order of dicts and sets.

That order decides where an item stands in a chunk, and in which chunk. So each part has two hashes:
a *grouped* one, and an *additive* one, whose sum stays the same when items move between chunks.
"""

import json
from binascii import crc32

from raft.interpreter import IS_CPYTHON

# Longer chunks may be batches or slices of the state. JSON and pickles may have twice this length.
ITEM_BYTES = 32
MAX_DIGITS = 7  # More may be several numbers of a fixed width.


class Checksum:
    def __init__(self) -> None:
        self._grouped = self._additive = self._chunks = 0
        self._has_batches = False

    def add_chunk(self, chunk: bytes) -> None:
        parsed = _of_known_format(chunk)
        grouped, additive = parsed or _of_unknown_format(chunk)
        self._grouped += grouped * grouped
        self._additive += additive
        self._chunks += 1
        self._has_batches = self._has_batches or len(chunk) > ITEM_BYTES * (2 if parsed else 1)

    def sum_of_chunks(self) -> int:
        return self._additive if self._has_batches and self._chunks > 1 else self._grouped


def _of_known_format(chunk: bytes) -> "tuple[int, int] | None":
    try:
        if chunk[:1] in (b"{", b"["):
            return _of_value(json.loads(chunk), {})
        if IS_CPYTHON and chunk[:1] + chunk[-1:] == b"\x80.":
            return _of_value(_unpickled(chunk), {})
    except MemoryError:
        raise
    except Exception:  # It only starts like one of those formats.
        pass
    return None


def _of_unknown_format(chunk: bytes) -> "tuple[int, int]":
    """Any byte may start an item, unless the chunk is plainly a text of names and values."""
    grouped = additive = _of_bytes(chunk)
    if chunk and min(chunk.replace(b"\n", b" ")) >= 32 and max(chunk) < 127:
        separator = b"\n" if b"\n" in chunk else b";" if b";" in chunk else b", "
        items = chunk.replace(b"{", b"").replace(b"}", b"").strip(separator).split(separator)
        if len(items) == chunk.count(b"=") + chunk.count(b":"):
            grouped += sum(_of_bytes(item.strip()) ** 2 for item in items)
        grouped += _of_numbers(chunk)
    return grouped, additive


def _of_numbers(text: bytes) -> int:
    """Tells 12 from 21. It is 0 if a number runs into a name, as in items without separators."""
    for mark in b"=:,;|/.-{}[]()'\"":
        text = text.replace(bytes((mark,)), b" ")
    numbers = [word for word in text.split() if 48 <= word[0] <= 57]
    if not b"".join(numbers).isdigit():
        return 0
    return sum(crc32(number) for number in numbers if len(number) <= MAX_DIGITS)


def _of_bytes(data: bytes) -> int:
    """The squares tell 1 and 3 from 2 and 2. Builtins do the loops, to be fast on a board."""
    return len(data) + 1021 * sum(data) + sum(map(pow, data, b"\2" * len(data)))


def _of_value(value: object, known: dict) -> "tuple[int, int]":
    """known: the results so far by id, because a pickle can refer to one object many times."""
    if id(value) in known:
        return known[id(value)]
    grouped = additive = 0
    if isinstance(value, dict):
        for key, item in value.items():
            name, hashes = _of_value(key, known)[0], _of_value(item, known)
            grouped += (2 * name + hashes[0]) ** 3
            additive += name * hashes[1]
    elif isinstance(value, (list, tuple, set, frozenset)):  # A sequence is often made from a set.
        for item in value:
            hashes = _of_value(item, known)
            grouped += hashes[0] ** 2
            additive += hashes[1]
    else:
        text = repr(value).encode()
        is_joined = isinstance(value, (str, bytes)) and not (value.isalpha() or value.isdigit())
        grouped = additive = (_of_bytes(text) if is_joined else crc32(text)) ** 2
    result = crc32(str(grouped).encode()), additive
    if IS_CPYTHON:
        known[id(value)] = result
    return result


if IS_CPYTHON:

    class _Instance(list):
        """Stands in for every class in a pickle, so that a chunk can't run code."""

        __hash__ = object.__hash__  # type: ignore[assignment]

        def __new__(cls, *arguments: object) -> "_Instance":
            instance = super().__new__(cls)
            instance.append(arguments)
            return instance

        def __init__(self, *arguments: object) -> None:
            self.append(arguments)

        __setstate__ = __setitem__ = __init__  # type: ignore[assignment, unused-ignore]

    def _unpickled(chunk: bytes) -> object:
        base = __import__("pickle").Unpickler
        reader = type("Reader", (base,), {"find_class": lambda *_: type("Any", (_Instance,), {})})
        # This checks all lengths and indexes, by which the reader would allocate memory.
        chunk = __import__("pickletools").optimize(chunk)
        return reader(__import__("io").BytesIO(chunk)).load()
