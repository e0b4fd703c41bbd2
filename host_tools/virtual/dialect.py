"""Gives an app under CPython the names and the behaviour that it has under MicroPython."""

import asyncio
import builtins
import gc
import importlib
import os
import sys
import time
import traceback
import types

from host_tools.virtual import habits
from host_tools.virtual.hardware import modules
from host_tools.virtual.library import requests, sockets, views

# MicroPython has these with a `u` before their names, too.
ALIASED = (
    "array", "asyncio", "binascii", "collections", "errno", "hashlib", "heapq", "io", "json", "os",
    "random", "re", "select", "socket", "struct", "time",
)  # fmt: skip
# On a board no file hides these either (host_tools/toolchain/apps/app_folder.py).
FIXED = (
    "apps", "array", "asyncio", "binascii", "board", "builtins", "errno", "gc", "hashlib",
    "host_tools", "json", "machine", "math", "network", "os", "raft", "select", "socket", "struct",
    "sys", "time",
)  # fmt: skip
HEAP_BYTES = 1 << 22  # what `gc.mem_free` says: a desk has no lack


class ThreadSafeFlag:
    """As MicroPython's: an interrupt's handler sets it, and one task waits for it."""

    def __init__(self) -> None:
        self._event = asyncio.Event()
        self._loop = None

    def set(self) -> None:
        if self._loop and asyncio._get_running_loop() is not self._loop:
            self._loop.call_soon_threadsafe(self._event.set)
        else:
            self._event.set()

    def clear(self) -> None:
        self._event.clear()

    async def wait(self) -> None:
        self._loop = asyncio.get_running_loop()  # type: ignore[assignment]
        await self._event.wait()
        self._event.clear()


class _Missing:
    """The last of `sys.meta_path`: says how to supply a module that only a board has."""

    @staticmethod
    def find_spec(name, path=None, target=None):
        if name in modules.MISSING_MODULES:
            raise modules.missing_module(name)


def explain_missing_modules() -> None:
    sys.meta_path.append(_Missing)


def give_apps(folder: str, fakes: str, own: dict, is_strict: bool) -> None:
    """Code in that folder gets those modules, by name, and library/. The fakes get only `time`.

    is_strict: the app stands for a board, and gets nothing that MicroPython lacks.
    """
    plain = builtins.__import__
    folder, fakes = [os.path.join(os.path.normpath(one), "") for one in (folder, fakes)]
    sockets.extend_streams()
    own = dict(
        own, json=views.of_json(is_strict), socket=sockets.module(), _thread=views.of_threads()
    )
    if is_strict:
        own["asyncio"] = views.of_asyncio(asyncio, sockets.start_server, asyncio.open_connection)

    def is_given(name: str, importer: dict) -> bool:
        file = os.path.normpath(importer.get("__file__") or "")
        if file.startswith(fakes):
            return name == "time"
        # The app's folder may hold an installation of Python, or of this project.
        is_ours = importer.get("__name__", "").split(".")[0] in ("board", "host_tools", "raft")
        is_pythons = "site-packages" in file[len(folder) :] or file.startswith(
            os.path.dirname(os.__file__)
        )
        return file.startswith(folder) and not is_ours and not is_pythons

    def import_(name, globals=None, locals=None, fromlist=(), level=0):
        if name in own and not level and is_given(name, globals or {}):
            return own[name]
        try:
            return plain(name, globals, locals, fromlist, level)
        except ImportError as e:
            if name in requests.NAMES and e.name == name and is_given(name, globals or {}):
                return requests.module(requests.over_http)
            raise

    builtins.__import__ = import_
    sys.modules.update({"u" + name: own[name] for name in own if name in ALIASED})


def install(folders, schedule) -> None:
    """folders: of the app's modules, which are in `sys.path` already. schedule: `micropython`'s."""
    path = sys.path[:]
    sys.path[:] = [folder for folder in path if folder not in folders]
    for name in (*ALIASED, "machine", "network"):
        importlib.import_module(name)
    sys.path[:] = path
    sys.modules.update({"u" + name: sys.modules[name] for name in ALIASED})
    _prefer_own_modules(folders)
    _add_micropython(schedule)
    _add_ticks()
    _keep_one_loop()


def _prefer_own_modules(folders) -> None:
    """An app's `secrets.py` or `queue.py` goes before a module that CPython has loaded."""
    names = [name for folder in folders if os.path.isdir(folder) for name in os.listdir(folder)]
    own = {os.path.splitext(name)[0] for name in names} - set(FIXED)
    for name in list(sys.modules):
        if name.partition(".")[0] in own:
            del sys.modules[name]


def _unchanged(value):
    return value


def _add_micropython(schedule) -> None:
    module = types.ModuleType("micropython")
    vars(module).update(
        const=_unchanged,
        native=_unchanged,
        viper=_unchanged,
        bytecode=_unchanged,
        schedule=schedule,
        alloc_emergency_exception_buf=lambda size: None,
    )
    sys.modules["micropython"] = module
    # The compiler knows these without an import.
    casts = dict.fromkeys(("ptr", "ptr8", "ptr16", "ptr32"), _unchanged)
    vars(builtins).update(casts, micropython=module, const=_unchanged, uint=int)
    vars(gc).update(mem_free=lambda: HEAP_BYTES, mem_alloc=lambda: 0, threshold=lambda *size: -1)
    vars(sys).update(
        print_exception=lambda error, file=None: traceback.print_exception(
            error, file=file or sys.stdout
        )
    )


def _add_ticks() -> None:
    period = habits.TICKS_PERIOD
    vars(time).update(
        ticks_ms=lambda: time.monotonic_ns() // 1_000_000 % period,
        ticks_us=lambda: time.monotonic_ns() // 1000 % period,
        ticks_cpu=lambda: time.monotonic_ns() % period,
        ticks_add=lambda ticks, delta: (ticks + delta) % period,
        ticks_diff=habits.ticks_diff,
        sleep_ms=lambda ms: time.sleep(ms / 1000),
        sleep_us=lambda us: time.sleep(us / 1_000_000),
    )
    vars(asyncio).update(
        sleep_ms=lambda ms: asyncio.sleep(ms / 1000),
        ThreadSafeFlag=ThreadSafeFlag,
        Loop=views.Loop(asyncio),
        wait_for_ms=lambda awaited, ms: asyncio.wait_for(awaited, ms / 1000),
    )


def _keep_one_loop() -> None:
    """MicroPython has one event loop: tasks may be made before it runs, and outlive a `run`."""
    runner = asyncio.Runner()
    loop = runner.get_loop()
    create_task = asyncio.create_task

    def create_early_task(coroutine, **named):
        try:
            return create_task(coroutine, **named)
        except RuntimeError:  # the loop doesn't run yet
            return loop.create_task(coroutine, **named)

    vars(asyncio).update(run=runner.run, create_task=create_early_task)
