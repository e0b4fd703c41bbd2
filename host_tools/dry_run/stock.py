"""What stock MicroPython has and accepts on an ESP32, according to two generated records.

stock_names.txt comes from MicroPython's published stubs, and stock_operations.txt from a sweep
under the real interpreters. tests/host_tools/dry_run/records.py writes both.
"""

from collections.abc import Iterable
from pathlib import Path

from host_tools.toolchain.apps.libraries import BUILT_IN

NAMES_FILE, OPERATIONS_FILE = (
    Path(__file__).with_name(f"stock_{what}.txt") for what in ("names", "operations")
)
PLAIN = type(None), bool, int, float, str, list, tuple, dict
# The other types of operands. An object has no operators, as most of the firmware's haven't.
OBJECT, FUNCTION, COROUTINE = "object", "function", "coroutine"
UNPACK, MAX_OPERANDS = "Unpack", 2
ERRORS = TypeError, IndexError, KeyError, ZeroDivisionError


def read(file: Path) -> dict[str, set[str]]:
    """Each line is a key, a colon, and words."""
    lines = [line.partition(":") for line in file.read_text("utf-8").splitlines()]
    return {key: {*words.split()} for key, _, words in lines if not key.startswith("#")}


_names, _accepted = read(NAMES_FILE), read(OPERATIONS_FILE)


def module_of(name: str) -> str:
    """The stock module that an import of this name leads into, such as `time` for `utime`."""
    top = name.partition(".")[0]
    return next((one for one in (top, top.removeprefix("u")) if one in BUILT_IN), "")


def names_of(module: str) -> set[str]:
    return _names.get(module, set())


def lacks(owner: str, name: str) -> bool:
    """Whether the stubs know that module or class, and no version on any chip has that name."""
    return name not in _names.get(owner, {name})


def knows(name: str) -> bool:
    """Whether any module or class has that name."""
    return any(name in names for names in _names.values())


def errors_of(operation: str) -> tuple[type[Exception], ...]:
    """Those for which it was swept. A module's function is imitated, and may raise any here."""
    if module_of(operation):
        return (Exception,)
    return (*ERRORS, ValueError) if operation == UNPACK else ERRORS


def fails_too(operation: str, types: Iterable[str], error: BaseException) -> bool:
    """Whether MicroPython rejects what has raised that error. `types` includes those of items."""
    if operation not in _accepted or not isinstance(error, errors_of(operation)):
        return False
    given = {*types, ""}
    return not any({*accepted.split("+")} <= given for accepted in _accepted[operation])
