"""What files, and the parts of the API, take of a heap. `make sizes` writes costs.toml."""

import tomllib
from collections.abc import Iterable, Mapping
from pathlib import Path

from host_tools.raftlib import expiry
from host_tools.toolchain import linker
from host_tools.toolchain.mpy.bytecode import Module

FILE = Path(__file__).with_name("costs.toml")
MEASURED = tomllib.loads(FILE.read_text(encoding="utf-8"))
COUNTED_NODES = 5  # The cost of a node is that of the leader of so many.
CHIP_ALLOWANCE = 2_000  # A chip takes so much more than a virtual board (design/architecture.md).
CODE_MARGIN = 13_000  # [code] omits what parts add to the node: 10 KB in the starter with a page.
EXPIRY_BYTES: int = expiry.CODE_BYTES + 256  # of the store, for the first key that expires

# The sizes of MicroPython's own objects, with 32 bits
FUNCTION, MODULE, NAME = 32, 100, 8
TABLES = {620: 5_000, 1270: 10_000}  # It adds a table at so many names outside its ROM.
# Code that was unloaded leaves so many names behind. An emulated node had 141 after an hour as a
# leader and holder, without a radio's faults.
CLIENT_NAMES, NODE_NAMES = 100, 170


def of_files(firmware: Iterable[bytes], app: Iterable[bytes]) -> tuple[int, dict[str, int], int]:
    """The heap of the firmware's files and of each of the app's, and how many names they add."""
    known = set(linker.firmware_names())

    def load(data: bytes, name_bytes: int) -> int:
        module = Module(data)
        names = {name for name in module.names if isinstance(name, str)}
        size = len(data) - sum(map(len, names & known)) + name_bytes * len(names - known)
        known.update(names)  # A name is in the heap only once.
        return size + FUNCTION * len(module.functions)

    linked = sum(load(data, 0) for data in firmware)
    modules = {str(Module(data).names[0]): MODULE + load(data, NAME) for data in app}
    return linked, modules, len(known - linker.firmware_names())


def of_tables(names: int) -> int:
    """The further tables that so many names outside the ROM take."""
    return sum(size for limit, size in TABLES.items() if names > limit)


def of_parts(table: str, counts: Mapping[str, int]) -> int:
    """The bytes that so many of each part take by that table, which is "heap" or "store"."""
    used = [(counts[part], *cost) for part, cost in MEASURED[table].items() if counts.get(part)]
    return sum(first + (count - 1) * further for count, first, further in used)


def max_code(counts: Mapping[str, int]) -> int:
    """A high estimate of the linked files of a node with those parts."""
    code: dict[str, int] = MEASURED["code"]
    return code["node"] + sum(code[part] for part in code if counts.get(part)) + CODE_MARGIN
