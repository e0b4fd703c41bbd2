"""A checksum of a chunk of an app's snapshot, which ignores the order of dicts and sets."""

import json
from binascii import crc32

from raft.interpreter import IS_CPYTHON


def chunk_checksum(chunk: bytes) -> int:
    try:
        if chunk[:1] in (b"{", b"["):
            return _of_value(json.loads(chunk), {})
        if IS_CPYTHON and chunk[:1] + chunk[-1:] == b"\x80.":
            return _of_value(_unpickled(chunk), {})
    except MemoryError:
        raise
    except Exception:  # It only starts like one of those formats.
        pass
    total = sum(chunk)
    for separator in b";\n{}[]":
        chunk = chunk.replace(bytes((separator,)), b",")
    return total + sum(crc32(item.strip()) ** 2 for item in chunk.split(b","))


def _of_value(value: object, known: dict) -> int:
    """known: the results so far by id, because a pickle can refer to one object many times."""
    if id(value) in known:
        return known[id(value)]
    form = value
    if isinstance(value, dict):
        form = sum((2 * _of_value(k, known) + _of_value(v, known)) ** 3 for k, v in value.items())
    elif isinstance(value, (list, set, frozenset)):  # A list is often made from a set.
        form = sum(_of_value(item, known) ** 2 for item in value)
    elif isinstance(value, tuple):
        form = [_of_value(item, known) for item in value]
    result = crc32(repr(form).encode(), form is value)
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
