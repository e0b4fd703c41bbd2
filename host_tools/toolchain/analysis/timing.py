"""Checks an app's schedules, and its use of the time of day, against `[clock]`."""

import ast
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from host_tools.config import new_clock
from host_tools.config.model import ESPNOW, TIME_SERVER, Cluster, Member
from host_tools.toolchain.analysis import conflicts, estimate
from host_tools.toolchain.analysis.description import COMPUTED, Call, Description
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.apps.app_folder import LIB

SERVER_WAIT_S = 300  # ROUTER_MS of firmware/raft/app/daytime/readings.py, and the boards' start
READING_TIME = "utc", "local_time"
BY_HAND = "`server = false` if you will run `raftctl time --set` after each power cut"


def errors(cluster: Cluster, apps: Mapping[int, Description]) -> Iterator[str]:
    """What would make a run come at the wrong time, or never. Each has its line.

    apps: of all boards that have one, by id.
    """
    for app in apps.values():
        for call in () if cluster.clock.timezone else _local_calls(app):
            yield f"{call.place}: {_subject(call)} needs a time zone: {_zone_remedy(app)}"
        if not (cluster.clock.has_no_server or _has_source(cluster, apps)):
            for call in [*_local_calls(app), *_time_calls(app, "utc")][:1]:
                yield (
                    f"{call.place}: {_subject(call)} needs the time of day, which the boards lose "
                    f"in a power cut: {_source_remedy(cluster)}"
                )
        yield from (line for line, is_certain in _shared_names(app) if is_certain)


def notes(cluster: Cluster, member: Member, apps: Mapping[int, Description]) -> Iterator[str]:
    """Warnings for that board. apps: as for `errors`."""
    app = apps[member.id]
    yield from (line for line, is_certain in _shared_names(app) if not is_certain)
    if _has_chip(apps) and cluster.clock.server:
        yield from _short_waits(app)


def needs_zone(app: Description) -> bool:
    return bool(_local_calls(app))


def started_clock(config: Mapping[str, Any], main: Path) -> dict[str, Any]:
    """What to add to a board's configuration, so that a spare has the time before it needs it.

    main: the file of its app. Nothing is added unless that reads the time.
    """
    trees = {path: conflicts.parsed(file) for path, file in conflicts.sources_beside(main).items()}
    uses = _time_uses([node for tree in trees.values() for node in ast.walk(tree)])
    if uses:  # This board's settings and id may rule some out.
        known = {"settings": config.get("app", {}), "id": config["id"]}
        anywhere, here = (
            {call.tree.func for call in estimate.calls_in(trees, node) if call.tree}
            for node in ({}, known)
        )
        uses -= anywhere - here
    return {"clock": {**config.get("clock", {}), "start": True}} if uses else {}


def _time_uses(nodes: list[ast.AST]) -> set[ast.expr]:
    """Neither `timezone.utc` nor a driver's method of the same name is one."""
    members = (one for node in nodes if isinstance(node, ast.ClassDef) for one in node.body)
    own = {one.name for one in members if isinstance(one, ast.FunctionDef | ast.AsyncFunctionDef)}
    called = {node.func for node in nodes if isinstance(node, ast.Call)}
    return {
        node
        for node in nodes
        if isinstance(node, ast.Attribute) and node.attr in READING_TIME
        if "node" in last_name(node.value) or node in called and node.attr not in own
    }


def _is_daily(call: Call) -> bool:
    at = call.arguments.get("at")
    return at is not None and (at is not COMPUTED or call.arguments.get("every_s") is None)


def _local_calls(app: Description) -> list[Call]:
    return [*filter(_is_daily, app.node_calls("schedule")), *_time_calls(app, "local_time")[:1]]


def _time_calls(app: Description, method: str) -> list[Call]:
    """Also those of a node that has reached a function under another name, or through an alias."""
    direct = {call.tree.func for call in estimate.calls_in(app.trees, {}) if call.tree}
    uses = _time_uses([node for tree in app.trees.values() for node in ast.walk(tree)]) - direct
    return app.node_calls(method) + [
        Call(method, path, node.lineno, {})
        for path, tree in app.trees.items()
        for node in ast.walk(tree)
        if isinstance(node, ast.Attribute) and node in uses and node.attr == method
        if not path.startswith(f"{LIB}/")
    ]


def _subject(call: Call) -> str:
    return "at=" if call.method == "schedule" else f"node.{call.method}()"


def _has_chip(apps: Mapping[int, Description]) -> bool:
    """An app may reach its node by a way that isn't followed, so any `set_time` counts."""
    return any(app.names("set_time") for app in apps.values())


def _has_source(cluster: Cluster, apps: Mapping[int, Description]) -> bool:
    has_computer = not all(node.mac for node in cluster.nodes.values())  # which shares its clock
    return bool(cluster.clock.server and cluster.link != ESPNOW or has_computer or _has_chip(apps))


def _zone_remedy(app: Description) -> str:
    if "timezone" in app.settings:
        return "move `timezone` from [app] to a section [clock] in cluster.toml"
    zone = new_clock.local_zone()
    line = f'`timezone = "{zone}"`' if zone else 'yours, such as `timezone = "Europe/Berlin"`,'
    return f"add {line} under [clock] in cluster.toml"


def _source_remedy(cluster: Cluster) -> str:
    if cluster.link == ESPNOW:
        return (
            'with link = "espnow" they reach no server, so read a clock chip and call '
            f"node.set_time(), or write under [clock] in cluster.toml {BY_HAND}"
        )
    return f'add `server = "{TIME_SERVER}"` under [clock] in cluster.toml, or {BY_HAND}'


def _shared_names(app: Description) -> Iterator[tuple[str, bool]]:
    """Each use of a schedule's own lock, and whether a dry run has shown both to be declared."""
    seen = app.recording.calls[: app.recording.certain]
    schedules = {call.name: call for call in app.node_calls("schedule") if call.name}
    for call in app.node_calls("lock", "exclusive"):
        if schedule := schedules.get(call.name or ""):
            is_declared = call in seen or call.method == "lock" and app.recording.is_whole
            shares = "" if schedule.get("lock") else f', and give it `lock="{call.name}"`'
            yield (
                f"{call.place}: the schedule {call.name!r} keeps its lock all the time, so it and "
                f"this use of that lock block each other: rename the schedule{shares}",
                schedule in seen and is_declared,
            )


def _short_waits(app: Description) -> Iterator[str]:
    for call in filter(_is_daily, app.node_calls("schedule")):
        late_s = call.get("late_s")
        if isinstance(late_s, int) and late_s <= SERVER_WAIT_S:
            yield (
                f"{call.place}: after an outage, a clock chip's time may wait for the "
                f"SNTP server for minutes, and a run is missed: keep late_s above {SERVER_WAIT_S}"
            )
