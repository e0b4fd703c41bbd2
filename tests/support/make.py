"""The project's Makefile, run in a user's folder."""

import sys

from host_tools.local.supervisor import PROJECT

# What a `make` that has started these tests hands on, and names that mean something to ours
KEPT_OUT = ("MAKEFLAGS", "MAKELEVEL", "MFLAGS", "PORT", "NODE", "BOARD", "FIRMWARE", "ARGS")
INSTALLED = "bin/python", "runtime", "quick", "dev", "proof", "firmware"


def _command(venv):
    """It uses that environment, and installs nothing into it."""
    old_files = [f"--old-file={venv}/{name}" for name in INSTALLED]
    return ["make", f"--file={PROJECT / 'Makefile'}", f"VENV={venv}", *old_files]


MAKE = _command(sys.prefix)  # for scripts, in a checkout whose path has no spaces


def make_in(folder):
    """The command for that folder. make can't take a path with spaces, so that gets a link."""
    (folder / ".venv").symlink_to(sys.prefix)
    return _command(".venv")
