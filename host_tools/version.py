"""The version, which all parts of the project share."""

import runpy

from host_tools.folders import FIRMWARE

NAME = "raft-esp32"


def version() -> str:
    """From its source: pip only knows what a checkout had at its last install."""
    return str(runpy.run_path(str(FIRMWARE / "raft" / "version.py"))["VERSION"])
