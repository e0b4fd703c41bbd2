"""The memory plan knows of all code that a running board can load."""

from dataclasses import replace
from unittest.mock import patch

import pytest

from host_tools.config.target import Target
from host_tools.raftlib import limits, loader
from host_tools.toolchain import building
from host_tools.toolchain.firmware.linked_firmware import UNLOADED
from host_tools.toolchain.firmware.module_names import file_of
from host_tools.toolchain.memory import activities
from host_tools.toolchain.memory.activities import LAST_MARGIN_BYTES, Work
from host_tools.toolchain.memory.plan import Plan, for_board
from tests.boards import pressure

# The starter's board loads these only at its start or stop, after a failure, or never.
OUTSIDE_THE_PLAN = (
    "board.app.relaunch", "board.app.renamed", "board.serial.usb", "board.supervision.failure",
    "raft.app.locks.release", "raft.app.schedules.sharing", "raft.app.worker", "raft.wire.resolver",
)  # fmt: skip
MEASURED = "main.py", "board/no_bluetooth.mpy", "raft/native.mpy"  # They are in the node's cost.


@pytest.mark.slow
def test_each_module_of_the_starter_is_resident_or_belongs_to_an_activity(tmp_path):
    with patch.object(activities, "of", wraps=activities.of) as of:
        pressure.starter(tmp_path, "pass")
    building.forget()
    firmware = of.call_args.args[0]

    for_the_start = UNLOADED - set(loader.ON_DEMAND.split())
    known = {*map(file_of, (*firmware.imports, *for_the_start)), *firmware.loaded, *MEASURED}

    assert firmware.files.keys() - known == set(map(file_of, OUTSIDE_THE_PLAN))


@pytest.mark.parametrize(
    "footprints, set_aside",
    [
        ({"takeover": 9000, "snapshot": 500, "status": 1000}, 12_500 + LAST_MARGIN_BYTES),
        ({"status": 4000, "watch": 3000}, 7000 + limits.MARGIN_BYTES),
        ({"status": 1000, "page": 6000, "snapshot": 500}, 6500 + limits.MARGIN_BYTES),
        ({"status": 4000, "counters": 1200}, 8200 + limits.MARGIN_BYTES),
    ],
    ids=[
        "a takeover beside a snapshot", "a status beside the run", "the page after the run",
        "a client's counter stays",
    ],
)  # fmt: skip
def test_the_largest_combination_is_set_aside(footprints, set_aside):
    footprints = {"run": 3000, **footprints}

    assert Work(footprints, footprints).set_aside == set_aside


def test_what_a_status_allocates_may_use_the_margin_only_down_to_the_last_one():
    def set_aside(allocated):
        return Work({"status": 3000 + allocated}, {"status": 3000}).set_aside

    assert set_aside(2000) == 3000 + limits.MARGIN_BYTES
    assert set_aside(4000) == 7000 + LAST_MARGIN_BYTES


@pytest.mark.parametrize("free, loan", [(22_000, 0), (17_000, 4000), (9000, 8000), (8000, 12_000)])
def test_a_verdict_gets_room_beside_a_resumed_run_as_far_as_the_usual_loan_goes(free, loan):
    work = Work({"run": 4000, "survey": 16_500 - limits.MARGIN_BYTES})
    loans = {"loans": (0, 4000, 8000, 12_000), "usual_loan": 8000}

    assert Plan(heap=free, work=work, min_kb=0, max_kb=0, **loans).loan == loan


def client_plan(**board):
    """Without a loan, it has room for a survey or for the page, but not for both."""
    bare = for_board(Target(is_client=True, has_page=True, **board))
    work = Work({"survey": 9000, "page": 8000})
    return replace(bare, node=bare.heap - work.set_aside, work=work)


def test_bluetooths_memory_gives_a_client_board_room_for_the_page_beside_a_survey():
    assert client_plan(is_released=True).reserve >= 9000 + 8000 + limits.MARGIN_BYTES


@pytest.mark.parametrize("board", [{}, {"is_released": True, "uses_tls": True}])
def test_a_client_board_takes_that_room_neither_from_its_radio_nor_from_tls(board):
    assert client_plan(**board).loan == 0
