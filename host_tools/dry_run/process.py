"""Runs the dry runs in a process of their own, which can be confined and ended."""

import os
import pickle
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from io import BytesIO

from host_tools.config.model import Cluster, Member
from host_tools.toolchain import building
from host_tools.toolchain.analysis.description import Recording
from host_tools.toolchain.errors import BuildError

IDENTIFYING = (
    "id",
    "config",
    "unique_id",
)  # With these attributes, an app can tell its boards apart.
UNCHECKED = "so only its sources were checked"
UNLESS = "; if that does no harm, end this line with `# takeover: harmless`"
WORKER = """\
from host_tools import garbage
with garbage.collected_seldom():
    from host_tools.dry_run import worker
    worker.main()
"""


@dataclass(frozen=True)
class Outcome:
    """Each mistake and each warning is one line, which starts with the app's file."""

    recording: Recording = field(default_factory=Recording)
    mistakes: tuple[str, ...] = ()  # These would certainly show on a board.
    warnings: tuple[str, ...] = ()
    failure: str = ""  # why the run has no result at all

    @property
    def harms(self) -> list[str]:
        """Those of the mistakes that only a takeover shows."""
        return [line for line in self.mistakes if line.endswith(UNLESS)]


def run(cluster: Cluster, members: Iterable[Member]) -> dict[Member, Outcome]:
    """Try the app of each of these boards. Boards that it can't tell apart share one run."""
    groups: dict[str, list[Member]] = {}
    for member in members:
        with suppress(BuildError):  # The build reports a missing app.
            if app := cluster.app_of(member):
                description = building.declared(app, member.id, cluster.folder)
                id = member.id if any(map(description.names, IDENTIFYING)) else 0
                key = app, id, member.board, member.role, member.sleeps, member.settings
                groups.setdefault(repr(key), []).append(member)
    if not groups:
        return {}
    request = replace(cluster, path=cluster.path.absolute()), [one[0] for one in groups.values()]
    (replies, problem), outcomes = _call_worker(request), dict[Member, Outcome]()
    for group in groups.values():
        try:
            outcome = pickle.load(replies)
        except (EOFError, pickle.UnpicklingError):
            name = cluster.app_of(group[0])["name"]
            outcome = Outcome(failure=f"apps/{name}.py: its dry run {problem}, {UNCHECKED}")
        outcomes |= dict.fromkeys(group, outcome)
    return outcomes


def without_paths(text: str, folder: str) -> str:
    """Shorten the paths in the worker's folder to those on the board, or in the project."""
    slash = r"[\\/]+"  # A `repr` doubles those of Windows.
    start = slash.join(map(re.escape, re.split(slash, folder)))
    return re.sub(rf"{start}{slash}(raft-simulation-\w+{slash}\d+{slash})?", "", text)


def _call_worker(request: object) -> tuple[BytesIO, str]:
    """Return its output, and why that may be incomplete."""
    command = [sys.executable, "-P", "-c", WORKER]
    # Without links, since the worker tells its own frames by their real paths
    path = os.pathsep.join(map(os.path.realpath, sys.path))
    with tempfile.TemporaryDirectory(prefix="raft-dry-run-", ignore_cleanup_errors=True) as folder:
        folder = os.path.realpath(folder)  # as the worker's `getcwd` gives it
        # A fixed seed gives sets the same order in every run.
        own = {"PYTHONHASHSEED": "0", "PYTHONPATH": path, "TMPDIR": folder}
        done = subprocess.run(  # The worker limits its own time (confinement.py).
            command, input=pickle.dumps(request), capture_output=True, cwd=folder,
            env=os.environ | own,
        )  # fmt: skip
    error = without_paths(done.stderr.decode(errors="replace"), folder).strip().rpartition("\n")[2]
    has_raised = done.returncode == 1 and error
    problem = f"failed ({error[:200]!r})" if has_raised else "took too much time or memory"
    return BytesIO(done.stdout), problem
