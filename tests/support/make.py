"""The project's Makefile, run in a user's folder."""

import sys

from host_tools.local.supervisor import PROJECT

# What a `make` that has started these tests hands on, and names that mean something to ours
KEPT_OUT = ("MAKEFLAGS", "MAKELEVEL", "MFLAGS", "PORT", "NODE", "BOARD", "FIRMWARE", "ARGS")
INSTALLED = "bin/python", "runtime", "quick", "dev", "proof", "firmware"


def make_in(folder):
    """The command for that folder. It uses the environment of these tests, and installs nothing.

    The folder gets a link to that environment, because make can't take a path with spaces.
    """
    (folder / ".venv").symlink_to(sys.prefix)
    old_files = [f"--old-file=.venv/{name}" for name in INSTALLED]
    return ["make", f"--file={PROJECT / 'Makefile'}", *old_files]
