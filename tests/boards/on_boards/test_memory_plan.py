"""The memory plan (host_tools/toolchain/budget.py, firmware/raft/limits.py) and its promises."""

import runpy
from dataclasses import replace
from unittest.mock import patch

import pytest

from host_tools.config import boards
from host_tools.folders import MANUAL_FOLDER
from host_tools.raftlib import FIRMWARE, interpreter
from host_tools.toolchain import budget, building
from host_tools.toolchain.analysis import running
from tests.boards import deployed

pytestmark = pytest.mark.slow


def test_a_small_app_borrows_nothing_and_none_more_than_the_radio_can_spare():
    plans = [budget.Budget(89_000, {"app": size}) for size in range(0, 30_000, 500)]
    least = budget.RESERVE - budget.ROUNDING - budget.YIELDED - budget.ERROR

    assert plans[0].loan == 0 and "heap_loan" not in plans[0].config()
    assert max(plan.loan for plan in plans) == budget.MAX_LOAN and plans[-1].missing
    assert all(plan.reserve >= least for plan in plans if not plan.missing)


def test_an_app_that_leaves_little_room_gets_the_heap_for_its_start_or_a_warning():
    for size in range(0, 30_000, 250):
        plan = budget.Budget(89_000, {"app": size})

        assert plan.is_tight or plan.free + plan.loan >= budget.STARTING - budget.YIELDED, size


def test_a_released_board_borrows_room_for_settings_if_that_needs_no_warning():
    heap = budget.HEAP + budget.GAIN
    plans = [
        budget.Budget(120_000, {"app": size}, heap=heap, gain=budget.GAIN, running=9_000)
        for size in range(0, 14_000, 250)
    ]

    assert any(plan.room_kb == 3 and plan.free < plan.full_reserve + 2048 for plan in plans)
    assert all(plan.is_tight == replace(plan, chosen_kb=2).is_tight for plan in plans)


def test_the_webhook_keeps_the_heap_for_its_verdict_on_a_stock_esp32():
    plan = building.build("health_webhook", frozenset(boards.load(deployed.KIND).config())).budget

    assert not (plan.is_short or plan.is_tight)
    assert plan.room_kb >= 3, "as much as at f0dcf43c"


def test_an_app_with_a_thread_leaves_the_radio_room_for_its_stack():
    board = frozenset({"small_heap", "watchdog_ms", "button", "xtensawin"})
    plan = building.build("mqtt_gateway", board).budget

    assert plan.has_thread and plan.config()["thread_stack"] == budget.STACK
    assert plan.loan + budget.STACK <= budget.MAX_LOAN + 100 and not plan.is_tight
    assert plan.room_kb >= 5, "as much as at 546fdb9"


@pytest.mark.parametrize("has_thread", [False, True])
def test_releasing_bluetooth_leaves_radio_and_keys_no_less_and_takes_larger_apps(has_thread):
    for size in range(0, 30_000, 250):
        stock = budget.Budget(92_000, {"app": size}, has_thread=has_thread)
        released = replace(stock, heap=stock.heap + budget.GAIN, gain=budget.GAIN)

        assert not released.missing and released.room_kb >= stock.room_kb, size
        assert stock.missing or not released.loan, size


@pytest.mark.parametrize("gain", [0, budget.GAIN])
def test_what_a_node_takes_when_it_runs_is_borrowed_or_warned_of_but_refuses_nothing(gain):
    for size in range(0, 60_000, 250):
        static = budget.Budget(92_000, {"app": size}, heap=budget.HEAP + gain, gain=gain)
        plan = replace(static, running=12_000)
        if gain and static.free - static.full_reserve < 1024 * static.room_kb:
            static = replace(static, chosen_kb=plan.room_kb)  # borrowed room may be given up

        assert (plan.room_kb, plan.missing) == (static.room_kb, static.missing), size
        assert plan.reserve == static.reserve - 12_000 + plan.loan - static.loan
        assert plan.is_tight or plan.is_short or plan.reserve >= budget.LEAST_RESERVE, size


# What the leader had in use on an emulated ESP32 beyond the rest of the plan, less its keys
@pytest.mark.parametrize(
    "schedules, outputs, has_clock, measured",
    [(0, 0, False, 2_400), (1, 4, True, 9_800), (3, 3, True, 15_600)],
)
def test_the_heap_of_a_running_node_is_estimated(tmp_path, schedules, outputs, has_clock, measured):
    file = tmp_path / "mine.py"
    jobs = "@node.schedule('a', at='06:00')\nasync def run(run): pass\n" * schedules
    file.write_text(f"valves = [node.output(pin, lock='a') for pin in range({outputs})]\n{jobs}")
    parts = ["output"] + ["schedule"] * schedules

    assert 0 < running.heap_bytes({"mine.py": file}, parts, has_clock) - measured < 2000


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
def test_the_manual_has_the_limits_of_the_firmware(row, name):
    page = "".join((MANUAL_FOLDER / f"{n}.md").read_text("utf-8") for n in ("limits", "firmware"))
    (line,) = [line for line in page.splitlines() if line.startswith(f"| {row}")]

    assert line.split(" | ")[1:3] == [f"{limits_of(small)[name]:,}" for small in (False, True)]
