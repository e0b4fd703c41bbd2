"""Makes one class of those that are layers of one: each costs a board some 100 bytes.

A layer is a base that nobody names but one other class, which gets what the layer has.
"""

import ast
from collections.abc import Container, Iterator, Mapping

from host_tools.toolchain.linker.candidates import mentions
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import Transformer

BELOW = ".%s__%s"  # what a method of that layer is called if the class above has one of its name


def merge(program: Program, roots: Container[str]) -> None:
    """Into whichever class is the last one. roots: globals ("module:name") that others ask for."""
    while _merge_one(program, roots):
        pass


def _merge_one(program: Program, roots: Container[str]) -> bool:
    classes = {node.name: (module, node) for module, node in _classes(program)}
    named = mentions(program)
    for above, node in classes.values():
        base = node.bases[0] if len(node.bases) == 1 else None
        name = program.symbol(base.id) if isinstance(base, ast.Name) else ""
        if name not in classes or named[name] > 1 or name in roots:
            continue
        below, layer = classes[name]
        node.bases = layer.bases
        _take_over(node, layer)
        program.modules[below].tree.body.remove(layer)
        program.changed([above, below])
        return True
    return False


def _classes(program: Program) -> Iterator[tuple[str, ast.ClassDef]]:
    for module in program.modules.values():
        for node in module.tree.body:
            if isinstance(node, ast.ClassDef) and not node.decorator_list:
                yield module.name, node


def _take_over(node: ast.ClassDef, layer: ast.ClassDef) -> None:
    """What `layer` has, and this class hasn't; what it asks for by `super()`, by another name."""
    own = {name for statement in node.body for name in _defined(statement)}
    below: dict[str, str] = {}  # a method that both have -> what it is called now
    asked = _Super(below, {name for statement in layer.body for name in _defined(statement)})
    for statement in layer.body:
        if isinstance(statement, Function) and statement.name in own:
            name = layer.name.rpartition(":")[2], statement.name.strip("._")
            below[statement.name] = BELOW % name
    for statement in node.body:
        if isinstance(statement, Function):
            asked.visit_method(statement)
    taken = []
    for statement in layer.body:
        if isinstance(statement, Function) and statement.name in below:
            if statement.name not in asked.found:
                continue  # nobody can ask for it any more
            statement.name = below[statement.name]
        elif isinstance(statement, ast.Assign):  # In `a = b = None`, only one may be overridden.
            statement.targets = [t for t in statement.targets if getattr(t, "id", "") not in own]
            if not statement.targets:
                continue
        elif isinstance(statement, ast.ClassDef) and statement.name in own:
            continue
        taken.append(statement)
    node.body[:0] = taken


def _defined(statement: ast.stmt) -> Iterator[str]:
    """The names of attributes (".name") that a statement of a class body defines."""
    if isinstance(statement, Function | ast.ClassDef):
        yield statement.name
    elif isinstance(statement, ast.Assign):
        yield from (target.id for target in statement.targets if isinstance(target, ast.Name))


class _Super(Transformer):
    """Has `super().name` ask for the method below by its name there, if that layer has one.

    has: what it has. found: methods that were asked for.
    """

    def __init__(self, below: Mapping[str, str], has: Container[str]) -> None:
        self.found: set[str] = set()
        self._has = has
        self._below = below
        self._self = ""

    def visit_method(self, method: Function) -> None:
        arguments = method.args.args
        self._self = arguments[0].arg if arguments else ""
        self.generic_visit(method)

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        self.generic_visit(node)
        call = node.value
        if isinstance(call, ast.Call) and isinstance(call.func, ast.Name):
            if call.func.id == "super" and not call.args:
                name = "." + node.attr
                if name in self._has:
                    self.found.add(name)
                    node.value = ast.Name(self._self, ast.Load())
                    node.attr = self._below.get(name, name)[1:]
        return node
