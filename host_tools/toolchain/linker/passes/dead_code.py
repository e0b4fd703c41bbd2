"""Leaves out what nobody can ask for: functions, classes, constants and methods."""

import ast
import builtins
from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Iterator, Mapping

from host_tools.toolchain.linker.program import BESIDE, Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import walk

ASKING = ("getattr", "hasattr")  # for what a text names
CHANGING = ("setattr", "delattr")  # which ask for nothing, but know it by its name

Method = ast.FunctionDef | ast.AsyncFunctionDef


def drop(
    program: Program,
    roots: Iterable[str],
    circles: Mapping[str, Container[str]] | None = None,
    asked: Iterable[str] = (),
) -> None:
    """Keep what is reached from `roots` ("module:name") and from what modules do when loaded.

    asked: attributes that modules which aren't linked ask objects for; `circles` have them as
    program.BESIDE.

    circles: of a module, those that ever get objects of its classes; and of "module:method" or
    "module:attribute", those that ask for it. All, unless it is told.
    """
    reached = _Reached(program, circles or {})
    for root in roots:
        reached.ask_for(root)
    for name in asked:
        reached.ask_objects_for(name, BESIDE)
    for module in program.modules.values():
        for statement in module.tree.body:
            if _acts(statement):
                reached.take(statement, module.name)
    for module in program.modules.values():
        module.tree.body = [s for s in module.tree.body if id(s) in reached.statements]
        for node in walk(module.tree):
            if isinstance(node, ast.ClassDef):
                body = [
                    s for s in node.body if not isinstance(s, Method) or id(s) in reached.methods
                ]
                node.body = body or [ast.Pass()]
            elif isinstance(node, Method):
                body = [s for s in node.body if not reached.is_for_nobody(s, module.name)]
                node.body = body or [ast.Pass()]


class _Reached:
    """statements, methods: the id of each that is needed."""

    def __init__(self, program: Program, circles: Mapping[str, Container[str]]) -> None:
        self.statements: set[int] = set()
        self.methods: set[int] = set()
        self._program = program
        self._circles = circles
        self._texts = texts(program)
        self._definitions: dict[str, list[tuple[ast.stmt, str]]] = defaultdict(list)
        for module in program.modules.values():
            for statement in module.tree.body:
                for name in _defined(statement):
                    self._definitions[name].append((statement, module.name))
        self._named: dict[str, set[str]] = defaultdict(set)  # attribute -> modules that name it
        self._waiting: dict[str, list[tuple[Method, str]]] = defaultdict(list)  # by their names

    def ask_for(self, symbol: str) -> None:
        for found in self._definitions.get(self._program.symbol(symbol), ()):
            self.take(*found)

    def take(self, statement: ast.stmt, module: str) -> None:
        """It is needed: and so is all that it asks for."""
        if id(statement) in self.statements:
            return
        self.statements.add(id(statement))
        self._look_through(statement, module)

    def _look_through(self, node: ast.AST, module: str) -> None:
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) and ":" in node.id:
            self.ask_for(node.id)
        elif isinstance(node, ast.Name) and node.id.startswith("."):
            self.ask_objects_for(node.id[1:], module)
        elif isinstance(node, ast.alias) and ":" in node.name:
            self.ask_for(node.name)
        elif isinstance(node, ast.Attribute):
            self.ask_objects_for(node.attr, module)
        elif isinstance(node, ast.Global):
            for name in node.names:
                self.ask_for(name)
        elif isinstance(node, ast.Call):
            for name in asked_by_text(node, self._texts):
                self.ask_objects_for(name, module)
        inherited = self._inherited(node) if isinstance(node, ast.ClassDef) else set()
        for child in ast.iter_child_nodes(node):
            if isinstance(node, ast.ClassDef) and isinstance(child, Method):
                self._add_method(child, module, inherited)
            else:
                self._look_through(child, module)

    def _add_method(self, method: Method, module: str, inherited: set[str]) -> None:
        for part in (*method.decorator_list, *method.args.defaults):
            self._look_through(part, module)
        name = method.name[1:]
        if name.startswith("__") or name in inherited and f"{module}:{name}" not in self._circles:
            self._take_method(method, module)
        else:
            self._take_or_keep(method, module)

    def _take_or_keep(self, method: Method, module: str) -> None:
        """Take a method if anybody asks for it; else it waits for that."""
        name = method.name[1:]
        if any(self._asks(other, module, name) for other in self._named[name]):
            self._take_method(method, module)
        else:
            self._waiting[name].append((method, module))

    def _inherited(self, node: ast.ClassDef) -> set[str]:
        """The methods that its bases have: who calls them doesn't know of its own."""
        names: set[str] = set()
        for base in node.bases:
            found = isinstance(base, ast.Name) and self._definitions.get(
                self._program.symbol(base.id)
            )
            if found and isinstance(found[0], ast.ClassDef):
                names |= self._inherited(found[0])
                names |= {s.name[1:] for s in found[0].body if isinstance(s, Method)}
        return names

    def _take_method(self, method: Method, module: str) -> None:
        self.methods.add(id(method))
        for part in (*method.body, *filter(None, method.args.kw_defaults)):
            self._look_through(part, module)

    def _asks(self, module: str, other: str, method: str) -> bool:
        """Whether the one may ask objects of the other's classes for that."""
        circle = self._circles.get(f"{other}:{method}", self._circles.get(other))
        return circle is None or any(own in circle for own in self._program.moved[module])

    def is_for_nobody(self, node: ast.stmt, module: str) -> bool:
        """Whether it gives an object an attribute of which `circles` tell that nobody asks."""
        if not isinstance(node, ast.Assign) or not isinstance(node.targets[0], ast.Attribute):
            return False
        name = node.targets[0].attr
        if f"{module}:{name}" not in self._circles or any(map(_is_call, walk(node.value))):
            return False
        return not any(self._asks(other, module, name) for other in self._named[name])

    def ask_objects_for(self, name: str, module: str) -> None:
        if module in self._named[name]:
            return
        self._named[name].add(module)
        for method, own in self._waiting.pop(name, []):
            self._take_or_keep(method, own)  # one that was taken may ask for the next one
        for used_as_object in self._program.objects:
            self.ask_for(f"{used_as_object}:{name}")


def texts(program: Program) -> frozenset[str]:
    """All that it has."""
    nodes = (node for module in program.modules.values() for node in walk(module.tree))
    values = (node.value for node in nodes if isinstance(node, ast.Constant))
    return frozenset(value for value in values if isinstance(value, str))


def asked_by_text(
    call: ast.Call, texts: Collection[str], how: Collection[str] = ASKING
) -> Collection[str]:
    """The attributes that a call asks for by their names, as `getattr` does.

    texts: of the program; where a variable names the attribute, it may be any of them.
    """
    if not isinstance(call.func, ast.Name) or call.func.id not in how or len(call.args) < 2:
        return ()
    name = call.args[1]
    return (str(name.value),) if isinstance(name, ast.Constant) else texts


def _defined(node: ast.stmt) -> Iterator[str]:
    if isinstance(node, Function | ast.ClassDef):
        yield node.name
    elif isinstance(node, ast.Assign):
        for target in node.targets:
            names = target.elts if isinstance(target, ast.Tuple) else [target]
            yield from [name.id for name in names if isinstance(name, ast.Name)]


def _acts(node: ast.stmt) -> bool:
    """Whether a statement does more than to define something."""
    if isinstance(node, Function | ast.ClassDef):
        return bool(node.decorator_list)
    if isinstance(node, ast.Assign):
        return not list(_defined(node)) or any(map(_is_call, walk(node.value)))
    return not isinstance(node, ast.Pass)


def _is_call(node: ast.AST) -> bool:
    """Whether it calls anything but a builtin, which has no effect."""
    if not isinstance(node, ast.Call):
        return False
    function = node.func.value if isinstance(node.func, ast.Attribute) else node.func
    return isinstance(function, ast.Name) and not hasattr(builtins, function.id)
