"""Real processes under `kill -9`: what was acknowledged stays, and nothing is done twice."""

import random
from pathlib import Path
from typing import Any

import pytest

from host_tools.client import Client
from host_tools.local.launcher import CPYTHON, FLASH_FILE, state_folder
from host_tools.local.replay import replay
from host_tools.local.supervisor import Processes
from tests.support.processes.clusters import free_cluster
from tests.support.processes.killing import (
    SETTLE_S,
    Writer,
    kill_at_random,
    lacks_or_repeats,
    settled_commit,
    writing,
)
from tests.support.runner.needs import need_micropython

pytestmark = pytest.mark.slow

NODES = 5
WRITERS = 3
LIFE_S = 0.6  # between two kills, at most
SLOW_LIFE_S = 1.5  # the same where flash is slow, and with it all that a node does
SMALL_FLASH = {"flash_kb": 88, "state_kb": 3}
SMALL_FLASH_WRITES = 180  # more than it has room for: some were erased


@pytest.mark.parametrize(
    ("interpreter", "kills", "desk"),
    [
        (CPYTHON, 50, {}),
        (CPYTHON, 20, {**SMALL_FLASH, "habits": ("flash",)}),
        ("micropython", 15, SMALL_FLASH),
    ],
    ids=["cpython", "cpython-compacts-slow-flash", "micropython-compacts"],
)
def test_no_acknowledged_write_is_lost_or_applied_twice(
    interpreter: str, kills: int, desk: dict[str, Any], tmp_path: Path
) -> None:
    if interpreter != CPYTHON:
        need_micropython()
    cluster = free_cluster(tmp_path / "cluster.toml", NODES, **desk)
    life_s = SLOW_LIFE_S if cluster.habits else LIFE_S
    enough = SMALL_FLASH_WRITES if "flash_kb" in desk else kills * WRITERS
    lines: list[str] = []
    writers = [Writer(cluster, number) for number in range(WRITERS)]

    def note(node, line):
        print(line)  # pytest shows it if a node doesn't come back
        lines.append(line)

    with Processes(cluster, interpreter, note) as processes:
        for node in cluster.nodes:
            processes.start(node)
        settled_commit(cluster)  # A founder that is late has no vote until it has caught up.

        with writing(writers):
            kill_at_random(processes, kills, life_s, writers, enough, random.Random(kills))

        commit = settled_commit(cluster)
        with Client(cluster.path, SETTLE_S) as client:
            assert [client.get(writer.key) for writer in writers] == [w.value for w in writers]
        assert set(processes.stop().values()) == {0}

    for node in cluster.nodes:
        replayed = replay(state_folder(cluster, node) / FLASH_FILE, node, commit)
        assert [lacks_or_repeats(replayed, writer) for writer in writers] == [[]] * WRITERS
        assert replayed.after == {writer.key.encode(): writer.value for writer in writers}
        # the comparison covers every command, or as many as a small flash still has
        assert (replayed.base > 0) == ("flash_kb" in desk)
    words = ("alarm", "damage", "wiped", "swapped", "learner", "crash", "flash_fault")
    words += "foreign", "old_copy"
    assert not [line for line in lines if any(f" {word} " in line for word in words)]
