"""Whether the store has room for the keys of jobs that the cluster doesn't have yet.

Those keys may go JOB_BYTES beyond the capacity (firmware/raft/state/kv.py), so this refuses only
several new jobs in a store that is nearly full.
"""

from collections.abc import Collection
from dataclasses import replace

from host_tools.client import Client
from host_tools.client.reports.overview import Usage, usage_of
from host_tools.config.cluster import Cluster
from host_tools.ops.memory import capacity
from host_tools.raftlib import hold_format, kv
from host_tools.text import size
from host_tools.toolchain.analysis.description import Call, Description
from host_tools.toolchain.memory import records


def errors(client: Client, described: Cluster, apps: Collection[Description]) -> list[str]:
    """At most one, which says how much to delete. Raises ClusterError."""
    if not any(app.node_calls("exclusive", "schedule") for app in apps):
        return []
    keys = missing_keys(client, apps)
    if keys.ram and (usage := usage_of(client.statuses([client.leader]))):
        rooms = [capacity.planned(described, node) for node in described.nodes.values()]
        ram, total = min(r.bytes for r in rooms), min(r.bytes + r.flash for r in rooms)
        if lacking := lacking_bytes(replace(usage, ram=ram, flash=total - ram), keys):
            return [
                f"the store lacks {size(lacking)} for the records of the new jobs: delete "
                "some keys (`raftctl keys`)"
            ]
    return []


def missing_keys(client: Client, apps: Collection[Description]) -> records.Size:
    """What the jobs will take that no board has started. Raises ClusterError."""
    started = {key.removeprefix(hold_format.PREFIX) for key in client.keys(hold_format.PREFIX)}

    def is_new(call: Call) -> bool:
        name = call.get("lock") if call.method == "output" else call.name
        return isinstance(name, str) and name.encode() not in started

    return records.of_cluster(
        replace(app, calls=tuple(filter(is_new, app.node_calls("exclusive", "schedule", "output"))))
        for app in apps
        if any(map(is_new, app.node_calls("exclusive", "schedule")))
    )


def lacking_bytes(usage: Usage, keys: records.Size) -> int:
    """By how much those keys would take the store beyond what jobs may use; 0 if they fit."""
    after = replace(usage, used=usage.used + sum(keys), outside=usage.outside + keys.flash)
    return max(0, after.in_ram(usage.flash) - usage.ram - kv.JOB_BYTES)
