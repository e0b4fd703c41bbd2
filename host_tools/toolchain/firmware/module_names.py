"""The names that the firmware's modules have on a board.

Each package would cost heap, and each folder slows imports down, so `raft.wire.udp` is `raft.udp`
there. A module's name also stays in the heap after its code has left: in the loader's table, and in
three interned strings, for `raft.NAME`, its file's path and NAME. The 620th interned string costs a
board a table of 5 KB. So internal on-demand modules get short names that the ROM has already.
"""

import builtins
import re
import sys

from host_tools.folders import FIRMWARE
from host_tools.raftlib import loader
from host_tools.toolchain import linker

# Each comes before the package that contains it.
SUBPACKAGES = [
    ".".join(file.parent.relative_to(FIRMWARE).parts)
    for pattern in ("raft/*/*", "raft/*", "board/*")
    for file in FIRMWARE.glob(f"{pattern}/__init__.py")
]
# `from raft import *` must not hide these, and no other module of the firmware may have the name.
_TAKEN = {*vars(builtins), *sys.stdlib_module_names, *(f.stem for f in FIRMWARE.glob("*/**/*.py"))}
_TAKEN.add("py")  # A path with it would look like that of a source file.
_FREE = [name for name in linker.firmware_names() - _TAKEN if re.fullmatch("[a-z][a-z0-9]*", name)]
SHORT_NAMES = dict(
    zip(loader.ON_DEMAND.split(), sorted(_FREE, key=lambda name: (len(name), name)), strict=False)
)
# The linker gives an imported module an alias, so `from raft.wire import udp` may be renamed too.
INTERNAL = re.compile(rf"\b({'|'.join(map(re.escape, SUBPACKAGES))})\b(?:(\.| import )(\w+))?")


def flat(text: str) -> str:
    """A module's name, or linked source, as boards have it."""
    return INTERNAL.sub(_renamed, text)


def _renamed(match: re.Match[str]) -> str:
    package, separator, module = match.groups("")
    return package.partition(".")[0] + separator + SHORT_NAMES.get(f"{package}.{module}", module)


def file_of(name: str) -> str:
    """The path of that module's compiled file."""
    return flat(name).replace(".", "/") + ".mpy"
