"""Links the firmware in the background, so that a project's first deployment finds it cached.

A command that needs the link sooner waits for it (toolchain/firmware/cache.py). If the process
fails, that command links for itself and reports the error. The process runs none of the app's code.
"""

import os
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

WORKER = """\
import pathlib, sys
from host_tools.config import cluster
from host_tools.ops.deploy.checks import apps
apps.builds(cluster.load(pathlib.Path(sys.argv[1])), is_flashing=True)
"""


def start(cluster_file: Path) -> "subprocess.Popen[bytes] | None":
    """Start a process that outlives this one, and ends by itself. None if that isn't possible."""
    path, nowhere = os.pathsep.join(map(os.path.abspath, sys.path)), subprocess.DEVNULL
    with suppress(OSError):
        return subprocess.Popen(
            [sys.executable, "-P", "-c", WORKER, cluster_file.absolute()],
            cwd=tempfile.gettempdir(),  # Windows can't rename a process's working directory.
            env=os.environ | {"PYTHONPATH": path},
            stdin=nowhere, stdout=nowhere, stderr=nowhere, start_new_session=True,
        )  # fmt: skip
    return None
