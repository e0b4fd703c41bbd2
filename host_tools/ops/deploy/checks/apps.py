"""Checks the apps before any board gets them: their dry runs, settings and memory budgets."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import permutations
from typing import TYPE_CHECKING, Any, NamedTuple

from host_tools.client import Client, ClusterError, Refused
from host_tools.config.boards import MACHINE_CODES
from host_tools.config.cluster import AUTO, Cluster, Member
from host_tools.config.target import Target
from host_tools.config.tomlfile import FileError
from host_tools.device import heaps
from host_tools.ops import board_setup
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.checks import hazards, key_warnings, new_jobs, unreadable
from host_tools.ops.deploy.checks import settings as stored_settings
from host_tools.ops.membership import quorum
from host_tools.ops.memory import board_plan, memory_advice
from host_tools.toolchain import building
from host_tools.toolchain.analysis import app_warnings, timing, tls
from host_tools.toolchain.analysis.app_keys import Keys
from host_tools.toolchain.analysis.description import Description
from host_tools.toolchain.building import Built
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.memory.plan import Plan

if TYPE_CHECKING:
    from host_tools.dry_run import Outcome

DryRun = Callable[[Cluster, Iterable[Member]], Mapping[Member, "Outcome"]]  # dry_run.run

REFUSED = "No board was changed. Correct the app, or pass --force if it does run on a board."
USUAL_KIND = "esp32_generic"  # for a cluster that has no boards yet
EXPIRY_KB = 3  # of the capacity, while any key expires: CODE_BYTES of firmware/raft/state/expiry.py


class Build(NamedTuple):
    """What a board would get. notes: warnings. refusal: why the app doesn't fit, if so."""

    title: str
    built: Built
    memory: Plan
    notes: list[str]
    refusal: str

    @property
    def board(self) -> Target:
        return self.built.board

    @property
    def is_small(self) -> bool:
        return self.board.has_small_heap


def warnings(described: Cluster, is_flashing: bool) -> list[str]:
    """What is doubtful about the apps. Errors are left to each node's job."""
    with suppress(BuildError, FileError):
        if any(map(described.app_of, described.everyone.values())):
            notes = (note for build in builds(described, is_flashing) for note in build.notes)
            return [*dict.fromkeys(notes)]
    return []


def builds(described: Cluster, is_flashing: bool = False) -> list[Build]:
    """One for each kind, measured heap, capacity and app."""
    found, apps = {}, _apps(described)
    rooms = []  # of the nodes with a small heap, in KB
    for member in _boards(described):
        kind = board_plan.assumed_kind(described, member, is_flashing)
        app = described.app_of(member).get("name", "")
        keys = plan.board_config(described, member, kind)
        own = app != described.app.get("name", "")
        title = member.board + " client" * member.is_client + f" with {app or 'no app'}" * own
        built = board_plan.build(described, member, keys)
        is_small = built.board.has_small_heap
        notes = list(built.notes)
        notes += board_setup.notes(described, member, kind)
        notes += board_setup.chip_notes(described, member, kind)
        notes += [
            conflict.line
            for conflict in built.conflicts
            if conflict.applies(member.is_client, is_small)
        ]
        if app:
            notes += [*app_warnings.find(apps[member.id]), *timing.notes(described, member, apps)]
        memory = board_plan.of(described, member, built)
        if is_small and not member.is_client:
            notes += _tls_notes(member.board, built, described.app_of(member))
            rooms.append(memory.room_kb)
        release = board_setup.how_to_release(described, member, kind)
        refusal = memory_advice.refusal(memory, built.board, release)
        found[title, memory.room_kb, memory.node, *sorted(keys), *notes] = Build(
            title, built, memory, notes, refusal
        )
    made = [found[key] for key in sorted(found)]
    if rooms and min(rooms) <= EXPIRY_KB + 1:
        for build in made:
            build.notes.extend([_expiry_note(min(rooms))] * build.built.has_expiry)
    if rooms and not any(one.refusal for one in made):
        records = board_plan.own_records(described)
        made[0].notes.extend(filter(None, [memory_advice.store_warning(records, min(rooms))]))
    made[0].notes.extend(key_notes(described))
    return made


def key_notes(described: Cluster) -> list[str]:
    """Warnings about the keys of [app]. Links nothing. Raises BuildError."""
    apps = _apps(described).values()
    return [*dict.fromkeys(key_warnings.warnings(described, _keys(described), apps))]


def _keys(described: Cluster) -> dict[str, Keys | None]:
    """What each app reads of [app], by its name. Raises BuildError."""
    codes = {
        app["name"]: MACHINE_CODES[heaps.kind_of(described, member).chip]
        for member in _boards(described)
        if (app := described.app_of(member))
    }
    return {app: building.keys_of(app, code, described.folder) for app, code in codes.items()}


def _expiry_note(room_kb: int) -> str:
    left = "too little for a single one" if room_kb <= EXPIRY_KB else "1 KB for all keys"
    return (
        f"the app writes keys with `ttl_s`, whose code takes {EXPIRY_KB} KB of the {room_kb} KB "
        f"for keys and values; that leaves {left}: do without `ttl_s`, or make room "
        "(`raftctl manual limits`)"
    )


def _boards(described: Cluster) -> list[Member]:
    """Until the cluster has boards, one of the usual kind for each of its apps."""
    everyone, shared = described.everyone, described.app.get("name", "")
    if members := [member for member in everyone.values() if member.mac]:
        return members
    own = [m for m in everyone.values() if described.app_of(m).get("name", "") != shared]
    ids = sorted(everyone.keys() - {member.id for member in own}) if own else [1]
    usual = [Member(id, AUTO, 0, 0, board=USUAL_KIND) for id in ids[:1]]
    return usual + [replace(member, board=member.board or USUAL_KIND) for member in own]


def _apps(described: Cluster) -> dict[int, Description]:
    """By board. Raises BuildError."""
    having = [member for member in _boards(described) if described.app_of(member)]
    return {member.id: board_plan.declared(described, member) for member in having}


def record(described: Cluster, dry_run: DryRun) -> tuple[Cluster, list["Outcome"]]:
    """Run each board's app in the simulator. The cluster that is returned has the recordings."""
    building.forget()
    outcomes = dry_run(described, _boards(described))
    runs = [(described.app_of(one), one.id, outcomes[one].recording) for one in outcomes]
    return replace(described, recordings=building.by_app(runs)), [*outcomes.values()]


def try_out(described: Cluster, dry_run: DryRun, force: bool) -> tuple[Cluster, list[str]]:
    """As `record`, but with the warnings of the dry runs.

    Raises Refused for a certain mistake or an app that couldn't be tried, and ClusterFileError for
    the time zone.
    """
    described.clock.require_rule()
    described, outcomes = record(described, dry_run)
    mistakes = [line for outcome in outcomes for line in outcome.mistakes]
    errors: list[str] = []
    with suppress(BuildError):  # the build reports it
        apps = _apps(described)
        for app in apps.values():
            mistakes += app_warnings.mistakes(app)
        errors += timing.errors(described, apps)
        errors += hazards.errors(described, apps)
        errors += key_warnings.errors(described, _keys(described), apps.values())
        # MicroPython has compiled the apps by now, so nothing else would report these.
        for name in dict.fromkeys(app.settings["name"] for app in apps.values()):
            mistakes += unreadable.mistakes(building.main_file(name, described.folder))
        mistakes += [outcome.failure for outcome in outcomes if outcome.failure]
    mistakes = [*dict.fromkeys(mistakes)]
    errors += [*mistakes, REFUSED] if mistakes and not force else []
    if errors:
        raise Refused("\n".join(dict.fromkeys(errors)))
    warned = dict.fromkeys(line for outcome in outcomes for line in outcome.warnings)
    return described, [*mistakes, *warned]


def refuse_for_the_store(described: Cluster) -> None:
    """Raises Refused if the new apps couldn't read a stored value, or store their jobs' keys.

    A cluster that doesn't answer is no obstacle, and is waited for only once.
    """
    errors: list[str] = []
    # That node's job reports a BuildError.
    with suppress(BuildError, ClusterError, FileError, OSError):
        apps = _apps(described).values()
        with Client(described.path, quorum.ASK_S) as client:
            errors += stored_settings.errors(client, apps)
            errors += new_jobs.errors(client, described, apps)
    if errors:
        raise Refused("\n".join(errors))


def tidy_settings(described: Cluster, deployed: list[int]) -> None:
    """After a deployment to those boards."""
    with suppress(BuildError):
        apps = _apps(described)
        stored_settings.tidy(described, {board: apps.get(board) for board in deployed})


def refuse_unequal_machines(described: Cluster) -> None:
    """Raises Refused if a node lacks another's state machine: its first command would stop it."""
    nodes = [node for node in described.nodes.values() if node.mac]
    with suppress(BuildError):  # that node's job reports it
        apps = _apps(described)
        found = {node.id: _machines(apps[node.id]) if node.id in apps else set() for node in nodes}
        for one, other in permutations(found, 2):
            if lacking := found[one] - found[other]:
                raise Refused(
                    f"the app of node {one} has the state machine {min(lacking)}, and that of node "
                    f"{other} doesn't: every node needs all of them; add it there too"
                )


def _machines(app: Description) -> set[str]:
    """The names of its state machines. One that is unknown counts as that app's alone."""
    name, calls = app.settings["name"], app.node_calls("machine")
    names = {repr(call.name) if call.name else f"with a computed name in {name}" for call in calls}
    if any(call.arguments.get("machine") for call in app.node_calls("__init__")):
        names.add(f"that replaces the store in {name}")
    return names


def _tls_notes(kind: str, built: Built, settings: Mapping[str, Any]) -> list[str]:
    """For a node without PSRAM."""
    return [
        f"{sign}, but TLS needs 33 KB of the radio's memory, which a node without PSRAM "
        f"({kind}) can't spare: {memory_advice.MORE_MEMORY}"
        for sign in [*built.uses_tls, *tls.in_settings(settings)][:1]
    ]
