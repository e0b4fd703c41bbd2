"""Finds keys in [app] that no app reads, and those that an app needs and doesn't get."""

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from host_tools.config.cluster import CLUSTER_KEYS, Cluster
from host_tools.raftlib import node_parameters
from host_tools.toolchain.analysis.app_keys import Keys
from host_tools.toolchain.analysis.description import Description

Table = Mapping[str, Any]  # the section [app], as one board gets it

PLACES = dict.fromkeys(CLUSTER_KEYS, "[cluster]") | {
    "timezone": "[clock]",
    "priority": "a [[node]]",
    "voter": "a [[node]]",
    "sleeps": "a [[client]]",
    "cpu_mhz": "the board.toml of its kind",
    "ssid": "[wifi] in secrets.toml",
    "user": "[mqtt_gateway] in secrets.toml, as username",
    "password": "[wifi] or [mqtt_gateway] in secrets.toml",
}
SAFEGUARDS = {"active_low", "interlock", "max_on_s", "min_off_s"}  # arguments of node.output()


def errors(
    described: Cluster, keys: Mapping[str, Keys | None], apps: Collection[Description]
) -> Iterator[str]:
    """The safeguards that the owner relies on in vain. For the arguments see `warnings`."""
    for table, key in _unread(described, keys):
        if key in SAFEGUARDS and table[key] and _is_left_out(key, apps):
            yield _no_effect(described, table, key, apps)


def warnings(
    described: Cluster, keys: Mapping[str, Keys | None], apps: Collection[Description]
) -> Iterator[str]:
    """keys: by the name of each app."""
    unread = [*_unread(described, keys)]
    for table in _tables(described):
        found = keys.get(table["name"])
        for key in sorted(found.required - table.keys()) if found else ():
            yield (
                f'apps/{table["name"]}.py reads node.settings["{key}"], and will fail with '
                f"KeyError: add `{key}` to [app]"
            )
        for key in sorted(table.keys() - {"name"}):
            subject = _subject(described, table, key)
            if (table, key) in unread:
                yield _no_effect(described, table, key, apps)
            elif isinstance(table[key], str) and table[key].lower() == "false":
                yield f"{subject} is a text, which Python takes as true: write false without quotes"
            elif not found and key in SAFEGUARDS and _is_left_out(key, apps):
                yield f"{subject} may have no effect: {_advice(key, apps)}"


def _tables(described: Cluster) -> list[Table]:
    return [*filter(None, map(described.running_app, described.everyone.values()))]


def _unread(described: Cluster, keys: Mapping[str, Keys | None]) -> Iterator[tuple[Table, str]]:
    """Apps inherit [app], so its keys need only one reader."""
    tables = [(table, keys.get(table["name"])) for table in _tables(described)]
    read = {key for table, found in tables for key in (found.read if found else table)}
    for table, found in tables:
        for key in sorted(table.keys() - {"name"}):
            is_own = table[key] != described.app.get(key)
            if key not in (found.read if is_own and found else read):
                yield table, key


def _subject(described: Cluster, table: Table, key: str) -> str:
    return f"`{key}` in " + ("a board's `app`" if table[key] != described.app.get(key) else "[app]")


def _no_effect(described: Cluster, table: Table, key: str, apps: Collection[Description]) -> str:
    subject = _subject(described, table, key)
    return f"{subject} has no effect, as the app never reads it: {_advice(key, apps)}"


def _is_left_out(key: str, apps: Collection[Description]) -> bool:
    """Whether there are outputs, and certainly none gets that argument."""
    calls = [call for app in apps for call in app.node_calls("output")]
    names = {key, "safe"} if key == "active_low" else {key}
    may_pass = (any(map(call.get, names)) for call in calls)
    return bool(calls) and not any(may_pass)


def _advice(key: str, apps: Collection[Description]) -> str:
    calls = (call for app in apps for call in app.node_calls("setting"))
    if any(call.name == key for call in calls):
        return f"change that setting with `raftctl put settings/{key} VALUE`"
    if key in PLACES:
        return f"move it to {PLACES[key]}"
    for method in ("output", "schedule"):
        if key in node_parameters(method) and any(app.node_calls(method) for app in apps):
            return f'pass `{key}=node.settings["{key}"]` to node.{method}(), or remove it'
    return f'read it as node.settings["{key}"], or remove it'
