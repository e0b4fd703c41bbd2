"""Finds the dicts and counters that the app of a client board may open after its start."""

import ast
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from host_tools.toolchain.analysis import conflicts, estimate

ENDINGS = {"dict": "/", "counter": ""}  # by method: what follows the name in a prefix
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda


def followed(config: Mapping[str, Any], main: Path) -> dict[str, list[str]]:
    """What to add to a board's configuration, so that it has those keys before its app starts.

    A client board caches only what its app has opened, and a local read can't wait for the copy.
    A call outside any function comes in time by itself, and may be meant for other boards only.
    main: the file of its app. Nothing is added for a node, or for a client that sleeps.
    """
    if config.get("sleeps", True):
        return {}
    trees = {path: conflicts.parsed(file) for path, file in conflicts.sources_beside(main).items()}
    calls = estimate.calls_in(trees, {"settings": config.get("app", {}), "id": config["id"]})
    functions = [
        one for tree in trees.values() for one in ast.walk(tree) if isinstance(one, FUNCTIONS)
    ]
    later = {inner for function in functions for inner in ast.walk(function)}
    prefixes = {
        one.name + ENDINGS[one.method]
        for one in calls
        if one.method in ENDINGS and one.name and one.tree in later
    }
    return {"follows": sorted(prefixes)} if prefixes else {}
