"""What an app uses of the firmware. The linked firmware depends on that, and on nothing else of it.

A board has no room for the whole API, so the linker keeps the parts that the app names. Apps are
not analysed deeply: an attribute counts as used if the app asks any object for that name.
"""

import ast
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cache

from host_tools.folders import FIRMWARE
from host_tools.raftlib import node_parameters
from host_tools.toolchain import linker
from host_tools.toolchain.apps.app_folder import PROJECT
from host_tools.toolchain.apps.usage import Usage
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.linker import parser


@dataclass(frozen=True)
class Part:
    """What a method of the node returns. asking: its methods that ask the cluster.

    keywords: the arguments of its methods.
    """

    module: str
    attributes: str
    asking: str
    keywords: str


# The API of manual/apps.md. Each part is named by the method of the node that returns it.
PARTS = {
    "dict": Part(
        "raft.app.data.shared", "keys values items local changes on_change",
        "get set delete cas update", "key value ttl_s default expected new function call wait",
    ),
    "counter": Part("raft.app.data.shared", "value", "get add", "delta wait"),
    "setting": Part(
        "raft.app.settings.declared", "value name declaration", "get set", "value wait"
    ),
    "reading": Part("raft.app.settings.reading", "value report", "", "value"),
    "lock": Part("raft.lock", "number left_ms disarm", "", ""),
    "exclusive": Part("raft.app.locks.job", "", "", ""),
    "schedule": Part(
        "raft.app.schedules.schedule", "sleep skip expect number done_s", "",
        "seconds repeat reason",
    ),
    "job_control": Part(
        "raft.app.job_control.controller", "", "state history run stop pause unpause", "on seconds"
    ),
    "output": Part("board.app.guard", "value on off rested", "", "level"),
    "machine": Part("raft.app.data.custom", "local", "command query", "payload wait"),
    "members": Part("raft.app.roster", "", "", ""),
    "health": Part("raft.health.survey_start", "", "", ""),
    "client": Part(
        "raft.app.data.client", "watch after timeout_ms",
        "get put delete cas add lock unlock query command",
        "key value expected new delta owner ttl_s prefix after payload wait",
    ),
}  # fmt: skip
EVENTS = ("uptime", "lost", "write")  # of `node.events`
MACHINE = (
    "apply", "is_valid", "room_for", "query", "snapshot", "reset", "restore", "max_bytes",
    "checksum",
)  # fmt: skip
# The objects that a node consists of. They are no API, so the dry run refuses them.
INSIDE = {
    "codec", "compaction", "core", "endpoint", "gate", "greeter", "in_doubt", "seal", "service",
    "session", "sessions", "store", "supervisor",
}  # fmt: skip
# With these an app has tasks that aren't the node's to start (board/supervision/watched.py).
CREATING_TASKS = {"create_task", "gather", "serve", "start_server", "wait_for", "wait_for_ms"}
LIMITING = {"max_on_s", "min_off_s", "interlock"}
RUN_OPTIONS = "min_off_s", "interlock", "proof"  # of an output, for which runs need more code
INTERLOCKING = {"interlock", "interlock_s"}
# These arguments of `output` keep their names, which take heap, only if the app may pass them.
RARE_OPTIONS = {*INTERLOCKING, "proof_s", "stands_in", "stop_on_overrun"}
LOCKING = {"lock", "exclusive", "schedule"}
TIMING = {
    "at",
    "every_s",
    "resume",
    "lock",
}  # the arguments of `schedule` that decide what is linked
COUNTING_PARTS = {*LOCKING, "counter"}
CLOCK = {"utc", "local_time", "set_time"}
DECLARING = {"setting", "reading"}
# Like CLOCK, these are kept only if the app names them.
COSTLY = {"schedule", "job_control", "from_addresses", *DECLARING, "declared", "declaration"}
# Attributes by which the firmware's parts reach each other; they are no API.
PLUMBING = {
    "deployed_on", "known_jobs", "log_device", "readings", "runner", "takings", "time_of_day",
    "page_catalog", "page_status", "proofs", "known_previews", "open_on_read", "read_flash",
    "release_tasks",
}  # fmt: skip
# What the page's server uses beyond the API. It names PAGE, which no app can.
PAGE = "<page>"
LENT_CONTROL = "<job_control>"  # Only the page uses that part, so it is loaded on demand.
FOR_PAGE = {"is_owner", "is_schedule", "peer_rows", "row"}
COMPUTING = {"dir", "eval", "exec", "execfile"}  # may reach any attribute, as `getattr` may


@dataclass(frozen=True)
class Features:
    """parts: of PARTS, which are loaded at the start. asks: the client is too.

    imports, attributes, keywords, reserved: see `linker.Outside`. as_attributes: the imported
    modules that the app reaches through their package, without an import of their own.
    creates_tasks: it has tasks of its own. limits_outputs: by any of LIMITING.
    timing: those of TIMING that it uses. has_clock: the time of day is loaded at the start.
    rotates, has_proof, has_interlock: it names the arguments `rotate`, `proof` and `interlock`.
    output_options: those of RUN_OPTIONS that its outputs may have.
    unpacks: it has outputs, and any call with `*` or `**`, which may be one of an alias.
    marks_steps: it may pass `repeat` to `run.sleep`.
    """

    parts: tuple[str, ...] = ()
    asks: bool = False
    imports: tuple[tuple[str, tuple[str, ...]], ...] = ()
    attributes: tuple[str, ...] = ()
    keywords: tuple[str, ...] = ()
    reserved: tuple[str, ...] = ()
    as_attributes: tuple[str, ...] = ()
    creates_tasks: bool = False
    limits_outputs: bool = False
    timing: tuple[str, ...] = ()
    has_clock: bool = False
    rotates: bool = False
    has_proof: bool = False
    has_interlock: bool = False
    output_options: tuple[str, ...] = ()
    unpacks: bool = False
    marks_steps: bool = False


def computes_names(usage: Usage) -> bool:
    """Whether the app may ask the firmware for attributes that it doesn't name."""
    return bool(usage.computed or COMPUTING & usage.loaded)


def of(usage: Usage, imports: Mapping[str, set[str]], everything: bool) -> Features:
    """imports: what the app imports of the firmware, by module; "*" for the module itself.

    everything: keep the whole API. Raises BuildError.
    """
    named = usage.read | usage.stored | usage.opaque
    if {"getattr", "hasattr", "setattr"} & usage.loaded:
        named |= usage.texts
    bases = usage.bases | {name for name, alias in usage.aliases if alias in usage.bases}
    imported = _imported(imports, named, usage.loaded)
    is_derived = any(not _is_error(name) for name in bases & _classes(imported))
    if is_derived:
        named |= usage.own
    has_machine = {"apply", "room_for"} <= usage.functions | usage.own | usage.defined
    if has_machine:
        named.add("machine")  # It may pass its state machine to `Node`, in the store's place.
    timing = _timing(usage) if "schedule" in named else set()
    if not timing:
        named.discard("schedule")
    # A driver of a clock chip may have methods of the same names.
    has_clock = "at" in timing or bool(CLOCK & named - usage.functions - usage.own - usage.stored)
    for name in DECLARING & (usage.own | usage.stored):
        if (name, "") not in usage.passed:
            named.discard(name)  # it is an attribute of the app's own
    # Such a method is probably the app's own; if not, the first call loads it.
    parts = [name for name in PARTS if name in named and name not in DECLARING & usage.functions]
    if "machine" in parts and not has_machine:
        parts.remove("machine")  # as in `os.uname().machine`; otherwise the first call loads it
    if "output" in parts and not LOCKING & named:
        parts.remove("output")  # it is an attribute of the app's own
    if "health" in parts and "health" not in usage.awaited:
        parts.remove("health")  # probably the app's own; if not, the first call loads it
    if everything:
        named |= _api() - CLOCK - COSTLY

    attributes, keywords = named & _of_node(), set[str]()
    for name in named & PARTS.keys():
        attributes |= named & {*PARTS[name].attributes.split(), *PARTS[name].asking.split()}
        keywords.update(PARTS[name].keywords.split())
    keywords |= {name for method in attributes for name in node_parameters(method)}
    if not (everything or usage.unpacks):
        keywords -= RARE_OPTIONS - usage.texts - usage.opaque
    attributes |= named & set(EVENTS) if "events" in named else set()
    attributes |= set(MACHINE) if "machine" in named else set()
    attributes |= named & FOR_PAGE if PAGE in named else set()
    reserved = usage.stored
    if is_derived:
        reserved = named | usage.own | usage.functions | usage.defined
        attributes |= reserved & _firmware_attributes()
    keywords |= usage.texts & arguments(imported, is_derived)

    asking = {name for part in parts for name in PARTS[part].asking.split()}
    asks = bool(
        asking & usage.awaited or {*LOCKING, "client", *DECLARING} & set(parts) or has_clock
    )
    if LENT_CONTROL in named:
        parts.remove("job_control")
    return Features(
        tuple(parts),
        asks,
        tuple((module, tuple(sorted(names))) for module, names in sorted(imported.items())),
        tuple(sorted(attributes)),
        tuple(sorted(keywords)),
        tuple(sorted(reserved & linker.firmware_names() - attributes)),
        tuple(sorted(imported.keys() - imports.keys() - {"raft"})),
        bool(CREATING_TASKS & (named | usage.loaded)),
        "output" in parts and bool(LIMITING & (usage.texts | usage.opaque)),
        tuple(sorted(timing)),
        has_clock,
        bool(LOCKING & named) and "rotate" in usage.texts | usage.opaque,
        "output" in parts and "proof" in usage.texts | usage.opaque,
        "output" in parts and "interlock" in usage.texts | usage.opaque,
        tuple(
            name
            for name in RUN_OPTIONS
            if everything or name in usage.texts | usage.opaque or ("output", "*") in usage.passed
        ),
        "output" in named and (everything or usage.unpacks),
        bool(timing) and (everything or "sleep" in usage.may_get_more | usage.texts | usage.opaque),
    )


def _timing(usage: Usage) -> set[str]:
    """Empty if the app's `schedule` is another one, such as that of the module `micropython`."""
    passed = {text for method, text in usage.passed if method == "schedule"}
    if "schedule" not in usage.functions | usage.own | usage.stored:
        if "*" in passed:
            return TIMING - {"lock"}
        if not passed and "schedule" in usage.read | usage.opaque:  # a decorator, or an alias
            passed = (usage.texts | usage.opaque) - {"lock"}  # that may be an output's
            passed |= {text for name, text in usage.following if name == "schedule"}
    return TIMING & passed if passed & {"at", "every_s"} else set()


def _imported(
    imports: Mapping[str, set[str]], attributes: set[str], loaded: set[str]
) -> dict[str, set[str]]:
    """Of a module that is used as a whole, the names that the app has anywhere."""
    wanted = {module: set(names) for module, names in imports.items()}
    for package in PROJECT:
        if "*" in wanted.get(package, ()):  # `import raft`, then `raft.requests.Unknown`
            for name in attributes & {file.stem for file in FIRMWARE.glob(f"{package}/*.py")}:
                if attributes & _globals(package, name) - _api():
                    wanted.setdefault(f"{package}.{name}", set()).add("*")
    found: dict[str, set[str]] = {"raft": set()}
    for module, names in wanted.items():
        if module not in PROJECT:
            has = _globals(*module.split("."))
            if absent := names - has - {"*"}:
                raise BuildError(f"the app imports {min(absent)} from {module}, which has none")
            found[module] = (names | attributes | loaded if "*" in names else names) & has
    return found


@cache
def _tree(package: str, module: str) -> ast.Module:
    return parser.read(FIRMWARE / package / f"{module}.py", "", linker.MICROPYTHON)


def _globals(package: str, module: str) -> set[str]:
    """The names that a module of the firmware defines, or takes from another."""
    names = set()
    for node in _tree(package, module).body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            names.add(node.name)
        elif isinstance(node, ast.Assign):
            targets = [inner for target in node.targets for inner in ast.walk(target)]
            names |= {target.id for target in targets if isinstance(target, ast.Name)}
        elif isinstance(node, ast.ImportFrom) and (node.module or "").startswith("raft."):
            names |= {alias.asname or alias.name for alias in node.names}
    return names


def _classes(imported: Mapping[str, set[str]]) -> set[str]:
    names = {name for names in imported.values() for name in names}
    return {"Node"} | {name for name in names if name[0].isupper() and not name.isupper()}


def _is_error(name: str) -> bool:
    return name in ("ClusterError", "NotCommitted", "Unknown", "Gone", "LockLost", "GiveWay")


def arguments(imported: Mapping[str, Collection[str]], is_derived: bool) -> set[str]:
    """The names of the arguments of the functions that are imported; for a subclass, of all."""
    modules = [module.split(".") for module in imported if module not in PROJECT]
    if is_derived:
        files = FIRMWARE.glob("raft/**/*.py")
        modules += [[file.parent.relative_to(FIRMWARE).as_posix(), file.stem] for file in files]
    functions = [
        node
        for package, module in modules
        for node in _tree(package, module).body
        if is_derived or getattr(node, "name", "") in imported[f"{package}.{module}"]
    ]
    return {arg.arg for node in functions for arg in ast.walk(node) if isinstance(arg, ast.arg)}


def public_attributes() -> set[str]:
    """All that an app can name of the node and its parts."""
    return (_api() | _of_node()) - INSIDE


def _api() -> set[str]:
    of_parts = [f"{part.attributes} {part.asking}" for part in PARTS.values()]
    of_node = _attributes("raft/program.py") | {"id", "events", "stop", "leave"}
    return {*of_node, *EVENTS, *" ".join(of_parts).split()} - INSIDE - PLUMBING


def _of_node() -> set[str]:
    bases = "node", "lifecycle", "housekeeping", "pacing", "wiring"
    files = "raft/program.py", *(f"raft/node/{name}.py" for name in bases)
    return {"VERSION"}.union(*map(_attributes, files))


def _firmware_attributes() -> set[str]:
    return _attributes("raft/**/*.py", "_") | _attributes("board/**/*.py", "_")


@cache
def _attributes(files: str, private: str = "") -> set[str]:
    """The methods and attributes of the classes in these files. private: "_" to include those."""
    member = re.compile(
        rf"(?:^    (?:async )?def |\bself\.|^    (?=\w+ = ))([{private}A-Za-z]\w*)", re.M
    )
    texts = [file.read_text(encoding="utf-8") for file in FIRMWARE.glob(files)]
    return {name for text in texts for name in member.findall(text) if name[:2] != "__"}
