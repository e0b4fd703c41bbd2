"""Finds the lines of an app that get in its node's way (manual/apps.md).

It reads sources, for their line numbers, and goes by names: `machine.WDT`, `WDT` and an alias of
it are the same. What it finds are warnings, so a name that means something else does no harm.
"""

import ast
import warnings
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from host_tools import syntax
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.apps import app_folder, sharing
from host_tools.toolchain.apps.app_folder import APPS, LIB, RESERVED
from host_tools.toolchain.errors import BuildError

ANY, NODE, SMALL_NODE = "any board", "a node", "a node without PSRAM"
OUTPUTS_TIMER = 2  # firmware/board/app/guard.py
LOCAL_READS = ("local", "keys", "values", "items")

WATCHDOG = (
    "the board has one watchdog, which the node sets and feeds, so this one never bites: remove "
    "it, and use `asyncio.wait_for` around work that may get stuck"
)
SLEEP = (
    "a node must stay awake for its peers: run this app on a [[client]] with `sleeps = true`, and "
    "write `await node.deep_sleep(ms)`"
)
CLIENT_SLEEP = (
    "after `machine.deepsleep` the board has lost its session, and a deployment can't reach it: "
    "write `await node.deep_sleep(ms)`"
)
CONSOLE = (
    "the node reads the serial line too, and takes some of what is typed there: use another "
    "`machine.UART`, or keys that you set with `raftctl put`"
)
BLUETOOTH_MODULES = {"bluetooth", "ubluetooth", "aioble"}
BLUETOOTH = (
    "Bluetooth needs more of the radio's memory than a node without PSRAM leaves: use a board with "
    "PSRAM, or a [[client]]"
)
SCAN = (
    "a Wi-Fi scan blocks the node for 2 s, also in a thread, and a leader is replaced meanwhile: "
    "scan on a [[client]]"
)
LINK = (
    "this changes the node's Wi-Fi link, and the heap has no room for the code that would keep it: "
    "remove the call; the node joins the network by itself"
)
RTC_MEMORY = (
    "the node overwrites the RTC's memory, and the heap has no room for the code that would divide "
    "it: keep the value in a file or a key"
)
TIMER = f"timer {OUTPUTS_TIMER} switches the guarded outputs off: use timer 0"
EARLY_READ = (
    "shared data isn't loaded before node.run(), so this raises RuntimeError: read it in a task, "
    "or use `on_change`"
)
NODES_FILE = (
    "{} belongs to the node, which won't start without it: update the app with `raftctl deploy`"
)
MODULE = (
    "{} is deployed compiled, and a file of that name that the app writes is never imported: keep "
    "such settings in a JSON file, or in `node.dict`"
)


@dataclass(frozen=True)
class Conflict:
    """where: ANY, NODE, SMALL_NODE, or "" for client boards alone."""

    file: str
    number: int
    advice: str
    where: str = ANY

    @property
    def line(self) -> str:
        return f"{self.file}, line {self.number}: {self.advice}"

    def applies(self, is_client: bool, is_small: bool) -> bool:
        return self.where in ((ANY, "") if is_client else (ANY, NODE, *[SMALL_NODE] * is_small))


def sources_beside(main: Path) -> dict[str, Path]:
    """The app's file and those that it imports, by their paths in its folder. Compiles nothing."""
    found, waiting = {main.name: main}, [main]
    while waiting:
        for node in ast.walk(parsed(waiting.pop())):
            for stem in _imported(node):
                for end in (".py", "/__init__.py"):
                    for path in (stem + end, f"{LIB}/{stem}{end}"):
                        if path not in found and (main.parent / path).is_file():
                            found[path] = main.parent / path
                            waiting.append(found[path])
    return found


def find(sources: Mapping[str, Path], shared: Collection[str]) -> tuple[Conflict, ...]:
    """The first of each sort in each file. shared: what the board shares (sharing.py)."""
    trees = {path: parsed(file) for path, file in sources.items() if path.endswith(".py")}
    modules = {PurePosixPath(path).name for path in trees}
    has_outputs = any(_is_call(n, "output") for tree in trees.values() for n in ast.walk(tree))
    found: dict[tuple[str, str], Conflict] = {}
    for path, tree in trees.items():
        lines = _Module(tree, modules, shared, has_outputs).conflicts()
        for number, advice, where in sorted(lines):
            found.setdefault((path, advice), Conflict(f"{APPS}/{path}", number, advice, where))
    return tuple(found.values())


def has_positional_ttl(sources: Mapping[str, Path]) -> bool:
    """Whether the app has a call like `shared.set(key, value, 20)`."""
    trees = (parsed(file) for path, file in sources.items() if path.endswith(".py"))
    return any(_Module(tree, set(), (), False).has_positional_ttl() for tree in trees)


def may_resume(sources: Mapping[str, Path]) -> bool:
    """False if the app only ever passes `resume=False`."""
    trees = (parsed(file) for path, file in sources.items() if path.endswith(".py"))
    words = (node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.keyword))
    return {ast.unparse(word) for word in words if word.arg in ("resume", None)} != {"resume=False"}


def parsed(file: Path) -> ast.Module:
    """Empty if it can't be read, which compiling it reports."""
    try:
        with warnings.catch_warnings(action="ignore"):
            return syntax.parse(app_folder.source(file))
    except (BuildError, SyntaxError, ValueError, RecursionError):
        return ast.Module([], [])


def _imported(node: ast.AST) -> list[str]:
    """The paths, without their ends, of the modules that a statement may import."""
    if isinstance(node, ast.Import):
        names = [alias.name for alias in node.names]
    elif isinstance(node, ast.ImportFrom):
        names = [f"{node.module or ''}.{alias.name}".lstrip(".") for alias in node.names]
    else:
        return []
    parts = [name.removeprefix(f"{APPS}.").split(".") for name in names]
    return ["/".join(path[:end]) for path in parts for end in range(1, len(path) + 1)]


def _dotted(node: ast.AST) -> str:
    """`b.c` of `a.b.c`, and `c` of `c`: a variable is not the attribute of the same name."""
    if isinstance(node, ast.Attribute):
        return f"{last_name(node.value)}.{node.attr}"
    return last_name(node)


def _is_call(node: ast.AST, name: str) -> bool:
    return isinstance(node, ast.Call) and last_name(node.func) == name


class _Module:
    """modules: the names of the app's files."""

    def __init__(
        self, tree: ast.Module, modules: set[str], shared: Collection[str], has_outputs: bool
    ) -> None:
        self._tree, self._modules, self._shared = tree, modules, shared
        self._has_outputs = has_outputs
        self._aliases: dict[str, str] = {}
        self._values: dict[str, ast.expr] = {}  # the first that is assigned to each name
        for node in ast.walk(tree):
            if isinstance(node, ast.alias) and node.asname:
                self._aliases[node.asname] = node.name
            elif isinstance(node, ast.Assign):
                self._values.setdefault(_dotted(node.targets[0]), node.value)
        self._values.pop("", None)

    def conflicts(self) -> Iterator[tuple[int, str, str]]:
        """(line, advice, where)"""
        for node in ast.walk(self._tree):
            if isinstance(node, ast.Call):
                yield from ((node.lineno, *found) for found in self._of_call(node))
            elif isinstance(node, ast.Attribute) and node.attr == "stdin":
                yield node.lineno, CONSOLE, ANY
            elif isinstance(node, ast.Import | ast.ImportFrom):
                stems = set(_imported(node))
                if stems & BLUETOOTH_MODULES:
                    yield node.lineno, BLUETOOTH, SMALL_NODE
                if stems & {"sys/stdin", "usys/stdin"}:
                    yield node.lineno, CONSOLE, ANY
        yield from ((number, EARLY_READ, ANY) for number in self._early_reads())

    def has_positional_ttl(self) -> bool:
        """A driver's `led.set(r, g, b)` doesn't count: it isn't awaited, and isn't the node's."""
        awaited = {node.value for node in ast.walk(self._tree) if isinstance(node, ast.Await)}
        return any(
            isinstance(call, ast.Call)
            and last_name(self._value(call.func)) in ("set", "put")
            and any(ast.unparse(ttl) != "None" for ttl in call.args[2:3])
            and (call in awaited or self._maker(call.func) in ("dict", "from_config"))
            for call in ast.walk(self._tree)
        )

    def _name(self, node: ast.AST) -> str:
        return self._aliases.get(last_name(node), last_name(node))

    def _value(self, node: ast.expr) -> ast.expr:
        """What a name was given, through a few other names."""
        for _ in range(3):
            node = self._values.get(_dotted(node), node)
        return node

    def _constant(self, node: ast.expr) -> object:
        return getattr(self._value(node), "value", None)

    def _maker(self, node: ast.AST) -> str:
        """For `a.b`, the name of the function that has made `a`."""
        made = self._value(node.value) if isinstance(node, ast.Attribute | ast.Subscript) else None
        return self._name(made.func) if isinstance(made, ast.Call) else ""

    def _of_call(self, call: ast.Call) -> Iterator[tuple[str, str]]:
        name, maker = self._name(call.func), self._maker(call.func)
        owner = self._name(call.func.value) if isinstance(call.func, ast.Attribute) else ""
        is_machine = owner in ("", "machine", "umachine")
        if name == "WDT":
            yield WATCHDOG, ANY
        elif name in ("deepsleep", "lightsleep") and is_machine:
            yield SLEEP, NODE
            if name == "deepsleep":
                yield CLIENT_SLEEP, ""
        elif name == "input" and not owner:
            yield CONSOLE, ANY
        elif name == "scan" and maker == "WLAN":
            yield SCAN, NODE
        elif name in ("connect", "disconnect") and maker == "WLAN":
            yield from [(LINK, ANY)] * (sharing.WIFI not in self._shared)
        elif name == "memory" and maker == "RTC":
            yield from [(RTC_MEMORY, ANY)] * (sharing.RTC not in self._shared)
        elif name == "Timer" and self._has_outputs and call.args:
            yield from [(TIMER, ANY)] * (self._constant(call.args[0]) == OUTPUTS_TIMER)
        elif name in ("open", "rename", "remove") and owner in ("", "os", "uos"):
            yield from ((advice, ANY) for advice in self._of_files(name, call))

    def _of_files(self, name: str, call: ast.Call) -> Iterator[str]:
        paths = call.args
        if name == "open":
            modes = [*call.args[1:2], *(word.value for word in call.keywords if word.arg == "mode")]
            is_written = any(set(str(self._constant(mode))) & set("wa+") for mode in modes)
            paths = call.args[:1] if is_written else []
        for path in map(self._constant, paths):
            path = path.lstrip("./") if isinstance(path, str) else ""
            if path.partition("/")[0] in RESERVED and path != "boot.py":
                yield NODES_FILE.format(path)
            elif path in self._modules:
                yield MODULE.format(path)

    def _early_reads(self) -> Iterator[int]:
        """The lines outside of functions that read the local copy."""
        waiting: list[ast.AST] = list(self._tree.body)
        while waiting:
            node = waiting.pop()
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
                continue
            waiting += ast.iter_child_nodes(node)
            if isinstance(node, ast.Call) and last_name(node.func) in LOCAL_READS:
                read: ast.expr = node.func
            elif isinstance(node, ast.Subscript):
                read = node
            else:
                continue
            if self._maker(read) == "dict" and self._is_shared(read):
                yield node.lineno

    def _is_shared(self, read: ast.expr) -> bool:
        """Whether `node.dict(...)` has made what is read, and not the built-in `dict`."""
        made = self._value(getattr(read, "value", read))
        return isinstance(getattr(made, "func", None), ast.Attribute)
