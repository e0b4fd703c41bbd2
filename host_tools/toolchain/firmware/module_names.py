"""The names that the firmware's modules have on a board.

Each package would cost heap, and each folder slows imports down, so `raft.wire.udp` is `raft.udp`
there. A module's name also stays in the heap after its code has left: in the loader's table, and in
three interned strings. Internal on-demand modules therefore get names such as `raft.c4`.
"""

import re
from string import ascii_lowercase

from host_tools.folders import FIRMWARE
from host_tools.raftlib import loader

SUBPACKAGES = [
    f"{package}.{file.parent.name}"
    for package in ("raft", "board")
    for file in FIRMWARE.glob(f"{package}/*/__init__.py")
]
SHORT_NAMES = {
    name: f"{ascii_lowercase[number // 10]}{number % 10}"
    for number, name in enumerate(loader.ON_DEMAND.split())
}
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
