"""The memory plan (host_tools/toolchain/memory/, firmware/raft/limits.py) and its promises."""

import json
import runpy
from dataclasses import replace
from unittest.mock import patch

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import cluster
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.checks import apps
from host_tools.ops.deploy.outcome import Heap
from host_tools.ops.memory import board_plan, capacity
from host_tools.raftlib import FIRMWARE, interpreter
from host_tools.toolchain import building
from host_tools.toolchain.memory import costs
from host_tools.toolchain.memory.plan import HEAP
from tests.boards import deployed, sizes
from tests.boards.apps import running
from tests.boards.greenhouse import Greenhouse
from tests.support.project import starter_edits

pytestmark = pytest.mark.slow

ERROR = 2048  # by which a board may take more than its plan says
HOARDING = """
import asyncio, gc
kept = None

@node.task
async def hoard():
    global kept
    await asyncio.sleep(10)
    for _ in range(8):  # The node frees its status code in between.
        gc.collect()
        for _ in range((%d - gc.mem_alloc()) // 256):
            kept = kept, bytes(220)
        await asyncio.sleep(1)
"""


def test_the_costs_are_up_to_date():
    # The percentage is rounded, and one more or less moves the other figures by 600 bytes.
    measured = sizes.measure(costs.MEASURED["code"]["overhead_percent"])

    for table, figures in measured.items():
        for name, figure in figures.items():
            tolerance = 3 if name == "overhead_percent" else sizes.TOLERANCE
            stored = pytest.approx(costs.MEASURED[table][name], abs=tolerance)
            assert figure == stored, f"{table}.{name} has changed: run `make sizes`"


def test_the_manual_has_the_measured_costs():
    assert sizes.as_table(costs.MEASURED) in sizes.PAGE.read_text("utf-8")


def test_the_starters_plan_holds_beside_a_full_store(tmp_path):
    described = cluster.load(starter_edits.project(tmp_path, deployed.KIND))

    for planned, use in sizes.compare(described):
        assert planned.reserve - ERROR <= use.size - use.peak


def test_each_node_beyond_five_takes_heap_from_the_store_or_the_radio(tmp_path):
    def free(nodes):
        described = deployed.cluster(tmp_path, nodes, {})
        return board_plan.of(described, described.nodes[1], deployed.build(described, 1)).free

    assert free(3) == free(5) == free(9) + 4 * costs.MEASURED["heap"]["member"][1] > free(9)


def checked(file):
    result = CliRunner().invoke(main, ["deploy", "--check", "--json", "--cluster", str(file)])
    return json.loads(result.stdout)


def test_add_and_check_plan_the_same_for_a_new_board(tmp_path):
    described = cluster.load(starter_edits.project(tmp_path, deployed.KIND))

    (row,) = checked(described.path)

    assert capacity.planned(described, described.nodes[3]).bytes == 1024 * row["room_kb"] == 8192


def write(folder, app):
    running.write(folder, app, before=running.NODE, after="node.run()\n")


def write_hoarding(folder, free):
    """An app that leaves so many bytes, whatever its board borrows."""
    write(folder, HOARDING % HEAP)
    loan = building.build("mine", running.BOARD, folder).memory.loan
    write(folder, HOARDING % (HEAP + loan - free))


@pytest.fixture
def house(tmp_path):
    write(tmp_path, "")
    with patch.object(deployed, "settings_of", lambda name, _: {"name": name}):
        made = Greenhouse(tmp_path, 1, {}, app="mine")
    yield made
    made.end()
    building.forget()


def with_a_reading(folder, jobs):
    job = '@node.exclusive("job%d")\nasync def job(number):\n    pass\n'
    write(folder, 'air = node.reading("air")\n' + "".join(job % n for n in range(jobs)))
    return deployed.cluster(folder, 3, {"name": "mine"})


@pytest.mark.usefixtures("unlinked")
def test_an_app_whose_keys_have_no_room_is_refused_in_its_own_terms(tmp_path):
    described = replace(with_a_reading(tmp_path, 11), room_kb=2)

    refusal = plan.too_large(deployed.config(described, 1), described)

    assert "for 1 reading, 11 jobs" in refusal and "raise it to 4" in refusal
    assert "ttl_s" not in refusal


@pytest.mark.usefixtures("unlinked")
def test_a_chosen_capacity_has_to_leave_the_owner_a_kb(tmp_path):
    described = with_a_reading(tmp_path, 5)

    two, three = (str(apps.warnings(replace(described, room_kb=kb), False)) for kb in (2, 3))

    assert two.count("raise `room_kb` in cluster.toml to 3") == 1 and "room_kb" not in three


def test_an_update_is_rolled_back_if_no_further_one_could_start(house, tmp_path):
    before = house.versions()
    write_hoarding(tmp_path, 3000)

    (job,) = house.deploy(force=True)

    assert "too little memory for a further update" in job.problem
    assert house.versions() == before


def test_an_edit_that_leaves_no_heap_for_a_status_has_to_be_forced(house, tmp_path):
    write_hoarding(tmp_path, 6500)  # enough for an update, with 800 bytes to spare
    (job,) = house.deploy()
    assert job.has_rolled_back and "or a status" in job.problem

    (job,) = house.deploy(force=True)

    assert job.problem == ""


def test_a_board_that_has_starved_its_radio_fails_although_its_heap_has_room():
    event = {"heap": 900, "room": 0, "idf_free": 0}

    assert "radio's memory" in Heap.of(event | {"idf_taken": 11_000}).failure
    assert not Heap.of(event).failure, "a burst of datagrams takes that memory only briefly"


def limits_of(is_small):
    with patch.object(interpreter, "SMALL_HEAP", is_small):
        return runpy.run_path(str(FIRMWARE / "raft" / "limits.py"))


@pytest.mark.parametrize(
    "row, name",
    [
        ("expired keys deleted", "EXPIRY_BATCH"),
        ("uncommitted commands", "UNCOMMITTED_BYTES"),
        ("waiting commands", "MAX_WAITING"),
        ("waiting reads", "MAX_WAITING"),
        ("waiting statuses and changes of members", "MAX_WAITING"),
        ("reads, and commands held", "MAX_WAITING_BYTES"),
        ("history of changes", "WATCH_KB"),
        ("printed lines", "LOG_BYTES"),
        ("keys in one reply", "LISTING_BYTES"),
        ("committed entries cached", "CACHED_BYTES"),
        ("entries read per batch", "APPLY_BYTES"),
        ("snapshot data in flight", "WINDOW_BYTES"),
        ("watching clients", "MAX_WATCHERS"),
        ("client [channels]", "MAX_CHANNELS"),
    ],
)
def test_the_design_has_the_limits_of_the_firmware(row, name):
    page = (FIRMWARE / "design" / "architecture.md").read_text("utf-8")
    (line,) = [line for line in page.splitlines() if line.startswith(f"| {row}")]

    assert line.split(" | ")[1:3] == [f"{limits_of(small)[name]:,}" for small in (False, True)]
