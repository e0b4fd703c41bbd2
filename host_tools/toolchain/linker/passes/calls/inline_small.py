"""Inlines the functions that inline.py leaves, where all copies take less heap than the function.

Those are short functions with several callers, and functions that import a module on demand. A
function is inlined into all of its callers or into none.
"""

import ast
from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Iterator
from typing import NamedTuple

from host_tools.toolchain.linker.candidates import IMMOVABLE, Candidate, callees, candidates
from host_tools.toolchain.linker.passes import slots
from host_tools.toolchain.linker.passes.calls import relocate
from host_tools.toolchain.linker.passes.calls.inline import Inliner
from host_tools.toolchain.linker.passes.calls.inline_expr import code_bytes
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.returns import bodies
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import walk

MAX_ADDED_BYTES = 40  # of resident code; a function takes about that much heap beside its code
MAX_LAZY_BYTES = 64  # that one function's copies may add to a module that is loaded on demand


class Caller(NamedTuple):
    module: str
    function: Function


def inline(program: Program, kept: Container[str], seldom: Container[str] = ()) -> None:
    """kept, seldom: as in `inline.inline`."""
    inliner = Inliner(program, seldom, slots.new_names(program))
    tried: set[str] = set()
    without = IMMOVABLE - {ast.ImportFrom}
    has_changed = True
    while has_changed:
        found = candidates(program, kept, lambda one: one.name not in tried, without)
        callers = callers_by_name(program, found.values())
        # A function whose body or whose callers have changed waits for the next round.
        changed: set[Function] = set()
        for name, candidate in found.items():
            if candidate.function in changed:
                continue
            tried.add(name)
            calls = callers[name]
            if not _pays(program, candidate, calls):
                continue
            if all(_may_take(program, caller, candidate, seldom) for caller in calls):
                if _replace_all(program, inliner, name, candidate, calls):
                    candidate.forget(program)
                    changed.update(caller.function for caller in calls)
                    called = found.keys() & callees(program, candidate.function)
                    changed.update(found[callee].function for callee in called)
        has_changed = bool(changed)


def callers_by_name(
    program: Program, wanted: Iterable[Candidate]
) -> defaultdict[str, Counter[Caller]]:
    """For the name of each of these, how often each global function and each method calls it."""
    found: defaultdict[str, Counter[Caller]] = defaultdict(Counter)
    modules = {caller for candidate in wanted for caller in candidate.callers}
    for module in filter(modules.__contains__, program.modules):
        for top in program.modules[module].tree.body:
            for node in top.body if isinstance(top, ast.ClassDef) else [top]:
                if isinstance(node, Function):
                    for name in callees(program, node):
                        found[name][Caller(module, node)] += 1
    return found


def _pays(program: Program, found: Candidate, calls: Counter[Caller]) -> bool:
    if relocate.is_lazy(program, found.module) or calls.total() != len(found.calls):
        return False
    lazy = Counter(one.module for one in calls.elements() if relocate.is_lazy(program, one.module))
    size = code_bytes(found.function)
    added = (calls.total() - lazy.total() - 1) * size
    return added <= MAX_ADDED_BYTES and all(n * size <= MAX_LAZY_BYTES for n in lazy.values())


def _may_take(program: Program, caller: Caller, found: Candidate, seldom: Container[str]) -> bool:
    """Whether the caller can have a copy that does the same, and keeps no more objects alive."""
    if caller.function is found.function:
        return False
    nodes = walk(found.function)
    # A coroutine's variables keep their values while it waits.
    waiting = ast.AsyncFunctionDef | ast.Yield | ast.YieldFrom
    if any(isinstance(node, waiting) for node in walk(caller.function)):
        if len(slots.variables(found.function)) > found.is_method:
            return False
    # A function of these modules may never return, and would then keep the imported code loaded.
    if caller.module in seldom and any(isinstance(node, ast.ImportFrom) for node in nodes):
        return False
    if program.home[caller.module] == program.home[found.module]:
        return True
    # Another piece would import the function's globals once, and miss later assignments.
    if any(isinstance(node, ast.Name) and ":" in program.symbol(node.id)[1:] for node in nodes):
        return False
    return not relocate.is_lazy(program, caller.module) or relocate.fits(
        program, caller.module, found
    )


def _replace_all(
    program: Program, inliner: Inliner, name: str, found: Candidate, calls: Counter[Caller]
) -> bool:
    """Replace every call and return True, or leave all callers as they were."""
    saved = [(block, block[:]) for caller in calls for block in _blocks(caller.function.body)]
    for (module, function), count in calls.items():
        for _ in range(count):
            inliner.replace_calls(module, function, {name: found})
        if name in callees(program, function):
            for block, statements in saved:
                block[:] = statements
            program.changed(caller.module for caller in calls)
            return False
    return True


def _blocks(body: list[ast.stmt]) -> Iterator[list[ast.stmt]]:
    yield body
    for statement in body:
        for inner in bodies(statement):
            yield from _blocks(inner)
