"""Rounds an app's features up, so that similar apps, and most edits of one, share a link.

The result depends only on the app. So every computer builds the same files, whatever it has cached.
"""

from dataclasses import fields, replace
from functools import cache
from typing import Any

from host_tools.raftlib import node_parameters
from host_tools.toolchain.apps.usage import Usage
from host_tools.toolchain.firmware import features, page_server
from host_tools.toolchain.firmware.features import PARTS, Features
from host_tools.toolchain.linker.passes import mangle

# These members of the node and of its parts are common in apps, and need little or no more code.
SMALL_OF_NODE = "applied events from_config id run settings task timeout_ms"
SMALL_OF_PARTS = {
    "dict": "local",
    "lock": "number",
    "output": "off on value",
    "schedule": "done_s number skip sleep",
    "setting": "value",
    "reading": "value report",
}
ERRORS = {
    "raft.lock": {"GiveWay", "LockLost"},
    "raft.requests": {"ClusterError", "Gone", "NotCommitted", "Unknown"},
}


def with_small_members(used: Features) -> Features:
    """The features for a board without PSRAM that has heap to spare."""
    of_node = SMALL_OF_NODE.split()
    of_parts = [name for part in used.parts for name in SMALL_OF_PARTS.get(part, "").split()]
    keywords = [name for method in of_node for name in node_parameters(method)]
    return _union(used, Features(attributes=(*of_node, *of_parts), keywords=tuple(keywords)))


def with_whole_api(used: Features) -> Features:
    """The features for a board with PSRAM."""
    return _union(used, _whole_api())


@cache
def _whole_api() -> Features:
    names = features.public_attributes()
    usage = Usage(
        read=names | page_server.ATTRIBUTES | page_server.OF_READINGS,
        awaited=names,
        texts={keyword for name in names for keyword in node_parameters(name)},
        passed={("schedule", keyword) for keyword in features.TIMING},
    )
    whole = features.of(usage, page_server.IMPORTS | ERRORS, everything=True)
    keywords = {*whole.keywords, *features.arguments(dict(whole.imports), is_derived=False)}
    return replace(whole, keywords=tuple(keywords), reserved=tuple(mangle.BUILTINS))


def _union(used: Features, added: Features) -> Features:
    both: dict[str, Any] = {}
    for field in fields(Features):
        own, more = getattr(used, field.name), getattr(added, field.name)
        both[field.name] = (own or more) if isinstance(own, bool) else tuple(sorted({*own, *more}))
    imports: dict[str, tuple[str, ...]] = {}
    for module, names in both["imports"]:
        imports[module] = tuple(sorted({*imports.get(module, ()), *names}))
    both["imports"] = tuple(imports.items())
    both["parts"] = tuple(part for part in PARTS if part in both["parts"])
    both["reserved"] = tuple(filter(mangle.may_name_attribute, both["reserved"]))
    return Features(**both)
