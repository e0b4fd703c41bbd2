"""The table `[app]` of cluster.toml, as a node's configuration in JSON carries it."""

import math
from collections.abc import Mapping
from datetime import date, time
from pathlib import Path
from typing import Any

from host_tools.config.secrets_file import Secrets

LOGIN = "_mqtt_login"  # as in firmware/apps/mqtt_gateway.py


def login(main: Path, secrets: Secrets) -> dict[str, list[str]]:
    """The setting with the broker's login, for an app whose main file names that setting."""
    if secrets.gateway and LOGIN.encode() in main.read_bytes():
        return {LOGIN: [secrets.gateway.username, secrets.gateway.password]}
    return {}


def config(app: Mapping[str, Any]) -> dict[str, Any]:
    """The keys `app` and, if it is needed, `floats` (firmware/board/app/launch.py).

    Dates and times become ISO 8601 texts, since a board has no `datetime`.
    """
    floats: list[tuple[list[str | int], str]] = []

    def plain(value: Any, path: list[str | int]) -> Any:
        if isinstance(value, Mapping):
            return {key: plain(inner, [*path, key]) for key, inner in value.items()}
        if isinstance(value, list):
            return [plain(inner, [*path, i]) for i, inner in enumerate(value)]
        if isinstance(value, float) and not math.isfinite(value):
            floats.append((path, str(value)))
            return None
        return value.isoformat() if isinstance(value, date | time) else value

    return {"app": plain(app, [])} | ({"floats": floats} if floats else {})
