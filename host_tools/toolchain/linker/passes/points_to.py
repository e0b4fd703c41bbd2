"""Follows a program's objects: which of them may be where, by all the ways that it has.

What a variable, an attribute or a result may be follows from all that is ever assigned to anything
of that name. What goes into a list, or through a call that can't be followed, may come out of any.
"""

import ast
import builtins
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass, field

from host_tools.toolchain.linker.passes.dead_code import asked_by_text, texts
from host_tools.toolchain.linker.passes.mangle import exceptions
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Comprehension, Function
from host_tools.toolchain.linker.traversal import Visitor, children, walk

ANYWHERE = "*"  # what has gone where nobody can follow it
OTHER = "other"  # an object of none of the program's classes
CLASS = "class "  # before its name: an object of that, or the class itself
OTHERS = CLASS + OTHER
# Builtins that neither keep nor give back what they get
PLAIN = ("bool", "bytes", "hasattr", "int", "isinstance", "len", "print", "repr", "str")


@dataclass(eq=False)
class _Function:
    """scope: what its variables begin with. own: the first argument of a method."""

    scope: str
    node: Function
    own: str = ""
    is_property: bool = False

    @property
    def result(self) -> str:
        return f"{self.scope}/return"

    def arguments(self) -> list[str]:
        a = self.node.args
        listed = [*a.posonlyargs, *a.args, *a.kwonlyargs, *filter(None, (a.vararg, a.kwarg))]
        return [f"{self.scope}/{found.arg}" for found in listed if found.arg != self.own]

    def is_simple(self) -> bool:
        """Whether each argument gets what stands in its place."""
        return not self.node.args.vararg and not self.node.args.kwarg

    def defaults(self) -> Iterator[tuple[str, ast.expr]]:
        a = self.node.args
        listed = [*zip(reversed([*a.posonlyargs, *a.args]), reversed(a.defaults), strict=False)]
        for found, default in [*listed, *zip(a.kwonlyargs, a.kw_defaults, strict=True)]:
            if default:
                yield f"{self.scope}/{found.arg}", default


@dataclass
class _Class:
    bases: list[str]
    methods: dict[str, _Function] = field(default_factory=dict)


class Flow(Visitor):
    """asked: of each attribute, the places from which its object may come. methods: by their names.
    classes: all that are followed. others: names that objects may have that aren't the program's.

    Of an expression, a visit gives the places from which its value may come.
    """

    def __init__(self, program: Program, others: Container[str]) -> None:
        self.asked: dict[ast.Attribute, set[str]] = {}
        self.methods: defaultdict[str, list[_Function]] = defaultdict(list)
        self.classes: dict[str, _Class] = {}
        self._program = program
        self._others = others
        self._exceptions = exceptions(program)
        self._texts = texts(program)
        self._functions: dict[str, _Function] = {}  # by their symbols
        self._by_node: dict[ast.AST, _Function] = {}
        self._called: set[_Function] = set()
        self._flows: defaultdict[str, set[str]] = defaultdict(set)  # place -> where it may go
        self._held: defaultdict[str, set[str]] = defaultdict(set)  # attribute -> what classes have
        self._lazy: dict[str, str] = {}  # variable -> the symbol that it is
        self._scope = self._class = ""  # that is gone through
        for module in program.modules.values():
            self._define(module.tree.body, "")
        self._stored = {
            node.attr for node in program.nodes(ast.Attribute) if isinstance(node.ctx, ast.Store)
        }
        for name in program.objects:
            for symbol, function in self._functions.items():
                if symbol.partition(":")[0] == name:
                    self.methods[symbol.partition(":")[2]].append(function)
        self._flow([OTHERS], ANYWHERE)
        for module in program.modules.values():
            self._scope = module.name
            for statement in module.tree.body:
                self.visit(statement)
        for function in {*self._by_node.values()} - self._called:
            self._let_go(function)  # others call it, or nobody

    def solve(self) -> defaultdict[str, set[str]]:
        """Place -> the classes of what may be there."""
        found = defaultdict(set, {CLASS + symbol: {symbol} for symbol in (OTHER, *self.classes)})
        grown = set(found)
        while grown:
            sources, grown = grown, set()
            for source in sources:
                for place in self._flows[source]:
                    if not found[source] <= found[place]:
                        found[place] |= found[source]
                        grown.add(place)
        return found

    def _define(self, body: Iterable[ast.stmt], owner: str) -> None:
        for node in body:
            if isinstance(node, ast.ClassDef):
                bases = [base.id for base in node.bases if isinstance(base, ast.Name)]
                self.classes[node.name] = _Class([self._program.symbol(b) for b in bases])
                self._define(node.body, node.name)
            elif isinstance(node, ast.Assign) and owner:
                held = self._program.symbol(getattr(node.value, "id", ""))
                for target in node.targets:
                    self._held[getattr(target, "id", "")[1:]].add(held)
            elif isinstance(node, Function):
                function = _Function(f"{owner}{node.name}", node)
                self._by_node[node] = function
                if not owner:
                    self._functions[node.name] = function
                    continue
                decorators = [getattr(d, "id", "") for d in node.decorator_list]
                if "staticmethod" not in decorators and node.args.args:
                    function.own = node.args.args[0].arg
                function.is_property = "property" in decorators
                self.classes[owner].methods[node.name[1:]] = function
                self.methods[node.name[1:]].append(function)

    def _flow(self, sources: Iterable[str], place: str) -> None:
        for source in sources:
            self._flows[source].add(place)

    # Statements

    def visit_ClassDef(self, node: ast.ClassDef) -> set[str]:
        before = self._scope, self._class
        for part in (*node.decorator_list, *node.bases):
            self.visit(part)
        self._scope = self._class = node.name
        for statement in node.body:
            self.visit(statement)
        self._scope, self._class = before
        return set()

    def _function(self, node: Function) -> set[str]:
        before = self._scope
        function = self._by_node.get(node) or _Function(before, node)
        if any(not hasattr(builtins, getattr(d, "id", "")) for d in node.decorator_list):
            self._called.discard(function)
            self._let_go(function)
        for decorator in node.decorator_list:
            self.visit(decorator)
        for place, default in function.defaults():
            self._flow(self.visit(default), place)
        self._scope = function.scope
        if function.own:
            for symbol in self._related(self._class):
                self._flow([CLASS + symbol], f"{function.scope}/{function.own}")
        if node not in self._by_node:  # it is within another one, whose variables it shares
            self._let_go(function)
        for statement in node.body:
            self.visit(statement)
        self._scope = before
        return set()

    visit_FunctionDef = visit_AsyncFunctionDef = _function

    def _related(self, symbol: str) -> Iterator[str]:
        """A class, and all that are derived from it."""
        yield symbol
        for other, known in self.classes.items():
            if symbol in known.bases:
                yield from self._related(other)

    def visit_Return(self, node: ast.Return) -> set[str]:
        if node.value:
            self._flow(self.visit(node.value), f"{self._scope}/return")
        return set()

    def visit_Assign(self, node: ast.Assign) -> set[str]:
        if pairs := _pairs(node):
            for target, value in pairs:
                self._store(target, self.visit(value))
            return set()
        is_held = self._class and self._scope == self._class
        sources = self._class_or(node.value) if is_held else self.visit(node.value)
        for target in node.targets:
            self._store(target, sources)
        return set()

    def visit_AugAssign(self, node: ast.AugAssign) -> set[str]:
        self._store(node.target, self.visit(node.value))
        return set()

    def visit_NamedExpr(self, node: ast.NamedExpr) -> set[str]:
        sources: set[str] = self.visit(node.value)
        self._store(node.target, sources)
        return sources

    def _for(self, node: ast.For | ast.AsyncFor | ast.comprehension) -> set[str]:
        if isinstance(node.iter, ast.Tuple) and _is_only_asked(node):
            for part in node.iter.elts:
                self._store(node.target, self._class_or(part))
        else:
            self.visit(node.iter)
            self._store(node.target, {ANYWHERE})
        for inner in node.ifs if isinstance(node, ast.comprehension) else node.body + node.orelse:
            self.visit(inner)
        return set()

    visit_For = visit_AsyncFor = visit_comprehension = _for

    def visit_withitem(self, node: ast.withitem) -> set[str]:
        sources = self.visit(node.context_expr)
        if node.optional_vars:
            given = self.methods["__enter__"] + self.methods["__aenter__"]
            self._store(node.optional_vars, sources | {ANYWHERE} | {f.result for f in given})
        return set()

    def visit_ExceptHandler(self, node: ast.ExceptHandler) -> set[str]:
        if node.name:
            caught = [n for n in walk(node.type or node) if isinstance(n, ast.Name)]
            symbols = {self._program.symbol(name.id) for name in caught} & set(self.classes)
            if any(hasattr(builtins, name.id) for name in caught):
                symbols = self._exceptions
                self._flow([OTHERS], f"{self._scope}/{node.name}")
            for symbol in symbols:
                for related in self._related(symbol):
                    self._flow([CLASS + related], f"{self._scope}/{node.name}")
        for statement in node.body:
            self.visit(statement)
        return set()

    def visit_ImportFrom(self, node: ast.ImportFrom) -> set[str]:
        for alias in node.names:
            if alias.asname and ":" in alias.name:
                symbol = self._program.symbol(alias.name)
                self._lazy[f"{self._scope}/{alias.asname}"] = symbol
        return set()

    def _store(self, target: ast.expr, sources: set[str]) -> None:
        if isinstance(target, ast.Name):
            self._flow(sources, self._place(target.id))
        elif isinstance(target, ast.Attribute):
            self.asked[target] = self._class_or(target.value)
            self._flow(sources, "." + target.attr)
        elif isinstance(target, ast.Starred):
            self._store(target.value, sources)
        else:
            self._flow(sources, ANYWHERE)
            if isinstance(target, ast.Tuple | ast.List):
                for part in target.elts:
                    self._store(part, {ANYWHERE})
            else:
                self.visit(target)

    # Expressions

    def _place(self, name: str) -> str:
        if name.startswith("."):
            return name
        if ":" in name:
            return self._program.symbol(name)
        return f"{self._scope}/{name}"

    def _symbol(self, node: ast.expr) -> str:
        """What a name stands for in the program, if it is a function or a class."""
        if not isinstance(node, ast.Name):
            return ""
        place = self._place(node.id)
        return self._lazy.get(place, place)

    def visit_Name(self, node: ast.Name) -> set[str]:
        symbol = self._symbol(node)
        if symbol in self.classes:
            self._let_go(self._constructor(symbol))
            return {CLASS + symbol}
        if symbol in self._functions:
            self._let_go(self._functions[symbol])
            return {OTHERS}
        return {symbol, OTHERS} if hasattr(builtins, node.id) or symbol[0] == ":" else {symbol}

    def visit_Constant(self, node: ast.Constant) -> set[str]:
        return set() if node.value is None else {OTHERS}

    def _class_or(self, node: ast.expr) -> set[str]:
        """The same as a visit, of a class that nobody calls by what it is assigned to."""
        symbol = self._symbol(node)
        return {CLASS + symbol} if symbol in self.classes else self.visit(node)

    def _let_go(self, function: _Function | None) -> None:
        """Nobody knows who calls it, and with what."""
        if function:
            for argument in function.arguments():
                self._flow([ANYWHERE], argument)
            self._flow([function.result], ANYWHERE)

    def _constructor(self, symbol: str) -> _Function | None:
        known = self.classes.get(symbol)
        if known is None:
            return None
        found = known.methods.get("__init__")
        return found or next(filter(None, map(self._constructor, known.bases)), None)

    def visit_Attribute(self, node: ast.Attribute) -> set[str]:
        self.asked[node] = self._asked(node)
        found = {"." + node.attr}
        for method in self.methods.get(node.attr, ()):
            if method.is_property:
                found.add(method.result)
            else:
                self._let_go(method)
        for symbol in self._held.get(node.attr, ()):
            self._let_go(self._constructor(symbol))
        return found

    def visit_Call(self, node: ast.Call) -> set[str]:
        symbol = self._symbol(node.func)
        if symbol in self.classes:
            return self._make(node, symbol)
        if symbol in self._functions:
            self._hand_over(node, self._functions[symbol])
            return {self._functions[symbol].result}
        if isinstance(node.func, ast.Attribute):
            return self._ask(node, node.func)
        if symbol.rpartition("/")[2] in PLAIN:
            for value in _given(node):
                self.visit(value)
            return set()
        for name in asked_by_text(node, self._texts):
            self._flow([f".{name}"], ANYWHERE)
            self._flow([ANYWHERE], f".{name}")
            for method in self.methods.get(name, ()):
                self._let_go(method)
        made: set[str] = self.visit(node.func)
        return made | self._call_unknown(node)

    def _asked(self, node: ast.Attribute) -> set[str]:
        """Where the object comes from that is asked for it."""
        found: set[str] = self.visit(node.value)
        return {CLASS + self._class} if _is_super(node.value) else found

    def _make(self, node: ast.Call, symbol: str) -> set[str]:
        constructor = self._constructor(symbol)
        if constructor:
            self._hand_over(node, constructor)
        else:
            self._call_unknown(node)
        return {CLASS + symbol}

    def _ask(self, node: ast.Call, asked: ast.Attribute) -> set[str]:
        """What the call of a method may give."""
        name = asked.attr
        methods = self.methods.get(name, [])
        self.asked[asked] = self._asked(asked)
        if _is_super(asked.value):
            methods = list(self._inherited(self._class, name)) or methods
        elif named := self.classes.get(self._symbol(asked.value)):
            methods = [named.methods[name]] if name in named.methods else methods
        for method in methods:
            self._hand_over(node, method)
            if isinstance(asked.value, ast.Name) and self._symbol(asked.value) in self.classes:
                self._let_go(method)  # `Thing.name(thing)`: its object is among what it is given
        found = {method.result for method in methods}
        if name not in self._stored:
            if methods and name not in self._others:
                return found
            held = self._held.get(name, set())
            if held and held <= set(self.classes):
                return found.union(*(self._make(node, symbol) for symbol in held))
        # It may be a builtin object's, or an attribute that is a function or a class.
        return found | {"." + name} | self._call_unknown(node)

    def _inherited(self, symbol: str, name: str) -> Iterator[_Function]:
        for base in self.classes[symbol].bases if symbol in self.classes else ():
            if base in self.classes and name in self.classes[base].methods:
                yield self.classes[base].methods[name]
            else:
                yield from self._inherited(base, name)

    def _call_unknown(self, node: ast.Call) -> set[str]:
        for value in _given(node):
            self._flow(self.visit(value), ANYWHERE)
        return {ANYWHERE}

    def _hand_over(self, node: ast.Call, function: _Function) -> None:
        self._called.add(function)
        places = function.arguments()
        names = {place.rpartition("%")[2]: place for place in places}
        is_simple = len(node.args) <= len(places) and function.is_simple()
        is_simple &= not any(isinstance(value, ast.Starred) for value in node.args)
        is_simple &= all(keyword.arg in names for keyword in node.keywords)
        for i, value in enumerate(node.args):
            sources = self.visit(value)
            for place in [places[i]] if is_simple else places:
                self._flow(sources, place)
        for keyword in node.keywords:
            sources = self.visit(keyword.value)
            for place in [names[str(keyword.arg)]] if is_simple else places:
                self._flow(sources, place)

    def visit_Subscript(self, node: ast.Subscript) -> set[str]:
        self.visit(node.value)
        self.visit(node.slice)
        return {ANYWHERE}

    def _collection(self, node: ast.AST) -> set[str]:
        """What it is made of may come out of it."""
        for child in children(node):
            self._flow(self.visit(child), ANYWHERE)
        return {OTHERS}

    visit_List = visit_Tuple = visit_Dict = visit_Set = _collection

    def _way(self, node: ast.AST) -> set[str]:
        """What it is made of may come out anywhere, and what it gives be from anywhere."""
        return self._collection(node) | {ANYWHERE}

    visit_Yield = visit_YieldFrom = visit_Starred = _way

    def _comprehension(self, node: Comprehension) -> set[str]:
        for generator in node.generators:
            self.visit(generator)
        parts = [node.key, node.value] if isinstance(node, ast.DictComp) else [node.elt]
        for part in parts:
            self._flow(self.visit(part), ANYWHERE)
        return {OTHERS}

    visit_ListComp = visit_SetComp = visit_DictComp = _comprehension
    visit_GeneratorExp = _comprehension

    def visit_Lambda(self, node: ast.Lambda) -> set[str]:
        for default in (*node.args.defaults, *filter(None, node.args.kw_defaults)):
            self._flow(self.visit(default), ANYWHERE)
        for inner in walk(node.args):
            if isinstance(inner, ast.arg):
                self._flow([ANYWHERE], self._place(inner.arg))
        self._flow(self.visit(node.body), ANYWHERE)
        return {OTHERS}

    def visit_Compare(self, node: ast.Compare) -> set[str]:
        self.generic_visit(node)
        return set()

    def generic_visit(self, node: ast.AST) -> set[str]:
        """Whatever comes out of it has gone in, or is a builtin object."""
        is_made = isinstance(node, ast.BinOp | ast.JoinedStr)
        found: set[str] = {OTHERS} if is_made else set()
        for child in children(node):
            found |= self.visit(child) or set()
        return found


def _pairs(node: ast.Assign) -> list[tuple[ast.expr, ast.expr]]:
    """Of `a, b = c, d`, each target with its value; else none."""
    match node:
        case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)) if len(targets) == len(values):
            if not any(isinstance(part, ast.Starred) for part in (*targets, *values)):
                return list(zip(targets, values, strict=True))
    return []


def _is_super(node: ast.expr) -> bool:
    return isinstance(node, ast.Call) and getattr(node.func, "id", "") == "super"


def _given(node: ast.Call) -> list[ast.expr]:
    return [*node.args, *(keyword.value for keyword in node.keywords)]


def _is_only_asked(node: ast.For | ast.AsyncFor | ast.comprehension) -> bool:
    """Whether the variable of a loop is only there to be asked for attributes."""
    if not isinstance(node, ast.For) or not isinstance(node.target, ast.Name):
        return False
    name = node.target.id
    asked = [
        n for n in walk(node)
        if isinstance(n, ast.Attribute) and isinstance(n.value, ast.Name) and n.value.id == name
    ]  # fmt: skip
    named = [n for n in walk(node) if isinstance(n, ast.Name) and n.id == name]
    return len(named) == len(asked) + 1
