"""Install the project in each way that there is, and try it.

    python -m tests.host_tools.installation

Unlike the test it gets all other packages anew, from the package index.
"""

import sys
import tempfile
from pathlib import Path

from tests.host_tools.installation import trial, ways


def main() -> int:
    for way in sys.argv[1:] or ways.WAYS:
        with tempfile.TemporaryDirectory(prefix="raft-installed-") as name:
            raftctl = ways.install(way, Path(name))
            desk = Path(name, "desk")
            desk.mkdir()
            trial.try_demo(raftctl, desk)
            trial.try_manual(raftctl, desk)
            trial.try_library(raftctl, desk)
            trial.try_cluster(raftctl, desk)
            trial.try_boards(raftctl, desk)
            print(f"{way}: installed, and it works", flush=True)
    return 0


sys.exit(main())
