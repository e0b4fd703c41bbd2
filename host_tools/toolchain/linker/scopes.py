"""Finds out what each name of a module means, and writes that in its place.

Afterwards a name (`ast.Name.id`, the name of a definition, of an argument...) is one of

    module:name     a global of a module of the program
    :module.name    what is imported of another module, or that module: `:struct`, `:struct.pack`
    %3%name         an argument, the fourth of its function and of those around it
    name__          any other local variable, which costs nothing on a board
    .name           an attribute that is set in the body of its class
    name            a builtin

Attributes of objects stay as they are.
"""

import ast
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import get_args

from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.traversal import ALL, STATEMENTS, Transformer, clone, walk

MODULE = ""  # in place of one of its names

Function = ast.FunctionDef | ast.AsyncFunctionDef
Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp
# A walk by these fields stays in one scope. Decorators and defaults store nothing.
_NESTED = dict.fromkeys(get_args(Function | Comprehension | ast.ClassDef | ast.Lambda), ())
_OWN, _OWN_STATEMENTS = {**ALL, **_NESTED}, {**STATEMENTS, **_NESTED}


@dataclass(frozen=True)
class ModuleName:
    """What stands for a module of the program."""

    module: str


Meaning = str | ModuleName


@dataclass
class Imports:
    """Where a module finds what it imports. is_ours: whether a module is one of the program.

    exports: (package, name) -> "module:name" of what a package gives without defining it.
    is_there: whether a module of the program has been loaded whenever this one runs. objects:
    modules that are used as objects: they have to stay modules.
    """

    is_ours: Callable[[str], bool]
    exports: dict[tuple[str, str], str]
    is_there: Callable[[str], bool]
    objects: set[str]


@dataclass
class Scope:
    """Of a function or a class body (`is_class`), or of the module itself."""

    names: dict[str, Meaning]
    is_class: bool = False
    arguments: int = 0  # of this function and of those around it
    wanted: dict[str, dict[str, str]] = field(default_factory=dict)  # module -> {name: local name}


class Binder(Transformer):
    """Binds one module's names. aliases: its globals that are other modules' -> "module:name"."""

    def __init__(self, module: str, imports: Imports) -> None:
        self.module = module
        self.aliases: dict[str, Meaning] = {}
        self._imports = imports
        self._scopes: list[Scope] = []
        self._first: set[int] = set()  # the id of each statement that always runs, and once

    def bind(self, tree: ast.Module) -> None:
        stored = dict.fromkeys(_stored(tree.body))
        for node in walk(tree, STATEMENTS):  # functions may define more
            stored |= dict.fromkeys(node.names if isinstance(node, ast.Global) else ())
        names: dict[str, Meaning] = {name: f"{self.module}:{name}" for name in stored}
        self._scopes = [Scope(names)]
        self._first = set(map(id, tree.body))
        tree.body = self.visit_all(tree.body)
        for name, meaning in names.items():
            if meaning != f"{self.module}:{name}":
                self.aliases[name] = meaning

    def generic_visit(self, node: ast.AST) -> ast.AST:
        super().generic_visit(node)
        if getattr(node, "body", None) == []:  # there were imports alone
            node.body = [ast.Pass()]  # type: ignore[attr-defined]
        return node

    # Names

    def _meaning(self, name: str) -> Meaning:
        for scope in reversed(self._scopes):
            if name in scope.names and (not scope.is_class or scope is self._scopes[-1]):
                return scope.names[name]
        return name

    def _text(self, name: str, node: ast.AST) -> str:
        meaning = self._meaning(name)
        if isinstance(meaning, ModuleName):
            return self._module_object(meaning.module, node)
        return meaning

    def _module_object(self, module: str, node: ast.AST) -> str:
        if len(self._scopes) == 1 or self._imports.is_there(module):
            place = f"{self.module}, line {node.lineno}"  # type: ignore[attr-defined]
            raise LinkError(f"{place}: {module} is used as an object: import it where that is")
        self._imports.objects.add(module)
        name = f"{module.rpartition('.')[2]}__"
        return self._function_scope().wanted.setdefault(module, {}).setdefault(MODULE, name)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        scope = self._scopes[-1]
        if scope.is_class and isinstance(node.ctx, ast.Store):
            scope.names[node.id] = "." + node.id
        node.id = self._text(node.id, node)
        return node

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        module = self._module_of(node.value)
        if module is None:
            return self.generic_visit(node)
        if not isinstance(node.ctx, ast.Load):
            raise LinkError(f"{self.module}, line {node.lineno}: {module}.{node.attr} is changed")
        inner = f"{module}.{node.attr}"
        if self._imports.is_ours(inner):
            raise LinkError(f"{self.module}, line {node.lineno}: import {inner} by `from`")
        return ast.copy_location(ast.Name(self._member(module, node.attr), node.ctx), node)

    def _module_of(self, node: ast.expr) -> str | None:
        """The module of the program that the expression is."""
        if isinstance(node, ast.Name):
            meaning = self._meaning(node.id)
            if isinstance(meaning, ModuleName):
                return meaning.module
        return None

    def _member(self, module: str, name: str) -> str:
        """What stands for a global of another module here."""
        if self._imports.is_there(module) or len(self._scopes) == 1:
            return f"{module}:{name}"
        wanted = self._function_scope().wanted.setdefault(module, {})
        return wanted.setdefault(name, f"{name}__")

    def _function_scope(self) -> Scope:
        return next(scope for scope in reversed(self._scopes) if not scope.is_class)

    def visit_Assign(self, node: ast.Assign) -> ast.AST:
        node.value = self.visit(node.value)  # first: in a class, `a = a` takes the global
        node.targets = [self.visit(target) for target in node.targets]
        return node

    def visit_Global(self, node: ast.Global) -> ast.AST:
        node.names = [str(self._scopes[0].names.get(n, f"{self.module}:{n}")) for n in node.names]
        return node

    def visit_Nonlocal(self, node: ast.Nonlocal) -> ast.AST:
        node.names = [self._text(name, node) for name in node.names]
        return node

    def visit_ExceptHandler(self, node: ast.ExceptHandler) -> ast.AST:
        if node.name:
            node.name = self._text(node.name, node)
        return self.generic_visit(node)

    # Imports

    def visit_Import(self, node: ast.Import) -> list[ast.stmt]:
        bound: list[ast.stmt] = []
        for alias in node.names:
            if self._imports.is_ours(alias.name):
                raise LinkError(f"{self.module}, line {node.lineno}: import {alias.name} by `from`")
            top, _, inner = alias.name.partition(".")
            if inner and not alias.asname:  # it gives the package
                load = ast.Call(ast.Name("__import__", ast.Load()), [ast.Constant(alias.name)], [])
                place = ast.Name(self._text(top, node), ast.Store())
                bound.append(ast.Assign([place], load, lineno=node.lineno))
            elif id(node) in self._first:
                self._scopes[0].names[alias.asname or top] = f":{alias.name}"
            else:
                own = ast.alias(alias.name, self._text(alias.asname or top, node))
                bound.append(ast.copy_location(ast.Import([own]), node))
        return bound

    def visit_ImportFrom(self, node: ast.ImportFrom) -> ast.AST | list[ast.stmt] | None:
        module = node.module or ""
        if not self._imports.is_ours(module):
            is_looked_up = id(node) in self._first
            for alias in node.names:
                name = alias.asname or alias.name
                if is_looked_up:
                    self._scopes[0].names[name] = f":{module}.{alias.name}"
                else:
                    alias.asname = self._text(name, node)
            return None if is_looked_up else node
        modules = [self._import(module, alias) for alias in node.names]
        if len(self._scopes) == 1:
            return None
        return [
            _mark(other) for other in dict.fromkeys(modules) if not self._imports.is_there(other)
        ]

    def _import(self, module: str, alias: ast.alias) -> str:
        """Bind a name that is imported of a module of the program; the module that it is in."""
        scope, name = self._scopes[-1], alias.asname or alias.name
        inner = f"{module}.{alias.name}"
        meaning: Meaning
        if self._imports.is_ours(inner):
            module, meaning = inner, ModuleName(inner)
        else:
            exported = self._imports.exports.get((module, alias.name))
            module, _, own = (exported or f"{module}:{alias.name}").partition(":")
            meaning = f"{module}:{own}"
            if len(self._scopes) > 1 and not self._imports.is_there(module):
                scope.wanted.setdefault(module, {})[own] = meaning = f"{name}__"
        scope.names[name] = meaning
        return module

    # Scopes

    def _function(self, node: Function) -> ast.AST:
        node.decorator_list = [self.visit(decorator) for decorator in node.decorator_list]
        self._defaults(node.args)
        if self._scopes[-1].is_class:
            self._scopes[-1].names[node.name] = "." + node.name
        node.name = self._text(node.name, node)
        own = walk(ast.Module(node.body, []), _OWN_STATEMENTS)
        is_free = {
            name for s in own if isinstance(s, ast.Global | ast.Nonlocal) for name in s.names
        }
        scope = self._enter(node.args, set(_stored(node.body)) - is_free)
        node.body = self.visit_all(node.body) or [ast.Pass()]
        self._scopes.pop()
        found = {
            module: [_import(module, name, local) for name, local in names.items()]
            for module, names in scope.wanted.items()
        }
        importer = _Importer(found)
        importer.visit(node)
        node.body[:0] = [
            new for module, imports in found.items() if module not in importer.done
            for new in imports
        ]  # fmt: skip
        return node

    visit_FunctionDef = visit_AsyncFunctionDef = _function

    def visit_Lambda(self, node: ast.Lambda) -> ast.AST:
        self._defaults(node.args)
        self._enter(node.args, set())
        node.body = self.visit(node.body)
        self._scopes.pop()
        return node

    def _defaults(self, arguments: ast.arguments) -> None:
        arguments.defaults = [self.visit(default) for default in arguments.defaults]
        arguments.kw_defaults = [d and self.visit(d) for d in arguments.kw_defaults]

    def _enter(self, arguments: ast.arguments, stored: Iterable[str]) -> Scope:
        """The scope of a function with these arguments, which get their names."""
        before = max(scope.arguments for scope in self._scopes)
        names: dict[str, Meaning] = {name: f"{name}__" for name in stored}
        listed = [*arguments.posonlyargs, *arguments.args, *arguments.kwonlyargs]
        listed += [more for more in (arguments.vararg, arguments.kwarg) if more]
        for i, argument in enumerate(listed):
            names[argument.arg] = f"%{before + i}%{argument.arg}"
            argument.arg = f"%{before + i}%{argument.arg}"
        self._scopes.append(Scope(names, arguments=before + len(listed)))
        return self._scopes[-1]

    def visit_ClassDef(self, node: ast.ClassDef) -> ast.AST:
        node.bases = [self.visit(base) for base in node.bases]
        node.decorator_list = [self.visit(decorator) for decorator in node.decorator_list]
        if self._scopes[-1].is_class:
            self._scopes[-1].names[node.name] = "." + node.name
        node.name = self._text(node.name, node)
        self._scopes.append(Scope({}, is_class=True, arguments=self._scopes[-1].arguments))
        node.body = self.visit_all(node.body) or [ast.Pass()]
        self._scopes.pop()
        return node

    def _comprehension(self, node: Comprehension) -> ast.AST:
        first = node.generators[0]
        first.iter = self.visit(first.iter)  # as the language has it, outside of the new scope
        targets = {name for g in node.generators for name in _stored([ast.Expr(g.target)])}
        names: dict[str, Meaning] = {name: f"{name}__" for name in targets}
        self._scopes.append(Scope(names, arguments=self._scopes[-1].arguments))
        for i, generator in enumerate(node.generators):
            generator.target = self.visit(generator.target)
            if i:
                generator.iter = self.visit(generator.iter)
            generator.ifs = [self.visit(test) for test in generator.ifs]
        for part in ("elt", "key", "value"):
            if hasattr(node, part):
                setattr(node, part, self.visit(getattr(node, part)))
        wanted = self._scopes.pop().wanted
        for module, names_there in wanted.items():
            self._function_scope().wanted.setdefault(module, {}).update(names_there)
        return node

    visit_ListComp = visit_SetComp = visit_DictComp = visit_GeneratorExp = _comprehension


def _mark(module: str) -> ast.stmt:
    """What stands for an import of that module until it is known what is wanted of it."""
    mark = ast.Expr(ast.Constant(None))
    mark.imports = module  # type: ignore[attr-defined]
    return mark


class _Importer(Transformer):
    """Puts imports where they are marked: what isn't always loaded is loaded no earlier than that.

    imports: by their modules. done: those that were marked.
    """

    fields = STATEMENTS

    def __init__(self, imports: dict[str, list[ast.ImportFrom]]) -> None:
        self.done: set[str] = set()
        self._imports = imports

    def visit_Expr(self, node: ast.Expr) -> ast.AST | list[ast.stmt]:
        module = getattr(node, "imports", None)
        if module is None:
            return node
        self.done.add(module)
        new: list[ast.stmt] = [clone(found) for found in self._imports.get(module, [])]
        return new or [ast.Pass()]


def _import(module: str, name: str, local: str) -> ast.ImportFrom:
    if name == MODULE:
        package, _, own = module.rpartition(".")
        return ast.ImportFrom(package, [ast.alias(own, local)], 0)
    return ast.ImportFrom(module, [ast.alias(f"{module}:{name}", local)], 0)


def _stored(statements: list[ast.stmt]) -> Iterator[str]:
    """The names that are bound there."""
    for node in walk(ast.Module(statements, []), _OWN):
        if type(node) is ast.Name and type(node.ctx) is not ast.Load:
            yield node.id
        elif type(node) is ast.alias:
            yield node.asname or node.name.partition(".")[0]
        elif name := getattr(node, "name", None):  # a definition, or `except ... as name`
            yield name
