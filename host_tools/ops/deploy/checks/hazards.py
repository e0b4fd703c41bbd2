"""Finds where cluster.toml would make a load do the wrong thing, and names the line to change."""

from collections.abc import Iterator, Mapping

from host_tools.config.model import Cluster, Member
from host_tools.toolchain.analysis.description import Description

READ_ONLY = "read"  # A client board of this role can take no lock.
DRIVING = "OUT", "OPEN_DRAIN", "PWM", "DAC"  # names with which an app drives a plain pin


def errors(described: Cluster, apps: Mapping[int, Description]) -> Iterator[str]:
    """apps: of all boards that have one, by id."""
    for client in described.clients.values():
        if client.id in apps and _inherits_turns(client, apps[client.id]):
            app = described.app["name"]
            yield (
                f"client {client.id} inherits the app {app}, and would take turns at switching its "
                "load: in its [[client]], write `app = false` if it has no relay, or "
                f'`app = "{app}"` if it has'
            )
    for app in apps.values():
        for call in app.node_calls("output"):
            if isinstance(text := call.get("active_low"), str) and text.lower() == "false":
                yield (
                    f'{call.place}: active_low gets the text "{text}", which Python takes as true, '
                    "so the load would run while it should be off: write false without quotes"
                )


def _inherits_turns(client: Member, app: Description) -> bool:
    has_jobs = bool(app.node_calls("schedule", "exclusive"))
    has_load = bool(app.node_calls("output")) or has_jobs and any(map(app.mentions, DRIVING))
    return client.app is None and client.role != READ_ONLY and has_load
