"""Finds names in an app that CPython has and MicroPython lacks.

It knows no types, so it passes over every name that the app defines, imports or tests for.
"""

import ast
from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath
from typing import NamedTuple

METHODS = """
    as_integer_ratio bit_count bit_length capitalize casefold expandtabs format_map is_integer
    isalnum isascii isdecimal isidentifier isnumeric isprintable istitle ljust maketrans
    removeprefix removesuffix rjust swapcase title zfill
"""
OS_ERRORS = """
    BlockingIOError BrokenPipeError ConnectionAbortedError ConnectionError ConnectionRefusedError
    ConnectionResetError FileExistsError FileNotFoundError IOError IsADirectoryError PermissionError
"""
BUILT_INS = f"""
    {OS_ERRORS} ExceptionGroup ModuleNotFoundError RecursionError TimeoutError UnicodeDecodeError
    UnicodeEncodeError aiter anext vars
"""
OF_MODULES = {
    "asyncio": "Condition Future Queue Semaphore all_tasks as_completed ensure_future "
    "get_running_loop shield timeout to_thread wait",
    "heapq": "heappushpop heapreplace merge nlargest nsmallest",
    "json": "JSONDecodeError JSONDecoder JSONEncoder",
    "math": "cbrt comb dist fsum gcd hypot isqrt lcm log1p perm prod remainder",
    "random": "Random choices gauss randbytes sample shuffle",
    "re": "DOTALL I IGNORECASE MULTILINE VERBOSE escape findall finditer fullmatch subn",
    "struct": "Struct error iter_unpack",
    "time": "monotonic perf_counter strptime",
}
INSTEAD = {
    "zfill": '"%02d" % number',
    "ljust": '"%-8s" % text',
    "rjust": '"%8s" % text',
    "TimeoutError": "asyncio.TimeoutError",
    "json.JSONDecodeError": "ValueError",
    "time.monotonic": "time.ticks_ms",
    **dict.fromkeys(OS_ERRORS.split(), "OSError"),
}
SINCE = {"asyncio.Queue": "1.30"}  # Which version a board has isn't known here.
FALLBACK_ERRORS = {"AttributeError", "ImportError", "NameError"}
PLATFORM_WORDS = "implementation", "platform", "python", "type_checking"


class Use(NamedTuple):
    """path: in the app's folder. statement: the first line of the one that has the name."""

    path: str
    number: int
    statement: int
    name: str

    @property
    def advice(self) -> str:
        if self.name in SINCE:
            return f"`{self.name}` needs MicroPython {SINCE[self.name]} or later on every board"
        instead = f": write {INSTEAD[self.name]}" if self.name in INSTEAD else ""
        return f"MicroPython has no `{self.name}`{instead}"


def find(trees: Mapping[str, ast.Module]) -> list[Use]:
    """trees: of all of the app's modules, by their paths."""
    own = {name for tree in trees.values() for node in ast.walk(tree) for name in _defined(node)}
    supplied = {part for path in trees for part in PurePosixPath(path).with_suffix("").parts}
    uses = set()
    for path, tree in trees.items():
        aliases = [node for node in ast.walk(tree) if isinstance(node, ast.alias)]
        imported = {alias.asname or alias.name: alias.name for alias in aliases}
        for node, statement in _unguarded(tree):
            for name in _lacking(node, imported):
                module, _, last = name.rpartition(".")
                if last not in own and module not in supplied:
                    uses.add(Use(path, getattr(node, "end_lineno", statement), statement, name))
    return sorted(uses)


def _defined(node: ast.AST) -> Iterator[object]:
    match node:
        case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
            yield name
        case ast.Name(name, ast.Store()) | ast.Attribute(_, name, ast.Store()) | ast.arg(name):
            yield name
        case ast.Call(ast.Name("hasattr" | "getattr" | "setattr"), [_, ast.Constant(text), *_]):
            yield text


def _unguarded(tree: ast.Module) -> Iterator[tuple[ast.AST, int]]:
    """The nodes that a board evaluates with no fallback, each with its statement's line."""
    waiting: list[tuple[ast.AST, int]] = [(tree, 0)]
    while waiting:
        node, line = waiting.pop()
        line = node.lineno if isinstance(node, ast.stmt) else line
        if not is_guard(node):
            yield node, line
            hints = getattr(node, "annotation", None), getattr(node, "returns", None)
            waiting += [(one, line) for one in ast.iter_child_nodes(node) if one not in hints]


def is_guard(node: ast.AST) -> bool:
    if isinstance(node, ast.If | ast.IfExp):
        test = ast.unparse(node.test).lower()
        return any(word in test for word in PLATFORM_WORDS)
    types = [handler.type for handler in getattr(node, "handlers", ()) if handler.type]
    return any(getattr(one, "id", "") in FALLBACK_ERRORS for of in types for one in ast.walk(of))


def _lacking(node: ast.AST, imported: Mapping[str, str]) -> list[str]:
    match node:
        case ast.Call(ast.Attribute(owner, name), arguments) if name in METHODS.split():
            is_a_librarys = getattr(owner, "id", "") in imported or name == "title" and arguments
            return [] if is_a_librarys else [name]
        case ast.Name(name) if name in BUILT_INS.split() and not {name, "*"} & imported.keys():
            return [name]
        case ast.Attribute(ast.Name(alias), name) if alias in imported:
            return _of_module(imported[alias], [name])
        case ast.ImportFrom(str(module), aliases, 0):
            return _of_module(module, [alias.name for alias in aliases])
    return []


def _of_module(module: str, names: list[str]) -> list[str]:
    module = module.removeprefix("u")
    return [f"{module}.{name}" for name in names if name in OF_MODULES.get(module, "").split()]
