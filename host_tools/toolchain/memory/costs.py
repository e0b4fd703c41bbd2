"""What files, and the parts of the API, take of a heap. `make sizes` writes costs.toml."""

import ast
import tomllib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from host_tools.raftlib import expiry
from host_tools.toolchain import linker
from host_tools.toolchain.analysis.expressions import Evaluator
from host_tools.toolchain.mpy.bytecode import Module

FILE = Path(__file__).with_name("costs.toml")
MEASURED = tomllib.loads(FILE.read_text(encoding="utf-8"))
CHIP_ALLOWANCE = 3_500  # A chip takes so much more than a virtual board (manual/firmware.md).
EXPIRY_BYTES: int = expiry.CODE_BYTES  # of the store, while any key expires

# The sizes of MicroPython's own objects, with 32 bits
FUNCTION, MODULE, NAME = 32, 100, 8
TABLES = {620: 5_000, 1270: 10_000}  # It adds a table at so many names outside its ROM.
PASSING_NAMES = 100  # Code that is loaded on demand leaves these behind.


def of_files(firmware: Iterable[bytes], app: Iterable[bytes]) -> tuple[int, dict[str, int], int]:
    """The heap of the firmware's files, of each of the app's, and of further tables of names."""
    known = set(linker.firmware_names())

    def load(data: bytes, name_bytes: int) -> int:
        module = Module(data)
        names = {name for name in module.names if isinstance(name, str)}
        size = len(data) - sum(map(len, names & known)) + name_bytes * len(names - known)
        known.update(names)  # A name is in the heap only once.
        return size + FUNCTION * len(module.functions)

    linked = sum(load(data, 0) for data in firmware)
    modules = {str(Module(data).names[0]): MODULE + load(data, NAME) for data in app}
    count = PASSING_NAMES + len(known - linker.firmware_names())
    return linked, modules, sum(size for limit, size in TABLES.items() if count > limit)


def of_parts(table: str, counts: Mapping[str, int]) -> int:
    """The bytes that so many of each part take by that table, which is "heap" or "store"."""
    used = [(counts[part], *cost) for part, cost in MEASURED[table].items() if counts.get(part)]
    return sum(first + (count - 1) * further for count, first, further in used)


def of_plain_keys(counts: Mapping[str, int]) -> int:
    """What those parts take of a store that is too small for the keys of readings to expire."""
    return of_parts("store", counts) - (EXPIRY_BYTES if counts.get("reading") else 0)


def count_calls(trees: Mapping[str, ast.Module]) -> Counter[str]:
    """How often the app calls each method of its node. A constant loop is unrolled."""
    evaluator, counts = Evaluator(trees, {}), Counter[str]()
    for path, tree in [*trees.items(), *_repeated(evaluator, trees)]:
        calls = [call for call, _ in evaluator.calls(path, tree, {})]
        decorators = [d for node in ast.walk(tree) for d in getattr(node, "decorator_list", ())]
        for called in [call.func for call in calls] + decorators:
            if isinstance(called, ast.Attribute) and evaluator.is_node(path, called.value):
                counts[called.attr] += 1
        counts["proof"] += sum(word.arg == "proof" for call in calls for word in call.keywords)
    return counts


def _repeated(
    evaluator: Evaluator, trees: Mapping[str, ast.Module]
) -> Iterator[tuple[str, ast.AST]]:
    """Each function or class again for every further call from a module's top level."""
    functions, called = {}, Counter[str]()
    for path, tree in trees.items():
        for statement in tree.body:
            if isinstance(statement, ast.FunctionDef | ast.ClassDef):
                functions[statement.name] = path, statement
            elif not isinstance(statement, ast.AsyncFunctionDef):
                calls = evaluator.calls(path, statement, {})
                called.update(call.func.id for call, _ in calls if isinstance(call.func, ast.Name))
    for name, function in functions.items():
        yield from [function] * (called[name] - 1)
