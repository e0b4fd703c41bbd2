"""What a deployment means for declared settings."""

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress

from host_tools.client import Client, ClusterError, readings, settings
from host_tools.config.cluster import Cluster
from host_tools.config.tomlfile import FileError
from host_tools.ops.backup.restore import shown
from host_tools.ops.membership import quorum
from host_tools.raftlib import node_parameters, reading_keys, setting_form, setting_rules
from host_tools.toolchain.analysis.description import COMPUTED, Description

SHOWN_BYTES = 40  # of a value


def errors(client: Client, apps: Iterable[Description]) -> Iterator[str]:
    """One for each stored value that the new apps won't be able to read. Raises ClusterError."""
    declared = {repr(row): settings.Declaration(row, ()) for app in apps for row in _rows(app)}
    for one in declared.values():
        stored = client.get(one.key)
        if stored is not None and one.value_of(stored) is None:
            key = one.key.decode()
            yield (
                f"{key} is {shown(stored[:SHOWN_BYTES])}, but the new app needs {one.allowed}, "
                f"and would fail: first run `raftctl put {key} VALUE`, or `raftctl delete "
                f"{key}` for the default"
            )


def _rows(app: Description) -> Iterator[tuple[object, ...]]:
    """The declarations of its settings that are valid, and whose arguments are known."""
    for call in app.node_calls("setting"):
        arguments = [*map(call.get, node_parameters("setting"))]
        if COMPUTED not in arguments:
            with suppress(ValueError):
                yield setting_form.row_of(*arguments)


def tidy(described: Cluster, deployed: Mapping[int, Description | None]) -> None:
    """Delete the declarations of those boards that now have an app without any, or no app."""
    types = (
        ("setting", setting_rules.PAGES, settings.is_record),
        ("reading", reading_keys.PAGES, readings.is_record),
    )
    if not deployed:
        return
    with suppress(ClusterError, FileError, OSError), Client(described.path, quorum.ASK_S) as client:
        for method, prefix, is_record in types:
            boards = {board for board, app in deployed.items() if not (app and app.names(method))}
            for key in client.keys(prefix) if boards else ():
                match = re.fullmatch(prefix + settings.PAGE_NUMBERS, key)
                if match and int(match[1]) in boards and is_record(key, client.get(key) or b""):
                    client.delete(key)
        if not client.keys(reading_keys.PAGES):
            for key in client.keys(reading_keys.SENSORS) + client.keys(reading_keys.PREFIX):
                if readings.is_record(key, client.get(key) or b""):
                    client.delete(key)
