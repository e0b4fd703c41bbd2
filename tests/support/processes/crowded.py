"""A cluster of processes for many clients."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from host_tools.config.cluster import Cluster
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.support.processes.clusters import free_cluster, write

PATIENCE_S = 60.0


@contextmanager
def running(file: Path, **settings: int) -> Iterator[Cluster]:
    cluster = replace(free_cluster(file, 3), **settings)  # type: ignore[arg-type]
    write(cluster)
    with Processes(cluster, CPYTHON, lambda node, line: None) as processes:
        for node in cluster.nodes:
            processes.start(node)
        yield cluster
