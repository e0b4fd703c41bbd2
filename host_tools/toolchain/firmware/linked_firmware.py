"""Links and compiles the firmware, for a kind of board and for what an app uses of it."""

import ast
import re
from collections import defaultdict
from collections.abc import Container, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace

from host_tools import syntax
from host_tools.config.boards import USUAL_HEAP_BYTES
from host_tools.config.target import Target
from host_tools.folders import FIRMWARE
from host_tools.raftlib import loader
from host_tools.toolchain import linker
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.firmware.core_layout import CORE_LAYOUT
from host_tools.toolchain.firmware.features import (
    CLOCK,
    COUNTING_PARTS,
    INTERLOCKING,
    PARTS,
    Features,
)
from host_tools.toolchain.firmware.module_names import file_of, flat
from host_tools.toolchain.firmware.namesakes import NAMESAKES
from host_tools.toolchain.linker.origins import Origin, definitions
from host_tools.toolchain.linker.passes.references import OUTSIDE
from host_tools.toolchain.linker.traversal import STATEMENTS, walk
from host_tools.toolchain.mpy import peephole, qstr_order
from host_tools.toolchain.mpy.bytecode import SHORT, Module, apart
from host_tools.toolchain.mpy.compiler import COMPILERS, compiled, names_of
from host_tools.toolchain.symbols import Symbols

MAIN = "main.py"
START = "board.start"
NODE = "raft.node.node"
PROGRAM = "raft.program"
INTERPRETER = "raft.interpreter"
DRIVER = "raft.remote.driver"  # a client board's NODE
LIMITED, PROOF, TURNS = "board.app.limited", "board.app.proof", "raft.app.locks.turns"
INTERLOCK = "board.app.interlock"
TIME_OF_DAY, DAILY, SNTP = (
    "raft.app.daytime.clock",
    "raft.app.schedules.daily",
    "raft.app.daytime.sntp",
)
SHARING, PACER = "raft.app.schedules.sharing", "raft.app.schedules.pacer"
RESUME, INTERVAL = "raft.app.schedules.resume", "raft.app.schedules.interval"
RUN = "raft.app.schedules.run"  # Only modules on demand import it.
COUNTERS = "raft.state.counters"  # other nodes load it if their cluster uses a lock or a counter
LINK = "board.radio.link"
# Each is loaded and unloaded with the one module that imports it.
JOINING = "board.radio.channels", "raft.app.schedules.losses"
AT_START = "board.boot", "raft.storage.recovery"  # loaded only before the heap can be fragmented
UNLOADED = {
    module
    for name, table in vars(loader).items()
    if name == "ON_DEMAND" or name.startswith("BEFORE_")
    for module in table.split()
}
FREED = {name: table for name, table in vars(loader).items() if name.endswith("_CODE")}

# What main.py, node.py by its name, and raftctl ask for
CLIENT_ROOTS = (f"{START}:main", "board.versions:enter", "board.versions:now")
ROOTS = (*CLIENT_ROOTS, f"{NODE}:Node", "raft.config:load", "raft.node.server.texts:text")
# The modules that implement the API of apps
FOR_PROGRAMS = (
    "raft.app.data.shared", "raft.app.data.custom", "raft.app.data.client", "raft.app.data.watch",
    "raft.app.data.feed", "raft.app.data.session", "raft.requests", "raft.lock",
    *(
        f"raft.app.{package}.{file.stem}"
        for package in ("daytime", "job_control", "locks", "schedules", "settings")
        for file in FIRMWARE.glob(f"raft/app/{package}/[a-z]*.py")
    ),
)  # fmt: skip
# Apps catch the errors of these, and people read them: they keep their texts.
READABLE = (
    *FOR_PROGRAMS, PROGRAM, "raft.app.data.opening", DRIVER, "raft.remote.connection",
    "raft.remote.cache", "raft.state.expiry", "raft.node.server.vetoes", "raft.health.survey",
    "board.memory.no_bluetooth", "raft.app.data.guarded", "raft.node.report.machine_fields",
    "raft.app.data.contract", "raft.state.json_text", "raft.health.survey_start",
    "raft.app.data.first_copy",
)  # fmt: skip
MISTAKES = "raft.app.mistakes"  # The linker makes this on-demand module of some of those texts.
FOLLOWING = {"changes", "on_change"}  # methods of a dict, and the modules that they load
FEED = "raft.app.data.feed", "raft.state.changes"
WORKER = "raft.app.worker"
# What a client board loads when it has a cache, or raftctl speaks to it
CLIENT_LAZY = "raft.remote.cache", "raft.state.kv", "raft.state.changes", "raft.remote.agent"
# What runs for a board's whole life, or hardly ever
SELDOM = (
    START, "board.boot", "board.serial.console", "board.supervision.safe_mode", "raft.config",
    "raft.members", "raft.node.server.admin", "raft.storage.compaction", "raft.storage.recovery",
    "raft.storage.store", "board.radio.health", "board.stages", "Leading.step",
    "Forwarding.rescue", "Service.hold", "Raft._start_election", "Wiring._use_blobs",
    # Not seldom, but what they call takes a piece of heap in any case
    "Endpoint.refuse", "Endpoint.receive_from", "Node._hear_clients",
)  # fmt: skip
WITHOUT_PSRAM = {"SMALL_HEAP": True, "HAS_PSRAM": False}  # of raft/interpreter.py
# Its texts go to clients, who can't know the numbers that a board has for them: so in the place of
# firmware/raft/node/server/texts.py comes this.
REFUSED = "raft.refusals:Refused"
TEXTS = """
TEXTS = {texts}

def text(error):
    text = str(error)
    if text[:1] != "~":
        return text
    number, *values = text[1:-1].split("|")
    text = TEXTS[int(number)]
    for value in values:
        at = text.index("%")
        text = text[:at] + value + text[at + 2:]
    return text
"""
# MicroPython lets files replace these modules, so each import of one searches all of sys.path, at
# hundreds of reads of the flash. With a `u` before its name it takes the built-in one at once.
EXTENSIBLE = "array|binascii|cryptolib|errno|hashlib|io|json|machine|os|select|socket|struct|time"
OWN_NAMES = ("schedule",)  # A job has one, and the firmware never calls `micropython.schedule`.
EXPORTS = {("raft", "Node"): f"{PROGRAM}:Node"}
NATIVE = "raft.wire.native"  # compiled as machine code; no part of what is linked
NUMBERED = "definition_%d"  # what a function is called where only that matters


@dataclass(frozen=True)
class Firmware:
    """files: by their paths on a board. loaded: the paths of those that stay in its heap.

    imports: for each module that is loaded on demand, the others of those that it may import.
    """

    files: Mapping[str, bytes]
    loaded: tuple[str, ...]
    symbols: Symbols
    imports: Mapping[str, Sequence[str]] = field(default_factory=dict)


class Public:
    """The globals that keep their names: those asked for by texts, and classes that apps see."""

    MODULES = (INTERPRETER, PROGRAM)
    CLASSES = (
        "Client",
        "Control",
        "Counter",
        "Dict",
        "Events",
        "Feed",
        "Lock",
        "Machine",
        "Reading",
        "Setting",
        "Watch",
    )

    def __contains__(self, name: object) -> bool:
        module, _, own = str(name).partition(":")
        if name == f"{PROGRAM}:Node.*":  # The members that the app names keep theirs in any case.
            return False
        is_seen = module in (*FOR_PROGRAMS, "raft.node.events") and own in self.CLASSES
        return name in ROOTS or is_seen or module in self.MODULES and not own.startswith("_")


def parts() -> tuple[str, ...]:
    """What a node is loaded in, as board/boot.py has it."""
    tree = syntax.parse((FIRMWARE / "board" / "boot.py").read_text(encoding="utf-8"))
    for node in tree.body:
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "PARTS":
            return tuple(ast.literal_eval(node.value))
    raise BuildError("board/boot.py has no PARTS")


def heads(features: Features | None, board: Target) -> dict[str, list[str]]:
    """See `linker.link`. features: None without an app."""
    around = [START, "board.radio.wifi", "board.serial.console"]
    around += ["board.led"] if board.has_led else []
    around += ["board.serial.usb"] if board.has_usb_console else []
    around += ["board.supervision.watchdog"] if board.has_watchdog else []
    own = (DRIVER,) if board.is_client else parts()
    found = {INTERPRETER: [INTERPRETER], START: around} | {part: [part] for part in own}
    if board.uses_espnow:
        found[NODE].append(LINK)
    if features:
        if not board.is_client and COUNTING_PARTS & set(features.parts):
            found[NODE].append(COUNTERS)
        modules = [PARTS[part].module for part in features.parts]
        modules += ["board.app.outputs"] * ("output" in features.parts)
        modules += ["raft.health.callers", "raft.health.summaries"] * ("health" in features.parts)
        modules += [TIME_OF_DAY, SNTP] * features.has_clock + [DAILY] * ("at" in features.timing)
        modules += [LIMITED] * features.limits_outputs + [RESUME] * ("resume" in features.timing)
        modules += [TURNS] * features.rotates + [PROOF] * features.has_proof
        modules += [INTERLOCK] * features.has_interlock
        modules += ["raft.app.data.guarded"] * ("machine" in features.parts and not board.is_client)
        modules += [SHARING] * ("lock" in features.timing) + [PACER, RUN] * bool(features.timing)
        modules += [INTERVAL] * ("every_s" in features.timing)
        modules += ["raft.remote.catalog"] * ("page_catalog" in features.attributes)
        found[PROGRAM] = list(
            dict.fromkeys([PROGRAM, *modules, *["raft.app.data.client"] * features.asks])
        )
    return found


def link(features: Features | None, board: Target) -> linker.Linked:
    """The sources of the firmware's pieces. Raises LinkError."""
    used = features or Features()
    namesakes = dict(NAMESAKES)
    if "client" not in used.attributes:  # The app has no client then, whatever methods it names.
        namesakes["raft.app.data.client:Client.*"] = (OUTSIDE,)
    imports = {module: names for module, names in used.imports if module != "raft"}
    if features:
        imports[PROGRAM] = (*imports.get(PROGRAM, ()), "Node")
    outside = linker.Outside(
        imports, frozenset(used.attributes), frozenset(used.keywords), frozenset(used.reserved)
    )
    known = linker.MICROPYTHON | (WITHOUT_PSRAM if board.has_small_heap else {})
    known |= {"GROWN_BYTES": board.heap_bytes} if board.heap_bytes != USUAL_HEAP_BYTES else {}
    known |= {"APP_CREATES_TASKS": used.creates_tasks}
    known |= {"MAY_USE_CLOCK": used.has_clock or bool(CLOCK & set(used.attributes))}
    known |= {"MAY_SHARE": bool({"setting", "dict", "counter"} & {*used.attributes})}
    known |= {"MAY_OPEN_KEYS": bool({"dict", "counter"} & {*used.attributes})}
    known |= {"APP_HAS_SETTINGS": "setting" in used.parts}
    known |= {"MAY_DECLARE": bool({"setting", "declared"} & set(used.attributes))}
    known |= {"MAY_READ_SENSORS": "reading" in used.parts}
    known |= {"MAY_KEEP_LOCKS": bool({"exclusive", "lock"} & set(used.parts))}
    known |= {"MAY_PROVE": "proof" in used.output_options}
    known |= {"MAY_PASS_PROOF": "proof" in used.output_options or used.unpacks}
    known |= {"MAY_RESUME": "resume" in used.timing, "MAY_MARK": used.marks_steps}
    known |= {"MAY_REST": bool({"min_off_s", "interlock"} & set(used.output_options))}
    known |= {"MAY_INTERLOCK": bool(INTERLOCKING & set(used.keywords))}
    known |= {"MAY_ADD_MACHINE": "machine" in used.attributes}
    known |= {"MAY_USE_ESPNOW": board.uses_espnow, "MAY_JOIN": not board.is_offline}
    known |= {"IS_CLIENT": board.is_client, "USES_TLS": board.uses_tls}
    known |= {"MAY_LEASE": board.uses_lease, "MAY_SET_CLOCK": board.sets_cpu_mhz}
    roots = CLIENT_ROOTS if board.is_client else ROOTS
    readable = (*READABLE, *["raft.state.machines"] * ("machine" in used.attributes))
    linked = linker.link(
        [FIRMWARE], heads(features, board), roots, Public(), namesakes, readable, EXPORTS, known,
        seldom=SELDOM, outside=outside, joining=JOINING, at_start=AT_START, freed=FREED,
        on_demand=loader.ON_DEMAND.split(), layout=CORE_LAYOUT, mistakes=MISTAKES,
        own_names=OWN_NAMES,
    )  # fmt: skip
    refusals = {i: text for i, text in enumerate(linked.texts) if linked.raised[i] == REFUSED}
    sources = dict(linked.sources)
    # The loader's tables stay in the heap, so they list only the modules that this link has. What
    # the app imports is resident.
    for table in loader.ON_DEMAND, loader.SHARED, loader.BEFORE_OPEN, loader.BEFORE_RUN:
        present = [name for name in table.split() if name in sources.keys() - imports.keys()]
        short = "".join(f".{flat(name).rpartition('.')[2]}" for name in present) + "."
        sources[START] = sources[START].replace(table, short)
    if not board.is_client:
        sources["raft.node.server.texts"] = TEXTS.format(texts=refusals)
    if features:
        # In place of raft/__init__.py, which would take heap
        sources[PROGRAM] += "__import__('raft').Node = Node\n"
        # The worker now, so that its import doesn't block the task that first wants it
        early = (*used.as_attributes, *[WORKER] * ("in_thread" in used.attributes))
        sources[PROGRAM] += "".join(f"__import__({name!r})\n" for name in early)
    return replace(linked, sources={name: _built_in(text) for name, text in sources.items()})


def _built_in(source: str) -> str:
    """The same source, as the linker writes it, with imports that don't search the file system."""
    source = re.sub(rf"^( *)import ({EXTENSIBLE})$", r"\1import u\2 as \2", source, flags=re.M)
    return re.sub(rf"^( *)(import|from) ({EXTENSIBLE}) ", r"\1\2 u\3 ", source, flags=re.M)


def build(features: Features | None, board: Target) -> Firmware:
    """The linked files alone. See `heads` for the arguments. Raises BuildError."""
    board = deciding(board)
    try:
        linked = link(features, board)
    except linker.LinkError as e:
        raise BuildError(f"the firmware can't be linked for this app: {e}") from e
    resident = heads(features, board)
    files, functions = _compiled(linked, resident)
    used = features or Features()
    loaded = [*resident, *(module for module, _ in used.imports)]
    loaded += FEED if "dict" in used.parts and FOLLOWING & set(used.attributes) else ()
    loaded += [WORKER] if "in_thread" in used.attributes else []
    loaded += CLIENT_LAZY if board.is_client else ()
    paths = tuple(path for path in dict.fromkeys(map(file_of, loaded)) if path in files)
    listed = linked.sources.keys() & set(loader.ON_DEMAND.split())
    on_demand = {name for name in listed if file_of(name) not in paths}
    imports = {name: sorted(on_demand & _imports(linked.sources[name])) for name in on_demand}
    return Firmware(files, paths, Symbols(functions, linked.texts), dict(sorted(imports.items())))


def _compiled(
    linked: linker.Linked, resident: Container[str]
) -> tuple[dict[str, bytes], dict[str, dict[str, list[Origin]]]]:
    """The files by their paths, and each one's functions. Raises BuildError."""
    files, functions, interned = {}, {}, set(linker.firmware_names())

    def compile_piece(name: str) -> tuple[bytes, dict[str, list[Origin]]]:
        source = flat(linked.sources[name])
        # MicroPython compares the keywords of a call by their addresses.
        kept = interned | _keywords(source) if name in UNLOADED else None
        return told_apart(flat(name), source, linked.origins[name], linked.positional, kept)

    with ThreadPoolExecutor(COMPILERS) as pool:  # One thread computes while mpy-cross runs.
        for is_unloaded in False, True:  # in this order, so that `interned` is complete
            names = [name for name in linked.sources if (name in UNLOADED) == is_unloaded]
            for name, made in zip(names, [*pool.map(compile_piece, names)], strict=True):
                files[file_of(name)], functions[flat(name)] = made
                if name in resident:
                    interned.update(names_of(Module(files[file_of(name)])))
    return files, functions


def _imports(source: str) -> set[str]:
    """The names that may be those of modules which that source imports."""
    names = set()
    for node in walk(syntax.parse(source), STATEMENTS):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            names |= {f"{node.module}", *(f"{node.module}.{alias.name}" for alias in node.names)}
    return names


def _keywords(source: str) -> set[str]:
    nodes = walk(syntax.parse(source))
    return {node.arg or "" for node in nodes if isinstance(node, ast.keyword)}


def deciding(board: Target) -> Target:
    """The board without what `build` doesn't depend on, so that more boards share a link."""
    return replace(
        board, chosen_room_kb=0, machine_code="", has_romfs=False, is_released=False, has_page=False
    )


def completed(made: Firmware, board: Target) -> Firmware:
    """Add the files that aren't linked: main.py, and the chip's machine code. Raises BuildError."""
    files = {MAIN: (FIRMWARE / MAIN).read_bytes(), **made.files}
    if board.machine_code:
        files[file_of(NATIVE)] = native(board.machine_code)
    return replace(made, files=files)


def told_apart(
    name: str,
    source: str,
    origins: Sequence[Origin],
    positional: Container[Origin] = (),
    interned: Container[str] | None = None,
) -> tuple[bytes, dict[str, list[Origin]]]:
    """The file of that piece, and where its functions come from, by their names there.

    origins, positional: see `linker.Linked`. interned: see `peephole.optimize`. Raises BuildError.
    """
    lines = source.split("\n")
    numbered: dict[str | int, Origin] = {}
    for definition, origin in zip(definitions(syntax.parse(source)), origins, strict=True):
        at, new = definition.lineno - 1, NUMBERED % len(numbered)
        lines[at] = re.sub(r"(?<=def )\w+|(?<=class )\w+", new, lines[at], count=1)
        numbered[new] = origin
    # With other names it has the same functions, in the same order.
    twin = Module(compiled(name, "\n".join(lines)))
    numbers = [twin.names[function.place] for function in twin.functions]
    unnamed = {i for i, number in enumerate(numbers) if numbered.get(number) in positional}
    data = compiled(name, ordered(name, source, unnamed))
    module = Module(peephole.optimize(data, unnamed, interned))
    names = names_of(module)
    # Those in the ROM cost only their place in the table.
    names += sorted(filter(str.isidentifier, linker.firmware_names().difference(names)))
    usable = [i for i, text in enumerate(names) if text.isidentifier()]
    places = apart(module.functions, usable)
    found: list[Origin | None] = []
    told = defaultdict(list)
    for i, (function, number) in enumerate(zip(module.functions, numbers, strict=True)):
        own = numbered.get(number)
        if not own and found and (around := found[function.around]):
            own = Origin(around.file, f"{around.name}.{number}")  # such as <listcomp>
        found.append(own)
        if own:  # there is none of what a module does when it is loaded
            told[names[places.get(i, function.place)]].append(own)
    added = names[len(module.names) : max(places.values(), default=0) + 1]
    return module.renamed(places, added), dict(told)


def ordered(name: str, source: str, positional: Container[int] = ()) -> str:
    """The same module with its names in an order in which its functions take less heap.

    positional: see `peephole.optimize`.
    """
    data = compiled(name, source)
    texts = names_of(Module(data))
    if len(texts) <= SHORT:
        return source  # all come first
    module = Module(peephole.optimize(data, positional))
    return qstr_order.with_first(
        source, [texts[at] for at in qstr_order.first(module) if texts[at]]
    )


def native(machine_code: str) -> bytes:
    """The file of raft/wire/native.py, as boards.MACHINE_CODES names it. Raises BuildError."""
    source = FIRMWARE.joinpath(*NATIVE.split(".")).with_suffix(".py").read_text(encoding="utf-8")
    return compiled(flat(NATIVE), source, f"-march={machine_code}")
