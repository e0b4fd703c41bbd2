"""A deployed node, and programs, in the heap of a board without PSRAM."""

from dataclasses import replace

import pytest

from host_tools.config import cluster
from host_tools.config.model import BOTH
from host_tools.ops.deploy import plan
from host_tools.toolchain.memory import plan as memory
from tests.benchmarks import heap
from tests.boards import deployed
from tests.boards.board import RELEASED_HEAP
from tests.boards.fill import NODES, OWN, filled

pytestmark = pytest.mark.slow


def test_a_node_leaves_room_in_the_heap_of_a_board() -> None:
    found = filled(heap.APP)

    assert found.idle - OWN <= heap.LEADER_BYTES
    assert 0 <= found.all - memory.HEAP <= memory.BLOCK_STEP, "it borrows the least that it can"
    assert heap.names(heap.APP) <= heap.NAMES


@pytest.mark.parametrize("app", ["traffic_light", "everything"])
def test_programs_live_in_it_with_all_that_they_are_given(app: str) -> None:
    found = filled(app)  # fails if a board has no memory left, or its heap grows a second time

    assert found.idle < found.full <= found.most
    assert memory.HEAP + 6000 < found.all <= memory.HEAP + 100 + 13_312, "it borrows from its radio"


def test_they_also_do_on_boards_as_up_installs_them() -> None:
    found = filled("everything", RELEASED_HEAP)

    assert found.idle < found.full <= found.most < memory.HEAP + memory.GAIN


@pytest.mark.parametrize("app, room_kb", [("lock", 4), ("everything", 6)])
def test_new_boards_keep_their_capacity(app, room_kb, tmp_path):
    deployed.link_programs(tmp_path)
    described = deployed.cluster(tmp_path, NODES, deployed.settings_of(app))

    assert deployed.config(described, 1)["room_kb"] >= room_kb


def test_cluster_toml_can_trade_the_reserve_for_keys(tmp_path):
    described = deployed.cluster(tmp_path, NODES, deployed.settings_of("shared_settings"), BOTH)
    text = described.path.read_text("utf-8")

    def config(line):
        chosen = cluster.parse(described.path, text.replace("[cluster]\n", f"[cluster]\n{line}\n"))
        return deployed.config(replace(chosen, app=described.app), 1)

    more = config("")["room_kb"] + 1
    assert config(f"room_kb = {more}")["room_kb"] == more
    assert not plan.too_large(config(f"room_kb = {more}"), described)
    assert "lower `room_kb`" in plan.too_large(config("room_kb = 24"), described)


def test_a_capacity_that_the_heap_has_no_room_for_is_refused(tmp_path):
    described = deployed.cluster(tmp_path, NODES, deployed.settings_of("lock"))
    text = described.path.read_text("utf-8").replace("[cluster]\n", "[cluster]\nroom_kb = 24\n")
    chosen = replace(cluster.parse(described.path, text), app=described.app)

    assert "lower `room_kb`" in plan.too_large(deployed.config(chosen, 1), chosen)
