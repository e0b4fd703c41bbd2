"""Modules that show some of CPython's as MicroPython has them."""

import _thread
import collections
import hashlib
import json
from functools import partial
from types import ModuleType

from host_tools.virtual.hardware.arguments import as_bytes
from host_tools.virtual.hardware.time_module import ticks_add
from host_tools.virtual.library.streams import Stream

ASYNCIO = (
    "CancelledError", "Event", "Lock", "Task", "ThreadSafeFlag", "TimeoutError", "create_task",
    "current_task", "gather", "get_event_loop", "run", "Queue", "QueueEmpty", "QueueFull",
)  # fmt: skip
COLLECTIONS = "OrderedDict", "deque", "namedtuple"


def view(plain, names, **own) -> ModuleType:
    """A module with those names of another, or all for None; it follows later changes there."""

    def get(name: str):
        if names is None or name in names:
            return getattr(plain, name)
        raise AttributeError("MicroPython's %s has no %s" % (plain.__name__, name))

    made = ModuleType(plain.__name__)
    vars(made).update(own, __getattr__=get)
    if names is not None:
        vars(made)["__all__"] = [*names, *own]
    return made


class Loop:
    """MicroPython's one event loop is a class, whose methods are static."""

    def __init__(self, plain: ModuleType) -> None:
        self._plain = plain

    def __getattr__(self, name: str) -> object:
        return getattr(self._plain.get_event_loop(), name)


class Hash:
    """MicroPython's have no other methods."""

    def __init__(self, name: str, data: bytes | str = b"") -> None:
        self._hash = hashlib.new(name, as_bytes(data))

    def update(self, data: bytes | str) -> None:
        self._hash.update(as_bytes(data))

    def digest(self) -> bytes:
        return self._hash.digest()


def of_hashlib() -> ModuleType:
    return view(hashlib, (), **{name: partial(Hash, name) for name in ("md5", "sha1", "sha256")})


def of_collections() -> ModuleType:
    return view(collections, COLLECTIONS)


def of_asyncio(plain, start_server, open_connection) -> ModuleType:
    """As on a board, a time must fit into half the period of the ticks: 6.2 days."""

    def sleep(t):
        ticks_add(0, max(0, int(t * 1000)))
        return plain.sleep(t)

    def sleep_ms(t):
        return plain.sleep(ticks_add(0, max(0, t)) / 1000)

    def wait_for(aw, timeout):
        ticks_add(0, max(0, int((timeout or 0) * 1000)))
        return plain.wait_for(aw, timeout)

    def wait_for_ms(aw, timeout):
        return plain.wait_for(aw, timeout and ticks_add(0, max(0, timeout)) / 1000)

    return view(
        plain, ASYNCIO, sleep=sleep, sleep_ms=sleep_ms, wait_for=wait_for, wait_for_ms=wait_for_ms,
        StreamReader=Stream, StreamWriter=Stream, start_server=start_server,
        open_connection=open_connection, new_event_loop=plain.get_event_loop, __version__=(3, 0, 0),
        Loop=Loop(plain),
    )  # fmt: skip


def of_threads() -> ModuleType:
    def start_new_thread(function, args, kwargs: dict | None = None) -> int:
        return _thread.start_new_thread(function, tuple(args), kwargs or {})

    def stack_size(size: int = 0) -> int:
        """A board's sizes are too small for CPython."""
        return _thread.stack_size(size if size > 65536 else 0)

    return view(_thread, None, start_new_thread=start_new_thread, stack_size=stack_size)


def of_json(is_strict: bool) -> ModuleType:
    def text_of(value) -> str:
        if not isinstance(value, (bytes, bytearray)):
            raise TypeError("Object of type %s is not JSON serializable" % type(value).__name__)
        return value.decode("utf-8", "replace")

    def dumps(obj, **named) -> str:
        if is_strict:
            if set(named) - {"separators"}:
                raise TypeError("MicroPython's json takes no keyword but `separators`")
            named["ensure_ascii"] = False
        if "cls" not in named:
            named.setdefault("default", text_of)
        return json.dumps(obj, **named)

    def dump(obj, fp, **named) -> None:
        fp.write(dumps(obj, **named))

    return view(json, ("load", "loads") if is_strict else None, dumps=dumps, dump=dump)
