"""How long import and export take with three local nodes, and whether they cause elections.

python -m tests.benchmarks.backup
"""

import json
import tempfile
import time
from pathlib import Path

from host_tools.client import Client
from host_tools.local.launcher import CPYTHON, MICROPYTHON
from host_tools.local.supervisor import Processes
from tests.support.backups import raftctl
from tests.support.clusters import free_cluster
from tests.support.waiting import until

SIZES = (400, 8), (4000, 8), (2000, 64)  # keys, and the bytes of each
ROW = "{:>12} {:>6} {:>6} {:>9} {:>9} {:>10}"


def measure(folder, interpreter, count, width):
    """Seconds for the import and for the export, and elections meanwhile."""
    cluster, file = free_cluster(folder / "cluster.toml", 3), folder / "keys.json"
    file.write_text(json.dumps({str(number).rjust(width, "k"): "v" for number in range(count)}))
    nodes = Processes(cluster, interpreter, lambda node, line: None)
    with nodes, Client(cluster.path, 30) as client:
        for node in cluster.nodes:
            nodes.start(node)
        until(lambda: all(status["leader"] for status in client.statuses().values()))
        term, times = client.statuses()[1]["term"], []
        for words in ("import", file), ("export",):
            began = time.monotonic()
            raftctl(cluster.path, *words)
            times.append(f"{time.monotonic() - began:.2f}")
        return *times, client.statuses()[1]["term"] - term


def main():
    print(ROW.format("interpreter", "keys", "bytes", "import s", "export s", "elections"))
    for interpreter in CPYTHON, MICROPYTHON:
        for size in SIZES:
            with tempfile.TemporaryDirectory(prefix="raft-backup-") as folder:
                print(ROW.format(interpreter, *size, *measure(Path(folder), interpreter, *size)))


if __name__ == "__main__":
    main()
