"""Leaves out what nobody can ask for: functions, classes, constants and methods."""

import ast
import builtins
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator

from host_tools.toolchain.linker.passes.references import (
    ASSIGNED,
    OUTSIDE,
    Namesakes,
    Reference,
    References,
)
from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import ALL, children, walk

ASKING = ("getattr", "hasattr")  # for what a text names
CHANGING = ("setattr", "delattr")  # which ask for nothing, but know it by its name

Method = ast.FunctionDef | ast.AsyncFunctionDef
_UP_TO_CLASSES = {**ALL, ast.ClassDef: ()}


def drop(
    program: Program, roots: Iterable[str], namesakes: Namesakes, asked: Iterable[str]
) -> None:
    """Keep what is reached from `roots` ("module:name") and from what modules do when loaded.

    A method stays if any remaining code may refer to it (references.py). asked: the attributes
    that are used by code which isn't linked.
    """
    reached = _Reached(program, namesakes)
    for root in roots:
        reached.ask_for(root)
    for name in asked:
        reached.ask_objects_for(name, Reference((OUTSIDE,)))
    for module in program.modules.values():
        for statement in module.tree.body:
            if _acts(statement):
                reached.take(statement)
    for module in program.modules.values():
        for node in module.nodes(ast.ClassDef):
            body = [s for s in node.body if not isinstance(s, Method) or id(s) in reached.methods]
            _set_body(module, node, body or [ast.Pass()])
            for method in node.body:
                if isinstance(method, Method):
                    body = [s for s in method.body if not reached.is_unread(s, node.name)]
                    _set_body(module, method, body or [ast.Pass()])
        _set_body(module, module.tree, [s for s in module.tree.body if id(s) in reached.statements])


def _set_body(
    module: Module, node: ast.Module | ast.ClassDef | Method, body: list[ast.stmt]
) -> None:
    if body != node.body:
        node.body = body
        module.changed()


class _Reached:
    """statements, methods: the id of each that is needed."""

    def __init__(self, program: Program, namesakes: Namesakes) -> None:
        self.statements: set[int] = set()
        self.methods: set[int] = set()
        self._program = program
        self._references = References(program, namesakes)
        self._texts = texts(program)
        self._definitions: dict[str, list[ast.stmt]] = defaultdict(list)
        for module in program.modules.values():
            for statement in module.tree.body:
                for name in _defined(statement):
                    self._definitions[name].append(statement)
        self._named: dict[str, set[Reference]] = defaultdict(set)
        self._waiting: dict[str, list[tuple[Method, str]]] = defaultdict(list)  # by their names

    def ask_for(self, symbol: str) -> None:
        for statement in self._definitions.get(self._program.symbol(symbol), ()):
            self.take(statement)

    def take(self, statement: ast.stmt) -> None:
        """It is needed: and so is all that it asks for."""
        if id(statement) in self.statements:
            return
        self.statements.add(id(statement))
        self._look_through(statement)

    def _look_through(self, code: ast.AST) -> None:
        for node in walk(code, _UP_TO_CLASSES):
            if type(node) is ast.Name:
                if ":" in node.id and isinstance(node.ctx, ast.Load):
                    self.ask_for(node.id)
                elif node.id.startswith("."):
                    self.ask_objects_for(node.id[1:], self._references.of(node))
            elif type(node) is ast.Attribute:
                self.ask_objects_for(node.attr, self._references.of(node))
            elif type(node) is ast.Call:
                for name in asked_by_text(node, self._texts):
                    self.ask_objects_for(name, Reference())
            elif type(node) is ast.alias and ":" in node.name:
                self.ask_for(node.name)
            elif type(node) is ast.Global:
                for name in node.names:
                    self.ask_for(name)
            elif type(node) is ast.ClassDef:
                self._look_through_class(node)

    def _look_through_class(self, node: ast.ClassDef) -> None:
        for child in children(node):
            if isinstance(child, Method):
                for part in (*child.decorator_list, *child.args.defaults):
                    self._look_through(part)
                self._take_or_keep(child, node.name)
            else:
                self._look_through(child)

    def _take_or_keep(self, method: Method, owner: str) -> None:
        """Take a method if anybody asks for it; else it waits for that."""
        name = method.name[1:]
        if name.startswith("__") or self._is_used(owner, name, bool(method.decorator_list)):
            self.methods.add(id(method))
            for part in (*method.body, *filter(None, method.args.kw_defaults)):
                self._look_through(part)
        else:
            self._waiting[name].append((method, owner))

    def _is_used(self, owner: str, name: str, may_be_setter: bool = False) -> bool:
        return any(
            self._references.may_mean(reference, owner, name)
            for reference in self._named[name]
            if may_be_setter or ASSIGNED not in reference.receivers
        )

    def is_unread(self, node: ast.stmt, owner: str) -> bool:
        """Whether it only assigns an attribute that stays if it is read, and nothing reads it."""
        match node:
            case ast.Assign([ast.Attribute(attr=name)], value):
                if self._references.is_declared(ASSIGNED, owner, name):
                    return not self._is_used(owner, name) and not any(map(_is_call, walk(value)))
        return False

    def ask_objects_for(self, name: str, reference: Reference) -> None:
        if reference in self._named[name]:
            return
        self._named[name].add(reference)
        for method, owner in self._waiting.pop(name, []):
            self._take_or_keep(method, owner)  # one that was taken may ask for the next one
        for used_as_object in self._program.objects:
            self.ask_for(f"{used_as_object}:{name}")


def texts(program: Program) -> frozenset[str]:
    """All that it has."""
    values = (node.value for node in program.nodes(ast.Constant))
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
