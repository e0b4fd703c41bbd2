"""Warns of keys in [app] that no app reads, and of those that an app needs and doesn't get."""

from collections.abc import Collection, Iterator, Mapping

from host_tools.config.cluster import CLUSTER_KEYS, Cluster
from host_tools.raftlib import node_parameters
from host_tools.toolchain.analysis.app_keys import Keys
from host_tools.toolchain.analysis.outputs import Declared


def warnings(
    described: Cluster, keys: Mapping[str, Keys | None], apps: Collection[Declared]
) -> Iterator[str]:
    """keys: by the name of each app. Apps inherit [app], so one reader of a key is enough."""
    tables = [*filter(None, map(described.running_app, described.everyone.values()))]
    read = {"name"}
    for table in tables:
        found = keys.get(table["name"])
        read.update(found.read if found else table)
        for key in sorted(found.required - table.keys()) if found else ():
            yield (
                f'apps/{table["name"]}.py reads node.settings["{key}"], and will fail with '
                f"KeyError: add `{key}` to [app]"
            )
    for key in sorted({key for table in tables for key in table} - read):
        place = "[app]" if key in described.app else "a board's `app`"
        yield f"`{key}` in {place} has no effect, as the app never reads it: {_advice(key, apps)}"


def _advice(key: str, apps: Collection[Declared]) -> str:
    calls = (call for app in apps for call in app.node_calls("setting"))
    if any(key in (*call.arguments[:1], call.values.get("name")) for call in calls):
        return f"change that setting with `raftctl put settings/{key} VALUE`"
    if key in CLUSTER_KEYS:
        return "move it to [cluster]"
    for method in ("output", "schedule"):
        if key in node_parameters(method) and any(app.node_calls(method) for app in apps):
            return f'pass `{key}=node.settings["{key}"]` to node.{method}(), or remove it'
    return f'read it as node.settings["{key}"], or remove it'
