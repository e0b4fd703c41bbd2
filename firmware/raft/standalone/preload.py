"""Loads at a program's start what a board loads on demand, since an upgrade replaces the files."""

import gc
import os
import sys

from raft.interpreter import IS_CPYTHON, SMALL_HEAP
from raft.storage.folder import exists

LEFT_OUT = "__init__", "archive", "native"  # The last two work only on a chip.


def preload(package: str) -> None:
    """Import that package with all of its modules and packages, unless it is frozen or zipped."""
    __import__(package)
    path = sys.modules[package].__path__
    folder = str(path[0] if IS_CPYTHON else path)
    for file in sorted(os.listdir(folder)) if exists(folder) and not SMALL_HEAP else ():
        name = file.partition(".")[0]
        if exists("%s/%s/__init__.py" % (folder, file)):
            preload(package + "." + file)
        elif file == name + ".py" and name not in LEFT_OUT:
            _load(package + "." + name)


def _load(module: str) -> None:
    if not IS_CPYTHON:
        gc.collect()  # The compiler's garbage would scatter the modules over the heap.
    try:
        __import__(module)
    except ImportError:  # It needs what only a board has, such as ESP-NOW.
        return
