"""The source of a released version, from this checkout's history."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from host_tools.local.supervisor import PROJECT
from tests.support.needs import lacking

RELEASE = "9130dab"
BUILD = """
import json
from host_tools import boards, building
built = building.build("shared_settings", frozenset(boards.load("esp32_generic").config()))
print(json.dumps({path: data.hex() for path, data in built.files.items()}))
"""


def checked_out(folder, commit=RELEASE):
    """Fill `folder` with that commit, and return it. Without the commit, only CI fails."""
    if not shutil.which("git"):
        lacking("git", "install it")
    archive = subprocess.run(["git", "archive", commit], cwd=PROJECT, capture_output=True)
    if archive.returncode:
        lacking("the history of releases", "use a git clone, or run `git fetch --unshallow`")
    folder.mkdir(exist_ok=True)
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)
    return folder


def release_command(release):
    """The command of that checkout's raftctl. Its nodes must not find this version first."""
    start = (
        f"import os; os.chdir({str(release)!r}); os.environ['PYTHONPATH'] = os.getcwd(); "
        "import host_tools.cli as c; c.main()"
    )
    return [sys.executable, "-c", start]


def released_files():
    """The files that the release deploys. They never change, so they are built once and cached."""
    cached = PROJECT / ".tools" / "cache" / f"release-{RELEASE}.json"
    if not cached.exists():
        cached.parent.mkdir(parents=True, exist_ok=True)
        with TemporaryDirectory(dir=cached.parent) as folder:
            source = checked_out(Path(folder))
            environment = os.environ | {"PYTHONPATH": folder}
            command, new = [sys.executable, "-c", BUILD], source / cached.name
            new.write_bytes(subprocess.check_output(command, cwd=source, env=environment))
            new.replace(cached)
    files = json.loads(cached.read_bytes())
    return {path: bytes.fromhex(text) for path, text in files.items()}
