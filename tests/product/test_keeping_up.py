"""Boards under steady writes: laggards catch up, and snapshots keep pace in the smallest ring."""

import asyncio
from contextlib import contextmanager
from dataclasses import replace

import pytest

from host_tools.config.cluster import flash_kb_needed
from host_tools.folders import FIRMWARE
from host_tools.simulation import Simulation
from raft.wire.messages import MAX_DATA
from tests.product.harness.pump import cluster

pytestmark = pytest.mark.slow

VOTERS = 3
STATE_KB, KEYS, VALUE_BYTES = 24, 24, 900  # The values nearly fill the store.
HEAPS = pytest.mark.parametrize("has_small_heap", [False, True], ids=["psram", "small"])
SEEDS = pytest.mark.parametrize("seed", [1, 2])


class Scene:
    """Boards without an app, and a computer that writes. took_ms: of each write so far."""

    def __init__(self, simulation: Simulation) -> None:
        self.simulation = simulation
        self.boards = list(simulation.boards.values())
        self.computer = simulation.computer()
        self.took_ms: list[int] = []
        self._count = 0

    def leader(self):
        return next((b.node for b in self.boards if b.node and b.node.core.leading), None)

    def write(self, writers: int, pause_s: float) -> None:
        async def keep_writing() -> None:
            async with self.computer.async_client(timeout=30) as client:
                while True:
                    self._count += 1
                    began = self.simulation.now
                    await client.put(b"%d" % (self._count % KEYS), bytes(VALUE_BYTES))
                    self.took_ms.append(self.simulation.now - began)
                    await asyncio.sleep(pause_s)

        for _ in range(writers):
            self.computer.start(keep_writing())

    def are_level(self, boards) -> bool:
        nodes, commit = [board.node for board in boards], self.leader().core.commit
        return all(node and not node.core.doubt and node.applied >= commit - 5 for node in nodes)


@contextmanager
def running(seed: int, has_small_heap: bool, learners: int, flash_kb: int):
    described = cluster(VOTERS + learners)
    nodes = {id: replace(node, voter=id <= VOTERS) for id, node in described.nodes.items()}
    with Simulation(replace(described, nodes=nodes), seed, flash_kb) as simulation:
        for board in simulation.boards.values():
            config = simulation.config(board.id) | {"state_kb": STATE_KB, "flash_kb": 0}
            config["room_kb"] = STATE_KB
            del config["app"]
            board.has_small_heap, board.habits = has_small_heap, {"flash", "mailbox", "wakeups"}
            board.deploy(config, None, FIRMWARE)
            board.restore_power()
        scene = Scene(simulation)
        assert simulation.run(30, lambda: scene.leader() and scene.are_level(scene.boards))
        yield scene
        assert not scene.computer.errors


@SEEDS
@HEAPS
@pytest.mark.parametrize("learners", [1, 3])
def test_learners_that_need_a_snapshot_catch_up(seed, has_small_heap, learners):
    with running(seed, has_small_heap, learners, 512) as scene:
        late, leader = scene.boards[VOTERS:], scene.leader()
        for board in late:
            board.cut_power()
        scene.write(1, 0.04)
        assert scene.simulation.run(120, lambda: leader.store.oldest > 2)

        for board in late:
            board.restore_power()

        assert scene.simulation.run(45, lambda: scene.are_level(late))
        assert scene.leader() is leader


@SEEDS
@HEAPS
def test_busy_writers_fill_no_log(seed, has_small_heap):
    with running(seed, has_small_heap, 0, flash_kb_needed(STATE_KB)) as scene:
        nodes, leader = [board.node for board in scene.boards], scene.leader()
        term = leader.core.term
        scene.write(8, 0)

        def has_ended() -> bool:
            assert all(node.store.has_room(MAX_DATA) for node in nodes)
            return len(scene.took_ms) >= 400

        assert scene.simulation.run(120, has_ended)
        assert leader.core.leading and leader.core.term == term
