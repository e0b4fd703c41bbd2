"""What somebody keeps on a board that isn't ours: found before anything is written, and saved."""

from collections.abc import Sequence
from pathlib import Path, PurePosixPath

from host_tools import compat
from host_tools.device.repl import Repl
from host_tools.files import make_folder, write_whole

File = tuple[str, int]  # path on the board, and bytes
MOST = 500  # files that are listed to find out whose they are

# Many programs have a config.json, and some have an `id` or `nodes` in it.
IS_OUR_CONFIG = """
def is_our_config(config):
    keys = ("id", int), ("cluster", str), ("nodes", dict)
    return type(config) is dict and all(type(config.get(key)) is kind for key, kind in keys)
"""
# files(top, most) tells each file below `top` and its size, one by one, for a list may not fit into
# the heap. What else is mounted there, a card or ROMFS, is no part of the flash's files.
#
# Whose they are: the main.py of each version of ours begins alike, and a node that has lost it has
# its configuration. A new MicroPython has a boot.py of comments alone.
ON_BOARD = f"""
import json, os
{IS_OUR_CONFIG}
os.chdir("/")  # The interrupted program may have changed the folder.

def files(top="", most=1000000):
    for name, kind, *rest in os.ilistdir(top or "/"):
        path = top + "/" + name
        if kind != 0x4000:
            most -= 1
            if most >= 0:
                print(repr((path[1:], rest[1] if len(rest) > 1 else os.stat(path)[6])), end=",")
        elif os.statvfs(path) == os.statvfs("/"):
            most = files(path, most)
    return most

def text(path, size=-1):
    try:
        with open(path) as f:
            return f.read(size)
    except (OSError, ValueError, MemoryError):  # it isn't there, is no text, is large
        return ""

def is_ours():
    main = text("main.py", 40)
    if main:
        return "A board's entry" in main
    try:
        return is_our_config(json.loads(text("raft-node.json") or text("config.json")))
    except (ValueError, TypeError, MemoryError):
        return False

def is_new_boot():
    try:
        with open("boot.py") as f:
            return all(not line.strip() or line[0] == "#" for line in f)
    except (OSError, ValueError):
        return False
"""
SET_BOOT_ASIDE = """
name = ""
if "boot.py" in os.listdir() and not is_new_boot():
    name = "boot.py.old"
    while name in os.listdir():
        name += ".old"
    os.rename("boot.py", name)
print(repr(name))
"""
PARTS = ("raft", "board", "apps")
PART_ENDS = (".mpy", ".new", "/modules.bin")
AT_ROOT = ("main.py.new", "raft-node.json.new", "raft-app.txt", "raft-app.txt.new")


def strange(repl: Repl) -> tuple[File, ...]:
    """Files there that are neither ours nor those of a new MicroPython. Raises ReplError."""
    repl.run(ON_BOARD)
    if repl.value("print(is_ours())"):
        return ()
    is_new_boot = repl.value("print(is_new_boot())")
    return tuple(
        (path, size)
        for path, size in _files(repl, MOST)
        if not (path == "boot.py" and is_new_boot) and not _is_part(path)
    )


def set_boot_aside(repl: Repl) -> str:
    """Rename a boot.py that has code, which would run before the node. Raises ReplError.

    Returns its new name, which is empty if there is no such file.
    """
    repl.run(ON_BOARD)
    return str(repl.value(SET_BOOT_ASIDE, size=0))


def put_boot_back(repl: Repl, name: str) -> None:
    """Undo `set_boot_aside`. Raises ReplError."""
    repl.run(f"import os\nos.rename({'/' + name!r}, '/boot.py')", size=0)


def boot_warnings(name: str) -> tuple[str, ...]:
    """What the user is told about a result of `set_boot_aside`."""
    return (f"its boot.py would hold up the node, so it was renamed to {name}",) if name else ()


def _files(repl: Repl, most: int) -> Sequence[File]:
    found: Sequence[File] = repl.value(f"print('[', end='')\nfiles(most={most})\nprint(']')")
    return found


def _is_part(path: str) -> bool:
    """Of a node that isn't whole: somebody has pulled the cable while it became one."""
    return path.split("/")[0] in PARTS and path.endswith(PART_ENDS) or path in AT_ROOT


def save(repl: Repl, folder: Path) -> Sequence[File]:
    """Copy all files of the board into that folder, which is made. Raises ReplError, OSError."""
    # A watchdog that runs must not bite meanwhile.
    repl.run("import machine\nmachine.WDT(timeout=3600000)")
    repl.run(ON_BOARD)
    files = _files(repl, 1_000_000)
    make_folder(folder)
    for path, _ in files:
        file = folder.joinpath(*map(compat.file_name, PurePosixPath(path).parts))
        make_folder(file.parent)
        write_whole(file, repl.read(path))
    return files
