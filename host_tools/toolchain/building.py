"""What goes onto a board: the app as it is written, and the firmware, linked for what that uses.

`project` is the folder of cluster.toml, whose `apps/` goes before the shipped one. With None, only
shipped apps are found.
"""

import json
from collections import Counter
from collections.abc import Collection, Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import lru_cache
from hashlib import sha256
from pathlib import Path
from typing import Any

from host_tools.config import app_settings
from host_tools.config.boards import MACHINE_CODES
from host_tools.config.target import Target
from host_tools.folders import FIRMWARE
from host_tools.toolchain.analysis import app_keys, chip_check, conflicts, estimate, pins, tls
from host_tools.toolchain.analysis.conflicts import Conflict
from host_tools.toolchain.analysis.description import Description, Recording, Recordings
from host_tools.toolchain.apps import sharing, short_names
from host_tools.toolchain.apps.app import App, compile_app
from host_tools.toolchain.apps.app_folder import APPS
from host_tools.toolchain.apps.imports import Importer
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.firmware import cache, features, page_server, shared_links
from host_tools.toolchain.firmware.features import Features
from host_tools.toolchain.firmware.linked_firmware import FOLLOWING, Firmware
from host_tools.toolchain.memory import activities, costs, plan
from host_tools.toolchain.memory.plan import Plan
from host_tools.toolchain.mpy.bytecode import Module
from host_tools.toolchain.symbols import Symbols
from host_tools.virtual.hardware.specs import Spec

MODEST_ROOM_KB = 4  # An app that leaves the store less gets shorter names.
MIN_SAVED_BYTES = 256  # by shorter names; for less, an app that fits keeps its own
NO_FIRMWARE = Firmware({}, (), Symbols({}, ()))


@dataclass(frozen=True)
class Built:
    """files: all that goes onto a board beside its configuration, by its path there.

    memory: of a heap without PSRAM. entry, missing, notes: see `app.App`. shared: see sharing.py.
    has_expiry: whether the app writes keys with `ttl_s`. uses_tls: the signs that it does.
    """

    files: Mapping[str, bytes]
    symbols: Symbols
    memory: Plan
    board: Target
    entry: str = ""
    missing: Mapping[str, Importer] = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    shared: tuple[str, ...] = ()
    has_expiry: bool = False
    uses_tls: tuple[str, ...] = ()
    conflicts: tuple[Conflict, ...] = ()
    app_hash: str = ""  # of its sources


def main_file(app: str, project: Path | None = None) -> Path:
    """That of the app of that name: the user's own, or else a shipped one. Raises BuildError."""
    for place in (project or FIRMWARE, FIRMWARE):
        if (file := place / APPS / f"{app}.py").is_file():
            return file
    raise BuildError(f"there is no {APPS}/{app}.py")


def build(
    app: str,
    keys: Collection[str],
    project: Path | None = None,
    settings: Mapping[str, Any] | None = None,
    recordings: Recordings | None = None,
) -> Built:
    """app: its name; empty for none. keys: of the board's configuration. Raises BuildError.

    settings: the board's table [app], on which the number of its declarations may depend.
    The result is kept until `forget`, so that all boards of a deployment get the same.
    """
    key = _as_key(settings or {})
    seen = tuple((recordings or {}).get(key, {}).values())
    return _build(app, Target.parse(keys), project, key, seen)


def uses_tls(app: str, machine_code: str, project: Path | None = None) -> bool:
    """Whether the app's code shows signs of it. Links nothing. Raises BuildError."""
    return _uses_tls(main_file(app, project), machine_code)


@lru_cache(maxsize=8)
def _uses_tls(main: Path, machine_code: str) -> bool:
    return any(any(tls.in_module(module)) for module in _loaded(main, machine_code))


def uses_bluetooth(app: str, machine_code: str, project: Path | None = None) -> bool:
    """Whether any of its modules names a Bluetooth module. Links nothing. Raises BuildError."""
    return _uses_bluetooth(main_file(app, project), machine_code)


@lru_cache(maxsize=8)
def _uses_bluetooth(main: Path, machine_code: str) -> bool:
    names = (str(name) for module in _loaded(main, machine_code) for name in module.names)
    return any(name.partition(".")[0] in conflicts.BLUETOOTH_MODULES for name in names)


def pins_of(
    settings: Mapping[str, Any], chip: str, project: Path | None = None
) -> frozenset[pins.Use]:
    """Of the app with that name and those settings. Links nothing. Raises BuildError."""
    return _pins(main_file(settings["name"], project), frozenset(pins.numbers_in(settings)), chip)


def chip_warnings(
    settings: Mapping[str, Any], spec: Spec, project: Path | None = None
) -> list[str]:
    """What that chip would refuse of the app. Links nothing. Raises BuildError."""
    main = main_file(settings["name"], project)
    modules = _loaded(main, MACHINE_CODES[spec.name])
    reported = {found.advice for found in conflicts.find(conflicts.sources_beside(main), ())}
    return chip_check.warnings(
        modules, pins.numbers_in(settings), spec, conflicts.TIMER in reported
    )


@lru_cache(maxsize=64)
def _pins(main: Path, numbers: frozenset[tuple[str, Hashable]], chip: str) -> frozenset[pins.Use]:
    return pins.uses(_loaded(main, MACHINE_CODES[chip]), numbers, chip)


def by_app(runs: Iterable[tuple[Mapping[str, Any], int, Recording]]) -> Recordings:
    """runs: each board's table [app], its id, and what its dry run has seen."""
    found: dict[str, dict[int, Recording]] = {}
    for settings, board, recording in runs:
        found.setdefault(_as_key(settings), {})[board] = recording
    return found


def declared(
    settings: Mapping[str, Any],
    board: int,
    project: Path | None = None,
    recordings: Recordings | None = None,
) -> Description:
    """That app on the board with that id. Compiles nothing. Raises BuildError."""
    main = main_file(settings["name"], project)
    recording = (recordings or {}).get(_as_key(settings), {}).get(board)
    return estimate.describe(main, settings, board, recording)


def _as_key(settings: Mapping[str, Any]) -> str:
    return json.dumps(app_settings.config(settings)["app"])


def keys_of(app: str, machine_code: str, project: Path | None = None) -> app_keys.Keys | None:
    """The keys of [app] that it reads; None if unknown. Links nothing. Raises BuildError."""
    main = main_file(app, project)
    compiled = compile_app(main, main.parent == FIRMWARE / APPS, machine_code)
    return None if compiled.missing else app_keys.find(compiled.sources, main.name)


def missing_of(app: str, machine_code: str, project: Path | None) -> Mapping[str, Importer]:
    """The modules that the app imports and doesn't bring. Links nothing. Raises BuildError."""
    main = main_file(app, project)
    return compile_app(main, main.parent == FIRMWARE / APPS, machine_code).missing


def _calls(main: Path, settings: str, recordings: tuple[Recording, ...]) -> Counter[str]:
    """The maximum of all boards with those settings, so that they get the same deployment."""
    counts = Counter[str]()
    for number, recording in enumerate(recordings or [Recording()]):
        if recording not in recordings[:number]:
            counts |= estimate.describe(main, json.loads(settings), None, recording).counts
    return counts


def _loaded(main: Path, machine_code: str) -> list[Module]:
    app = compile_app(main, main.parent == FIRMWARE / APPS, machine_code)
    return [Module(app.files[path]) for path in app.loaded]


def forget() -> None:
    """Let the next `build` read the app's files again."""
    _build.cache_clear()
    _uses_tls.cache_clear()
    _uses_bluetooth.cache_clear()
    _pins.cache_clear()


@lru_cache(maxsize=32)
def _build(
    name: str, board: Target, project: Path | None, settings: str, recordings: tuple[Recording, ...]
) -> Built:
    if not name and not board.has_page:
        node = cache.firmware(None, board)
        loaded = [node.files[path] for path in node.loaded]
        work = activities.of(node, board, {})
        return Built(
            node.files, node.symbols, replace(_planned(loaded, [], board), work=work), board
        )
    main = main_file(name, project) if name else page_server.NO_APP
    app = compile_app(main, not name or main.parent == FIRMWARE / APPS, board.machine_code)
    if board.has_page:
        app = page_server.added_to(app)
    app = replace(app, calls=_calls(main, settings, recordings))
    used = _features(app, features.computes_names(app.usage))
    if board.has_small_heap:
        built = _for_small_heap(app, used, board)
    else:
        built = _with_firmware(app, shared_links.with_whole_api(used), board)
    sources = b"".join(app.sources[path].read_bytes() for path in sorted(app.sources))
    found = conflicts.find(app.sources, built.shared)
    return replace(built, conflicts=found, app_hash=sha256(sources).hexdigest()[:16])


def _features(app: App, everything: bool) -> Features:
    """See `features.of`. An app that only passes `resume=False` gets no code that resumes."""
    used = features.of(app.usage, app.firmware, everything)
    if conflicts.may_resume(app.sources):
        return used
    return replace(used, timing=tuple(name for name in used.timing if name != "resume"))


def _for_small_heap(app: App, used: Features, board: Target) -> Built:
    """Use the link that similar apps share, unless the app may need the heap that it adds.

    An estimate decides that, because measuring the shared link would often cost a second link.
    """
    unlinked = _assembled(app, used, board, NO_FIRMWARE).memory
    code = costs.max_code({**unlinked.counts, "espnow": board.uses_espnow})
    if _is_ample(replace(unlinked, node=unlinked.node + code)):
        built = _with_firmware(app, shared_links.with_small_members(used), board)
        if built.shared == sharing.needed(app.usage, bool(app.missing), board):
            if _is_ample(built.memory):
                return built
    built = _with_firmware(app, used, board)
    return _squeezed(built, app, board) if _is_cramped(built.memory) else built


def _is_ample(memory: Plan) -> bool:
    """Whether more heap would give the app nothing."""
    return memory.room_kb >= (memory.chosen_kb or memory.max_kb) and not _is_cramped(memory)


def _is_cramped(memory: Plan) -> bool:
    has_little_room = memory.room_kb < MODEST_ROOM_KB <= memory.max_kb and not memory.chosen_kb
    return has_little_room or memory.lacking > memory.usual_loan


def _with_firmware(app: App, used: Features, board: Target) -> Built:
    return _assembled(app, used, board, cache.firmware(used, board))


def _assembled(app: App, used: Features, board: Target, node: Firmware) -> Built:
    page = page_server.linked_for(app) if board.has_page else NO_FIRMWARE
    own = [*(app.files[path] for path in app.loaded), *(page.files[path] for path in page.loaded)]
    calls = app.calls
    counts = calls | Counter([*used.parts, *["client"] * used.asks, *["clock"] * used.has_clock])
    counts["on_change"] = len(FOLLOWING & set(used.attributes))
    counts["task"] += calls["leader_only"] + calls["on_role"]
    own_keys = 0 if board.is_client else costs.of_parts("store", calls)
    has_expiry = any((method, "ttl_s") in app.usage.passed for method in ("set", "put"))
    has_expiry = has_expiry or conflicts.has_positional_ttl(app.sources)
    min_kb = plan.min_room_kb(0 if board.is_client else own_keys + costs.EXPIRY_BYTES * has_expiry)
    running = costs.of_parts("heap", counts)
    resumes = "resume" in used.timing
    work = activities.of(node, board, counts, resumes, used.marks_steps)
    # An app that only fits without the modules for sharing gets warnings in their place.
    # The one that hides the keys stays, even if the app is then refused.
    needed = sharing.needed(app.usage, bool(app.missing), board)
    for shared in (needed, (sharing.FILES,) * (sharing.FILES in needed)):
        added = sharing.files(shared)
        memory = _planned(
            [*(node.files[path] for path in node.loaded), *added.values()], own, board
        )
        memory = replace(
            memory, node=memory.node + running, counts=counts, own_keys=own_keys, min_kb=min_kb,
            work=work,
        )  # fmt: skip
        if not (board.has_small_heap and memory.missing):
            break
    files = {**node.files, **added, **page.files, **app.files}
    symbols = Symbols({**node.symbols.functions, **page.symbols.functions}, node.symbols.texts)
    signs = tuple(sign for data in own for sign in tls.in_module(Module(data)))
    return Built(
        files, symbols, memory, board, app.entry, app.missing, app.notes, shared, has_expiry, signs
    )


def _planned(firmware: list[bytes], app: list[bytes], board: Target) -> Plan:
    """The plan of a board that has loaded those files."""
    linked, modules, names = costs.of_files(firmware, app)
    if page := modules.pop(page_server.MODULE, 0):
        modules[plan.PAGE_ROW] = page + costs.of_parts("heap", {"page": 1})
    names += costs.CLIENT_NAMES if board.is_client else costs.NODE_NAMES
    if tables := costs.of_tables(names):
        modules[plan.NAMES_ROW] = tables
    has_thread = any(b"start_new_thread" in data for data in firmware + app)
    return replace(plan.for_board(board, linked, has_thread), modules=modules)


def _squeezed(built: Built, app: App, board: Target) -> Built:
    """The same for an app that leaves the node little room or reserve, if anything helps."""
    used = _features(app, everything=False)
    if features.computes_names(app.usage):
        note = "to save memory, `getattr` finds only those methods of the node that the app names"
        return _with_firmware(replace(app, notes=(*app.notes, note)), used, board)
    if short_names.observer(app):
        return built
    kept = {
        *used.attributes,
        *used.keywords,
        *(name for _, names in used.imports for name in names),
    }
    short, functions = short_names.shortened(app, kept)
    smaller = _with_firmware(short, used, board)
    saved = smaller.memory.free - built.memory.free
    is_worthwhile = built.memory.missing or saved >= MIN_SAVED_BYTES
    if not is_worthwhile or smaller.memory.missing:
        return built
    note = (
        f"the app's private names are shortened, which saves {saved:,} bytes of heap; raftctl "
        "shows tracebacks with the names as written"
    )
    symbols = Symbols({**smaller.symbols.functions, **functions}, smaller.symbols.texts)
    return replace(smaller, symbols=symbols, notes=(*smaller.notes, note))
