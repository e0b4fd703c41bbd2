"""Three nodes on this machine with all habits of boards: a write and a read, beside the release.

The release is taken from this repository's history. Run as a script, this file measures the tree
that is its working directory, and so uses only what both have, and nothing of `tests`.
"""

import json
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from host_tools.client import Client
from host_tools.config import secrets_file
from host_tools.config.cluster import LOOPBACK, on_free_ports
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import PROJECT, Processes

NODES = 3
WARM_UP, CALLS = 20, 200
TIMEOUT_S = 20.0
PAUSE_S = 0.05, 0.1  # before a call that finds the nodes asleep, at any moment of their tick


def measure() -> dict[str, float]:
    from tests.support.release import RELEASE_COMMIT  # The release's own tree may lack it.

    now = measured(PROJECT)
    figures = {f"habits.{name}_ms": ms for name, ms in now.items()}
    archive = subprocess.run(["git", "archive", RELEASE_COMMIT], cwd=PROJECT, capture_output=True)
    if archive.returncode:
        print(f"habits: no commit {RELEASE_COMMIT} here to compare with", file=sys.stderr)
        return figures
    with tempfile.TemporaryDirectory(prefix="raft-release-") as folder:
        subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)
        for name, ms in measured(Path(folder)).items():
            figures[f"habits.{name}_ms.release"] = ms
            figures[f"habits.{name}_ratio"] = now[name] / ms
    return figures


def measured(tree: Path) -> dict[str, float]:
    own = os.environ | {"PYTHONPATH": str(tree)}
    told = subprocess.check_output([sys.executable, "-P", __file__], cwd=tree, env=own)
    figures: dict[str, float] = json.loads(told)
    return figures


def median_ms(call: Callable[[], object], pause_s: tuple[float, float]) -> float:
    dice, times = random.Random(1), []
    for _ in range(WARM_UP + CALLS):
        time.sleep(dice.uniform(*pause_s))
        start = time.perf_counter()
        call()
        times.append(time.perf_counter() - start)
    return 1000 * statistics.median(times[WARM_UP:])


def main() -> None:
    figures = {}
    with tempfile.TemporaryDirectory(prefix="raft-bench-") as folder:
        cluster = on_free_ports(Path(folder) / "cluster.toml", NODES)
        cluster = replace(cluster, habits=("all",), broadcast=(LOOPBACK,))
        cluster.path.write_text(cluster.to_toml(), encoding="utf-8")
        secrets_file.save(
            Path(folder) / secrets_file.FILE, secrets_file.Secrets(("ab" * 32,), None)
        )
        with Processes(cluster, CPYTHON, lambda node, line: None) as processes:
            for node in cluster.nodes:
                processes.start(node)
            with Client(cluster.path, TIMEOUT_S) as client:
                for how, pause_s in (("", (0.0, 0.0)), ("lone_", PAUSE_S)):
                    figures[how + "write"] = median_ms(lambda: client.put("k", bytes(63)), pause_s)
                    figures[how + "read"] = median_ms(lambda: client.get("k"), pause_s)
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
