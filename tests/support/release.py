"""The source of a released version, from this checkout's history."""

import subprocess

import pytest

from host_tools.local.supervisor import PROJECT

RELEASE = "9130dab"


def checked_out(folder, commit=RELEASE):
    """Fill `folder` with that commit, or skip the test. Returns the folder."""
    archive = subprocess.run(["git", "archive", commit], cwd=PROJECT, capture_output=True)
    if archive.returncode:
        pytest.skip(f"this checkout has no commit {commit}")
    folder.mkdir(exist_ok=True)
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)
    return folder
