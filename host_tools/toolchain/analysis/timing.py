"""Checks an app's calls of `node.schedule`, and its use of the time of day against `[clock]`."""

import ast
from collections.abc import Iterator

from host_tools.config.model import Clock, Cluster, Member
from host_tools.raftlib import interval, node_parameters, spelling
from host_tools.toolchain.analysis.outputs import Declared, NodeCall

KEYWORDS = node_parameters("schedule")
SERVER_WAIT_S = 300  # ROUTER_MS of firmware/raft/daytime/readings.py, and the boards' start
ADD_ZONE = 'add a section [clock] to cluster.toml with yours, such as timezone = "Europe/Berlin"'
NO_SOURCE = (
    "the app needs the time of day, which is lost whenever all boards are off at once: run "
    "`raftctl time --set` now and after each power cut, or name an SNTP `server` under [clock]"
)


def errors(app: Declared, clock: Clock) -> Iterator[str]:
    """What would make the app fail at its start, or run at the wrong time. Each has its line."""
    for call in app.node_calls("schedule"):
        for keyword in call.tree.keywords:
            try:
                _check(keyword.arg, call.values.get(keyword.arg))
            except ValueError as e:
                yield f"{call.place(keyword)}: {e}"
        if problem := _misuse(call, clock, "timezone" in app.settings):
            yield f"{call.place(call.tree)}: {problem}"


def _check(name: str | None, value: object) -> None:
    """value: None if the app computes it. Raises ValueError."""
    if name and name not in KEYWORDS:
        raise ValueError(f"node.schedule() has no {name}=: use {', '.join(KEYWORDS[1:])}")
    if value is None:
        return
    if name == "at":
        spelling.parse(value)
    elif name == "days":
        spelling.parse("0:00", value)
    elif name == "every_s":
        interval.checked_interval(value)
    elif name in ("late_s", "ttl_s") and not (isinstance(value, int) and value >= 0):
        raise ValueError(f"{name}={value!r:.20}: give whole seconds")


def _misuse(call: NodeCall, clock: Clock, has_zone_setting: bool) -> str:
    given = _given(call)
    certain = {name for name in given if call.values[name] is not None}
    is_doubled = "every_s" in certain and certain & {"at", "days"}
    if len(call.tree.args) > 1 or is_doubled or not given & {"at", "every_s", None}:
        return "after its name, a schedule takes either at= and perhaps days=, or every_s="
    if _is_daily(call) and not clock.timezone:
        move = "move `timezone` from [app] to a section [clock] in cluster.toml"
        return f"at= needs a time zone: {move if has_zone_setting else ADD_ZONE}"
    return ""


def _given(call: NodeCall) -> set[str | None]:
    """The keywords that aren't a literal None. `**options` counts as the keyword None."""
    return {keyword.arg for keyword in call.tree.keywords if ast.unparse(keyword.value) != "None"}


def _is_daily(call: NodeCall) -> bool:
    return call.values.get("at") is not None or _given(call) & {"at", "every_s"} == {"at"}


def needs_zone(app: Declared) -> bool:
    return any(map(_is_daily, app.node_calls("schedule"))) or bool(app.node_calls("local_time"))


def notes(cluster: Cluster, member: Member, apps: dict[int, Declared]) -> Iterator[str]:
    """Warnings for that board. apps: of all boards that have one, by id."""
    app = apps[member.id]
    for name in sorted(app.locks("schedule") & app.locks("lock", "exclusive")):
        yield (
            f"the schedule {name!r} keeps its lock all the time, so it and the app's other use of "
            "that lock block each other: rename one of them"
        )
    if not cluster.clock.timezone:
        for call in app.node_calls("local_time")[:1]:
            yield f"{call.place(call.tree)}: without a time zone, local time is UTC: {ADD_ZONE}"
    has_chip = any(other.node_calls("set_time") for other in apps.values())
    if has_chip and cluster.clock.server:
        yield from _short_waits(app)
    has_source = (
        cluster.clock.server
        or not all(node.mac for node in cluster.nodes.values())  # a computer shares its clock
        or has_chip
    )
    is_daily = any(map(_is_daily, app.node_calls("schedule")))
    if not has_source and (is_daily or app.node_calls("utc", "local_time")):
        yield NO_SOURCE


def _short_waits(app: Declared) -> Iterator[str]:
    for call in filter(_is_daily, app.node_calls("schedule")):
        late_s = call.values.get("late_s")
        if isinstance(late_s, int) and late_s <= SERVER_WAIT_S:
            yield (
                f"{call.place(call.tree)}: after an outage, a clock chip's time may wait for the "
                f"SNTP server for minutes, and a run is missed: keep late_s above {SERVER_WAIT_S}"
            )
