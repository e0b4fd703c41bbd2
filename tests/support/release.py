"""The last release, which is the only version that the tests run beside this checkout."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.runner.needs import lacking

RELEASE_COMMIT = "a888a82f"
RELEASE_VERSION = "0.9.0"


def checked_out(folder: Path) -> Path:
    """Fill `folder` with the release, and return it. Without its commit, only CI fails."""
    if not shutil.which("git"):
        lacking("git", "install it")
    command = ["git", "archive", RELEASE_COMMIT]
    archive = subprocess.run(command, cwd=Path(__file__).parents[2], capture_output=True)
    if archive.returncode:
        lacking("the history of releases", "use a git clone, or run `git fetch --unshallow`")
    folder.mkdir(exist_ok=True)
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)
    return folder


@pytest.fixture(params=[RELEASE_COMMIT])
def release(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The release's source, which tests share. The commit in their IDs puts them in CI's sample."""
    folder = tmp_path_factory.getbasetemp() / f"release-{RELEASE_COMMIT}"
    return folder if folder.exists() else checked_out(folder)


@pytest.fixture
def released(release: Path) -> Path:
    """The release's firmware, for simulated boards."""
    return release / "firmware"
