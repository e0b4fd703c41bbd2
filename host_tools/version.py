"""The version, which all parts of the project share."""

from host_tools import raftlib

NAME = "raft-esp32"


def version() -> str:
    """From its source: pip only knows what a checkout had at its last install."""
    return raftlib.version.VERSION
