"""Finds what a test file leaves behind for the next file in the same process.

Under MicroPython each file has its own process. Under CPython the files share a few workers, and
timing decides which of them meet in one. So a file fails if it leaves a thread running, or if it
leaves a change in a global of the product, in a class attribute, in a list, dict or set that one of
these holds. The change is undone, so that only that file fails. State that the product
keeps for itself is restored too, but is no leak.
"""

import operator
import os
import signal
import sys
import threading
import time
import traceback
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from pathlib import PurePath
from types import ModuleType

PACKAGES = ("raft", "board", "apps", "host_tools")
VALUES = (int, float, str, bytes, tuple, frozenset, range, PurePath)  # an equal one is no change
CONTAINERS = (list, dict, set)
THREAD_END_S = 30.0  # for threads that were told to end, on a busy machine
MISSING = object()
# The product changes these itself while it runs, as it does its private variables.
RUNTIME_STATE = {"raft.interpreter.on_stopped_clock"}


def product_modules() -> dict[str, ModuleType]:
    return {
        name: module
        for name, module in list(sys.modules.items())
        if isinstance(module, ModuleType) and name.partition(".")[0] in PACKAGES
    }


def attributes(owner: object) -> dict[str, object]:
    """Of a module or class, without those that Python sets for imports and for its own caches."""
    return {
        name: value
        for name, value in list(vars(owner).items())
        if not isinstance(value, ModuleType) and (callable(value) or not name.startswith("__"))
    }


class Saved:
    """The attributes of one module or class, and copies of those that are containers."""

    def __init__(self, name: str, owner: object) -> None:
        self._name, self._owner = name, owner
        self._all = dict(vars(owner))
        self._values = attributes(owner)
        self._contents = {k: v.copy() for k, v in self._values.items() if type(v) in CONTAINERS}

    def is_current(self) -> bool:
        """Whether nothing has changed. This is much faster than `restore` or a new copy."""
        now = dict(vars(self._owner))  # Another thread may be importing.
        return (
            list(now) == list(self._all)
            and all(map(operator.is_, now.values(), self._all.values()))
            and all(now[key] == contents for key, contents in self._contents.items())
        )

    def restore(self) -> list[str]:
        """Undo all changes, and return the full names of those that were leaks."""
        now, changed = attributes(self._owner), set()
        for key in now.keys() | self._values.keys():
            old, new = self._values.get(key, MISSING), now.get(key, MISSING)
            if old is new or (isinstance(old, VALUES) and old == new):
                continue
            changed.add(key)
            if old is MISSING:
                delattr(self._owner, key)
            else:
                setattr(self._owner, key, old)
        for key, contents in self._contents.items():
            container = self._values[key]
            if container != contents:
                changed.add(key)
                container.clear()
                (container.extend if isinstance(container, list) else container.update)(contents)
        return [f"{self._name}.{key}" for key in sorted(changed) if not self._is_state(key)]

    def _is_state(self, key: str) -> bool:
        is_private_variable = key.startswith("_") and not callable(self._values.get(key))
        return is_private_variable or f"{self._name}.{key}" in RUNTIME_STATE


_saved: dict[tuple[str, ModuleType], list[Saved]] = {}


def saved(name: str, module: ModuleType) -> list[Saved]:
    """The present state of the module and of its classes. Most files can reuse the last copy."""
    states = _saved.get((name, module))
    if not states or not all(state.is_current() for state in states):
        states = _saved[name, module] = [Saved(name, module)] + [
            Saved(f"{name}.{key}", value)
            for key, value in attributes(module).items()
            if isinstance(value, type) and value.__module__ == name
        ]
    return states


def still_running(earlier: Collection[threading.Thread]) -> list[threading.Thread]:
    """The threads that were started since, and that don't end in time."""
    deadline = time.monotonic() + THREAD_END_S
    while True:
        # A dummy stands for a thread that `_thread` has started, and never seems to end.
        threads = [
            thread
            for thread in threading.enumerate()
            if thread not in earlier and not isinstance(thread, threading._DummyThread)
        ]
        if not threads or time.monotonic() > deadline:
            return threads
        time.sleep(0.01)


@contextmanager
def own_threads() -> Iterator[list[str]]:
    """Yield a list that receives the new threads that raise an exception or don't end.

    pytest would blame such an exception on whichever test runs next, even one of another file.
    """
    earlier, outer_hook = threading.enumerate(), threading.excepthook
    leaks: list[str] = []

    def record(failure: threading.ExceptHookArgs) -> None:
        if failure.thread in earlier:
            return outer_hook(failure)
        test = os.environ.get("PYTEST_CURRENT_TEST")
        trace = "".join(traceback.format_exception(failure.exc_value))
        leaks.append(f"an exception in {failure.thread}, raised during {test}:\n{trace}")

    def ignore_reported(failure: threading.ExceptHookArgs) -> None:
        if failure.thread not in left:
            outer_hook(failure)

    threading.excepthook = record
    try:
        yield leaks
    finally:
        left = still_running(earlier)
        leaks += [f"the thread {thread.name}" for thread in left]
        threading.excepthook = ignore_reported if left else outer_hook


@contextmanager
def no_leaks(checked: Collection[str]) -> Iterator[None]:
    """Raises AssertionError at the end if something was left behind.

    checked: the names of the modules whose changes are reported. Others are only restored, because
    it depends on the order of the files whether they are already imported at the start.
    """
    handler = signal.getsignal(signal.SIGTERM)
    states = [(name, s) for name, module in product_modules().items() for s in saved(name, module)]
    with own_threads() as leaks:
        yield
    for module, state in states:
        changed = [] if state.is_current() else state.restore()
        if module in checked:
            leaks += changed
    signal.signal(signal.SIGTERM, handler)  # some commands of raftctl set it for their process
    assert not leaks, f"this file has left behind: {', '.join(leaks)}"
