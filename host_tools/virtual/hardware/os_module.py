"""The module `os`, with the results of littlefs, on files of the host."""

import os
from collections import namedtuple

from host_tools.virtual.hardware.chip import Chip
from host_tools.virtual.hardware.nor import BLOCK_BYTES

FOLDER, FILE = 0x4000, 0x8000
ENOTEMPTY = 39
BLOCKS = 448  # all are said to be free
RELEASE = "1.28.0"  # of the MicroPython that the model follows

Uname = namedtuple("Uname", ("sysname", "nodename", "release", "version", "machine"))


def attributes(chip: Chip, locate, chdir, getcwd, urandom) -> dict:
    """locate: gives the host's path for one on the board."""

    def on_host(function, *paths):
        chip.check()
        return function(*[locate(path or ".") for path in paths])

    def stat(path: str) -> tuple:
        found = on_host(os.stat, path)
        mode, size = (FOLDER, 0) if found[0] & FOLDER else (FILE, found[6])
        return mode, 0, 0, 0, 0, 0, size, 0, 0, 0

    def listdir(path: str = "") -> list:
        return sorted(on_host(os.listdir, path))

    def ilistdir(path: str = ""):
        entries = [(name, stat((path or ".") + "/" + name)) for name in listdir(path)]
        return iter([(name, found[0], 0, found[6]) for name, found in entries])

    def remove(path: str) -> None:
        is_folder = stat(path)[0] == FOLDER
        if is_folder and listdir(path):
            raise OSError(ENOTEMPTY, "ENOTEMPTY")
        on_host(os.rmdir if is_folder else os.remove, path)

    def enter(path: str) -> None:
        listdir(path)
        chdir(path)

    name = chip.spec.name.upper()
    uname = Uname("esp32", "esp32", RELEASE, "v" + RELEASE, "Imitated module with " + name)
    return {
        "sep": "/", "stat": stat, "listdir": listdir, "ilistdir": ilistdir, "remove": remove,
        "unlink": remove, "rmdir": remove, "chdir": enter, "getcwd": getcwd, "urandom": urandom,
        "mkdir": lambda path: on_host(os.mkdir, path), "sync": chip.check, "uname": lambda: uname,
        "rename": lambda old, new: on_host(getattr(os, "replace", os.rename), old, new),
        "statvfs": lambda path: (BLOCK_BYTES, BLOCK_BYTES, BLOCKS, BLOCKS, BLOCKS, 0, 0, 0, 0, 255),
        "dupterm": lambda stream, index=0: None,
    }  # fmt: skip
