"""The project's Makefile, run in a user's folder."""

import sys

from host_tools.local.supervisor import PROJECT

# What a `make` that has started these tests hands on, and names that mean something to ours
KEPT_OUT = ("MAKEFLAGS", "MAKELEVEL", "MFLAGS", "PORT", "NODE", "BOARD", "FIRMWARE", "ARGS")
STAMPS = "runtime", "quick", "dev", "proof", "firmware"  # of what it has installed
# It uses the environment of these tests, and installs nothing into it.
MAKE = [
    "make",
    f"--file={PROJECT / 'Makefile'}",
    f"VENV={sys.prefix}",
    *(f"--old-file={sys.prefix}/{name}" for name in STAMPS),
]
