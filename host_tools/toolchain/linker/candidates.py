"""The functions of a program that can be put where they are called: who they are, and by whom."""

import ast
from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterable
from dataclasses import dataclass
from itertools import chain

from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import walk

# Nodes that keep a function in its module
ROOTED = frozenset({
    ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.ClassDef, ast.GeneratorExp, ast.Global,
    ast.Nonlocal,
})  # fmt: skip
# Nodes that keep a function's body from being put into another function
IMMOVABLE = ROOTED | {ast.Yield, ast.YieldFrom, ast.ImportFrom}


@dataclass(frozen=True)
class Candidate:
    """A function that is only ever called. home: the statements among which it is defined."""

    name: str
    module: str
    function: Function
    home: list[ast.stmt]
    is_method: bool
    calls: tuple[ast.Call, ...]
    callers: frozenset[str]  # modules

    @property
    def is_async(self) -> bool:
        return isinstance(self.function, ast.AsyncFunctionDef)

    def forget(self, program: Program) -> None:
        """Nobody calls it any more."""
        self.home.remove(self.function)
        if not self.home:
            self.home.append(ast.Pass())
        program.changed([self.module])


def candidates(
    program: Program,
    kept: Container[str],
    is_wanted: Callable[[Candidate], object],
    without: Container[type] = IMMOVABLE,
) -> dict[str, Candidate]:
    """By their names: "module:name", or the name of a method that no other class has.

    is_wanted: selects among them, before the slower checks of their bodies.
    without: the classes of nodes that their bodies don't have.
    """
    defined: defaultdict[str, list[tuple[str, Function, list[ast.stmt], bool]]]
    defined = defaultdict(list)
    called: defaultdict[str, list[ast.Call]] = defaultdict(list)
    callers: defaultdict[str, set[str]] = defaultdict(set)  # modules
    for module in program.modules.values():
        for home in module.tree.body, *(node.body for node in module.nodes(ast.ClassDef)):
            is_method = home is not module.tree.body
            for node in home:
                if isinstance(node, Function):
                    name = node.name[1:] if is_method else node.name
                    defined[name].append((module.name, node, home, is_method))
        for name, calls in program.fact(_calls, module).items():
            called[name] += calls
            callers[name].add(module.name)
    named = mentions(program)
    only_called = (
        Candidate(name, *found[0], tuple(called[name]), frozenset(callers[name]))
        for name, found in defined.items()
        if len(found) == 1 and named[name] == len(called[name]) > 0 and name not in kept
        and not name.startswith("__")
    )  # fmt: skip
    return {
        found.name: found
        for found in filter(is_wanted, only_called)
        if _can_move(found.function, without) and _has_all(program, found.function, found.callers)
    }


def innermost(program: Program, found: dict[str, Candidate]) -> dict[str, Candidate]:
    """Those that call none of the others."""
    return {n: c for n, c in found.items() if found.keys().isdisjoint(callees(program, c.function))}


def called_by_position(program: Program) -> set[str]:
    """The names, as `candidates` has them, that occur only in calls without keywords."""
    calls = Counter(name_of(program, call) for call in program.nodes(ast.Call) if not call.keywords)
    return {name for name, count in mentions(program).items() if count == calls[name]}


def callees(program: Program, code: ast.AST) -> list[str]:
    """`name_of` each call in the code."""
    return [name_of(program, node) for node in walk(code) if type(node) is ast.Call]


def name_of(program: Program, call: ast.Call) -> str:
    """The name of the function that is called, as `candidates` has it; empty if it has none."""
    if isinstance(call.func, ast.Attribute):
        return call.func.attr
    return program.symbol(call.func.id) if isinstance(call.func, ast.Name) else ""


def given(found: Candidate, call: ast.Call) -> list[tuple[str, ast.expr]] | None:
    """Each argument's name and what it is given; None if it isn't simply to be seen."""
    values = list(call.args)
    if call.keywords or any(isinstance(value, ast.Starred) for value in values):
        return None
    if found.is_method:
        if not isinstance(call.func, ast.Attribute):
            return None
        values.insert(0, call.func.value)
    names = [argument.arg for argument in found.function.args.args]
    defaults = found.function.args.defaults
    missing = len(names) - len(values)
    if missing:
        values += defaults[len(defaults) - missing :]
    if len(values) != len(names) or not all(isinstance(d, ast.Constant) for d in defaults):
        return None
    return list(zip(names, values, strict=True))


def is_fixed(program: Program, value: ast.expr) -> bool:
    """Whether it has the same value whenever it is looked up: no call can change it."""
    is_local = (
        isinstance(value, ast.Name) and ":" not in value.id and value.id not in program.shared
    )
    return is_local or isinstance(value, ast.Constant)


def mentions(program: Program) -> Counter[str]:
    """How often the program uses each name, as `candidates` has it."""
    modules = program.modules.values()
    return Counter(chain.from_iterable(program.fact(_names, module) for module in modules))


def _names(program: Program, module: Module) -> list[str]:
    ids = [node.id for node in module.nodes(ast.Name)]
    names = [name[1:] if name[0] == "." else program.symbol(name) for name in ids]
    names += [node.attr for node in module.nodes(ast.Attribute)]
    names += [program.symbol(node.name) for node in module.nodes(ast.alias)]
    return names + [name for node in module.nodes(ast.Global) for name in node.names]


def _calls(program: Program, module: Module) -> dict[str, list[ast.Call]]:
    calls = defaultdict(list)
    for call in module.nodes(ast.Call):
        calls[name_of(program, call)].append(call)
    return calls


def _can_move(function: Function, without: Container[type]) -> bool:
    arguments = function.args
    if function.decorator_list or arguments.vararg or arguments.kwarg or arguments.kwonlyargs:
        return False
    for node in walk(ast.Module(function.body, [])):
        if type(node) in without or isinstance(node, ast.Name) and node.id == "super":
            return False
    return True


def _has_all(program: Program, function: Function, callers: Iterable[str]) -> bool:
    """Whether the globals that it asks for have been loaded wherever it is called."""
    names = {node.id for node in walk(function) if isinstance(node, ast.Name)}
    modules = {program.symbol(name).partition(":")[0] for name in names if ":" in name} - {""}
    return all(program.is_there(module, caller) for module in modules for caller in callers)
