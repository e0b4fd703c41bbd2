"""Hides the node's configuration, with its keys, from an app that lists or serves files.

This guards against an accident, such as a web server that hands out whatever it is asked for. An
app that wants the keys can still get them.

Deployed as it is written, and only with such an app (host_tools/toolchain/apps/sharing.py).
"""

import builtins
import os as _os
import sys

_SECRET = "raft-node.json"
_ENOENT = 2
_open = open


def install() -> None:
    builtins.open = _guarded_open  # type: ignore[assignment, unused-ignore]
    this = sys.modules[__name__]
    for name in dir(_os):
        if name[0] != "_" and not name.endswith("listdir"):
            setattr(this, name, getattr(_os, name))
    sys.modules["os"] = this


def __getattr__(name: str):
    return getattr(_os, name)


def listdir(*folder) -> list:
    return [name for name in _os.listdir(*folder) if _SECRET not in str(name)]


def ilistdir(*folder):
    return (entry for entry in _os.ilistdir(*folder) if _SECRET not in str(entry[0]))  # type: ignore[attr-defined, unused-ignore]


def _guarded_open(path, *args, **named):
    if _SECRET in str(path).lower():
        raise OSError(_ENOENT)
    return _open(path, *args, **named)
