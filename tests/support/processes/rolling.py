"""Restarts of all nodes in turn, while clients write: what that costs these."""

import time
from collections.abc import Callable, Iterator
from pathlib import Path

from host_tools.client import Client
from host_tools.client.reports.overview import all_trusted
from host_tools.config.cluster import Cluster
from host_tools.local.load import Load
from host_tools.local.supervisor import Processes

WRITERS = 4
PAUSE_S = 0.005  # between two writes of one client
TIMEOUT_S = 20.0
SETTLE_S = 60.0
LOOK_S = 0.02


class Writer(Load):
    """Overwrites its own key. last: the latest value that was acknowledged."""

    def __init__(self, cluster_file: Path, number: int = 0, timeout_s: float = TIMEOUT_S) -> None:
        super().__init__(cluster_file, PAUSE_S, timeout_s)
        self.key = f"writer-{number}"
        self.last = b""

    def step(self, client: Client) -> None:
        value = b"%d" % time.monotonic_ns()
        client.put(self.key, value)
        self.last = value


class Writers:
    """Some of them; a context manager. Whoever enters has seen each write once."""

    def __init__(self, cluster: Cluster) -> None:
        self._all = [Writer(cluster.path, number) for number in range(WRITERS)]

    def __enter__(self) -> "Writers":
        for writer in self._all:
            writer.start()
        end = time.monotonic() + SETTLE_S
        while not all(writer.took_s for writer in self._all):
            assert time.monotonic() < end, self.failures or "nothing can be written"
            time.sleep(LOOK_S)
        for writer in self._all:
            writer.took_s.clear()  # until there was a leader
        return self

    def __exit__(self, *exc_info: object) -> None:
        for writer in self._all:
            writer.stop()

    def __iter__(self) -> Iterator[Writer]:
        return iter(self._all)

    @property
    def failures(self) -> list[Exception]:
        return [error for writer in self._all for error in writer.errors]

    @property
    def count(self) -> int:
        return sum(len(writer.took_s) for writer in self._all)

    def pause_ms(self) -> float:
        """The longest that any write has taken."""
        return 1000 * max(max(writer.took_s) for writer in self._all)


def restart_in_turn(
    processes: Processes, client: Client, nodes: list[int], end: Callable[[int], object]
) -> int:
    """Each of them, ended so, and started again once all others have what it may have had.

    Gives how often the leader was the one.
    """
    led = 0
    for node in nodes:
        leader = wait_until_level(client, nodes)
        led += leader == node
        end(node)
        processes.start(node)
    wait_until_level(client, nodes)
    return led


def wait_until_level(client: Client, nodes: list[int]) -> int:
    """Until all nodes run, and have applied what was committed; the leader."""
    end = time.monotonic() + SETTLE_S
    goal = None
    while time.monotonic() < end:
        statuses = client.statuses(nodes)
        leaders = {status["leader"] for status in statuses.values()}
        if len(statuses) == len(nodes) and len(leaders) == 1 and leaders != {0}:
            if goal is None:
                goal = max(status["commit"] for status in statuses.values())
            if min(status["applied"] for status in statuses.values()) >= goal and all_trusted(
                statuses
            ):
                return int(leaders.pop())
        time.sleep(LOOK_S)
    reached = {i: (status["leader"], status["applied"]) for i, status in statuses.items()}
    raise AssertionError(f"not all of {nodes} have reached {goal} in {SETTLE_S} s: {reached}")
