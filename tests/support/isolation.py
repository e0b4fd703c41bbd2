"""Keeps what one test file sets in the product's modules from reaching the next file.

Under MicroPython each file has its own process. Under CPython the files share a few workers, and
timing decides which of them meet in one. Patching with care isn't enough there: a portable test
has no `monkeypatch`, and the product sets globals itself. For example, a virtual board that joins
its network changes the broadcast addresses, and raftctl remembers the project's folder.
"""

import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import PurePath
from types import FunctionType

PACKAGES = ("raft", "board", "apps", "host_tools")
PLAIN = (type(None), int, float, str, bytes, tuple, PurePath, FunctionType, type)


@contextmanager
def settings_restored() -> Iterator[None]:
    """On exit, restores the SIGTERM handler and the modules' constants, functions and classes."""
    handler = signal.getsignal(signal.SIGTERM)
    saved = [
        (module, {key: value for key, value in vars(module).items() if isinstance(value, PLAIN)})
        for name, module in list(sys.modules.items())
        if module and name.partition(".")[0] in PACKAGES
    ]
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, handler)
        for module, values in saved:
            vars(module).update(values)
