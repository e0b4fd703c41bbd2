"""What a deployed node takes of a board's heap, with all around it, on i386 MicroPython."""

import sys

from host_tools.micropython import interpreters
from host_tools.toolchain import building
from host_tools.toolchain.linker import firmware_names
from host_tools.toolchain.mpy.bytecode import Module
from tests.boards import deployed
from tests.boards.fill import APPS, OWN, Failed, filled
from tests.boards.world import SCARCE_HEAP

APP = "shared_settings"
LEADER_BYTES = 88_000
NAMES = 299  # with one more, their table takes another 2.4 KB of heap
LOADED = "raft/interpreter.mpy", "board/start.mpy", "raft/node.mpy", "raft/program.mpy"
STEP_KB = 4  # by which a heap is made smaller until nodes fail in it


def measure() -> dict[str, float]:
    if not any(found.bits == 32 for found in interpreters()):
        print("heap: no 32-bit MicroPython here (make micropython)", file=sys.stderr)
        return {}
    figures: dict[str, float] = {"heap.i386.names": names(APP)}
    for app in APPS:
        found = filled(app)
        figures[f"heap.i386.most_bytes.{app}"] = found.most
        if app == APP:
            figures["heap.i386.leader_bytes"] = found.idle - OWN
    figures["heap.i386.smallest"] = smallest(APP)
    return figures


def names(app: str) -> int:
    """How many names are in RAM, for the firmware's ROM doesn't have them."""
    keys = frozenset(deployed.boards.load(deployed.KIND).config())
    files = building.build(app, keys).files
    loaded = [files[path] for path in (*LOADED, f"apps/{app}.mpy")]
    found = {name for data in loaded for name in Module(data).names if isinstance(name, str)}
    return len(found - firmware_names())


def smallest(app: str) -> int:
    """Bytes of the smallest heap in which boards go through all of `fill`, garbage included."""
    found, kb = 0, int(SCARCE_HEAP[:-1])
    try:
        while True:
            found = filled(app, f"{kb}k").all
            kb -= STEP_KB
    except Failed:
        return found
