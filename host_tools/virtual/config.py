"""The folder of a desk node, and its configuration there."""

import json

FILE = "raft-node.json"  # as in firmware/raft/config.py

home = ""  # with a slash behind it; by default the working directory, which an app may change
umask = 0o22  # that the process has started with, and that its app gets


def path(name):
    """That of a file in the node's folder."""
    return home + name


def read():
    """Empty if there is none that can be read: firmware/main.py says what is wrong."""
    try:
        with open(path(FILE), "rb") as f:
            return json.loads(f.read())
    except (OSError, ValueError):
        return {}
