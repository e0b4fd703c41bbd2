"""Single decisions, for what the search's coarse times don't reach."""

import sys
from copy import deepcopy
from types import SimpleNamespace

import pytest

from raft.app.locks.hold_format import FOR_EVER_S
from raft.app.schedules.daily import Daily
from raft.app.schedules.decision import IDLE, START, WAIT, decide
from raft.app.schedules.interval import Interval
from raft.app.schedules.ledger import LAST, NO_MEMORY, Record
from raft.app.schedules.sharing import INTERRUPTED_S, waited_s
from raft.app.schedules.view import View

HOUR, DAY = 3600, 86400
SIX = 1_800_079_200  # a Saturday, 06:00 UTC
RUNNING = {"result": "running", "board": 2, "booked_s": 20}
OWN = RUNNING | {"board": 1}


def record_of(**fields):
    record = Record(None)
    vars(record).update({"epoch": 7, "number": 1, "result": "done", "board": 2, **fields})
    return record


def run_of(**fields):
    life = SimpleNamespace(wanted_s=30)
    return SimpleNamespace(**{"number": 1, "result": "", "life": life, "is_overdue": 0} | fields)


def check(timing, record, known, expected):
    view = View(1)
    vars(view).update({"epoch": 7, "is_ready": True, **known})
    record.action = decide(record, view, timing)

    assert {name: getattr(record, name) for name in expected} == expected


@pytest.mark.parametrize(
    "fields, known, expected",
    [
        ({}, {"now_ms": 59_000}, {"action": IDLE, "wait_s": 900}),
        ({}, {"now_ms": 60_000}, {"wait_s": 840}),
        ({}, {"now_ms": 2_750_000}, {"action": START, "missed": 2, "wait_s": 900}),
        ({"every_s": 5000}, {"now_ms": 2_750_000}, {"action": START, "missed": 0}),
        ({"wait_s": 10}, {"now_ms": 903_000, "is_ready": False}, {"action": WAIT, "wait_s": -3}),
        ({"epoch": 6}, {"now_ms": 900_000}, {"result": "missed", "epoch": 7, "wait_s": 900}),
        ({"epoch": 6}, {"now_ms": 100_000}, {"result": "done", "wait_s": 900}),
        ({"paused_s": 9000}, {"now_ms": 1_800_000}, {"number": 3, "paused_s": 7200, "board": 0}),
        ({"paused_s": 9000}, {"now_ms": 59_000}, {"paused_s": 9000, "number": 1}),
        ({"paused_s": 9000}, {"now_ms": 60_000}, {"wait_s": 840}),
        ({"paused_s": FOR_EVER_S}, {"now_ms": 90_000}, {"paused_s": FOR_EVER_S}),
        ({}, {"now_ms": 900_000, "paused_s": 5}, {"result": "skipped", "paused_s": 5}),
        ({"is_requested": True}, {"is_stopped": 1, "has_seen_order": 1},
         {"action": IDLE, "is_requested": True}),
        ({"is_requested": True}, {"is_stopped": 1, "has_seen_order": 1, "now_ms": 30_000},
         {"is_requested": False}),
        ({"is_requested": True, "wanted": 2}, {}, {"action": IDLE}),
        ({"is_requested": True}, {"is_new_holder": 1}, {"action": IDLE}),
        ({"is_requested": True}, {"is_new_holder": 1, "has_seen_order": 1}, {"action": START}),
        ({"is_requested": True}, {"is_new_holder": 1, "has_seen_order": 1, "now_ms": 30_000},
         {"action": IDLE}),
        (RUNNING, {"now_ms": 120_000}, {"action": START, "booked_s": 30, "number": 1}),
        (RUNNING, {"now_ms": 121_000}, {"result": "cut", "cuts": 1}),
        (RUNNING, {"run": run_of(), "is_ready": False}, {"action": WAIT}),
        (RUNNING | {"booked_s": 890}, {"now_ms": 900_000}, {"result": "cut"}),
        (RUNNING | {"booked_s": 0}, {}, {"result": "cut"}),
        (RUNNING | {"epoch": 6}, {}, {"result": "cut"}),
        (OWN, {"run": run_of()}, {"booked_s": 30, "problem": ""}),
        (OWN, {"run": run_of(number=0), "is_ready": False}, {"action": WAIT}),
        (OWN, {"run": run_of(is_overdue=True)}, {"problem": "overdue"}),
        (OWN, {"run": run_of(), "now_ms": 961_000}, {"problem": "overdue"}),
        ({"epoch": 6, "number": 0}, {}, {"result": "missed", "number": 1}),
        (OWN | {"wait_s": 10}, {"run": run_of(), "now_ms": 903_000}, {"wait_s": 10}),
        (OWN, {"run": run_of(), "is_stopped": 1}, {"result": "stopped"}),
    ],
)  # fmt: skip
def test_an_interval(fields, known, expected):
    timing = Interval(100, 10)
    timing.configure(900)

    check(timing, record_of(**{"every_s": 900, "wait_s": 900} | fields), known, expected)


def test_an_app_without_resume_cuts_a_run_that_has_a_booking():
    timing = Interval(100, 0)
    timing.configure(900)

    check(timing, record_of(**RUNNING), {}, {"result": "cut"})


@pytest.mark.parametrize(
    "at, fields, utc, expected",
    [
        ("5:45", {}, SIX - 600, {"action": START, "due": SIX - 900}),
        ("4:00", {}, SIX - 600, {"result": "missed", "next_due": SIX + 22 * HOUR}),
        ("5:45", {"next_due": SIX + 23 * HOUR}, SIX - 600, {"action": IDLE, "missed": 0}),
        ("5:40", {"due": SIX - 1200, "result": "missed"}, SIX - 600, {"action": IDLE, "number": 1}),
        ("20:00", {}, SIX - 10 * HOUR + 60, {"action": IDLE, "missed": 0}),
        ("5:00, 6:10", {}, SIX - 600, {"action": IDLE, "next_due": SIX + 600}),
        ("5:45, 9:00", {}, SIX - 600, {"action": START}),
        ("5:00", {"next_due": SIX + 17 * HOUR}, SIX - 600, {"action": START}),
        ("6:00, 6:10", {}, SIX + 700, {"action": START, "missed": 1, "due": SIX + 600}),
        ("6:00", {"due": SIX - 11 * HOUR}, SIX, {"result": "skipped"}),
        ("6:00", {"due": SIX - 12 * HOUR}, SIX, {"action": START}),
        ("6:00", {"due": SIX - HOUR, "board": 0}, SIX, {"action": START}),
        ("6:00", {"due": SIX - HOUR, "result": "missed"}, SIX, {"action": START}),
        ("6:00", {"due": SIX - HOUR - 1}, SIX, {"action": START}),
        ("6:00", {"due": SIX - HOUR, "memory": [*NO_MEMORY]}, SIX, {"result": "skipped"}),
        ("6:00", {"due": SIX + 61, "next_due": SIX + 12 * HOUR}, SIX + 600, {"action": IDLE}),
        ("6:00", {"memory": [1, 1, 0, 0, 0, SIX - 1]}, SIX, {"action": START}),
        ("6:00", {"due": SIX - HOUR, "memory": [1, 1, 0, 0, 0, 0]}, SIX, {"action": START}),
        ("6:00", {"memory": [1, 1, 0, 0, 0, SIX]}, SIX, {"result": "skipped"}),
        ("6:00", {"paused_s": 9}, 0, {"memory": [1, 0, 0, 0, 0, 1 << 32], "problem": "time"}),
        ("6:00", {"due": SIX, "next_due": SIX + DAY}, SIX - 3, {"next_due": SIX + DAY}),
        ("6:00", {"due": SIX, "next_due": SIX + DAY}, SIX - 600, {"next_due": SIX + DAY}),
        ("6:00", RUNNING, 0, {"action": IDLE, "result": "running"}),
        ("6:00", {"every_s": DAY}, SIX, {"result": "skipped", "every_s": 0}),
        ("6:00", {"epoch": 6}, SIX, {"result": "missed"}),
        ("6:00", {}, SIX + 700 * DAY, {"action": START, "missed": 700}),
        ("6:00", {"paused_s": 9}, SIX + 700 * DAY, {"number": 702, "missed": 0}),
        ("6:00", {"due": SIX, "next_due": 0, "memory": [*NO_MEMORY]}, SIX - 3,
         {"next_due": SIX + DAY}),
        ("6:00", {"due": SIX - HOUR, "memory": [1, 2, 0, 0, 0, 0]}, SIX, {"action": START}),
    ],
)  # fmt: skip
def test_a_time_of_day(at, fields, utc, expected):
    timing = Daily(HOUR, 10, None)
    timing.configure((at, None))
    usual = {"next_due": SIX, "due": SIX - DAY, "memory": [1, 0, 0, 0, 0, 0]}

    check(timing, record_of(**usual | deepcopy(fields)), {"utc": utc}, expected)


@pytest.mark.parametrize(
    "fields, utc, expected",
    [
        (RUNNING, SIX, INTERRUPTED_S),
        (RUNNING | {"every_s": 9}, 0, INTERRUPTED_S),
        ({"next_due": SIX, "problem": "time"}, SIX + 5, 5),
        ({"next_due": SIX}, SIX + 5, 5),
        ({"next_due": SIX}, SIX - 5, None),
        ({"next_due": SIX}, SIX + HOUR + 1, None),
        ({}, 0, None),
        ({"next_due": SIX, "paused_s": 5}, SIX, None),
        ({"next_due": SIX, "problem": "setting"}, SIX, None),
        ({"every_s": 9, "wait_s": -4, "problem": "waiting"}, 0, 4),
        ({"every_s": 9, "wait_s": 4}, 0, None),
    ],
)
def test_the_place_in_the_queue_for_a_shared_lock(fields, utc, expected):
    assert waited_s(record_of(**fields), utc, HOUR) == expected


def test_a_stop_during_a_bad_setting_skips_the_run_that_was_due():
    timing, at = Daily(HOUR, 0, None), ["6:00"]
    record = record_of(next_due=SIX, memory=[*NO_MEMORY])
    timing.configure((lambda: at, None))
    with pytest.raises(ValueError):
        timing.configure(("noonish", None))
    check(timing, record, {"utc": SIX, "is_stopped": True}, {"problem": "setting"})

    timing.configure((at, None))
    check(timing, record, {"utc": SIX}, {"result": "skipped"})

    at.append("7:00")
    timing.configure((at, None))
    check(timing, record, {"utc": SIX}, {"next_due": SIX + HOUR})


@pytest.mark.parametrize(
    "last, jump_s, after", [(SIX - DAY, HOUR, SIX - 23 * HOUR), (0, HOUR, 0), (SIX, 0, SIX)]
)
def test_only_a_jump_moves_the_date_of_the_last_run(last, jump_s, after):
    record = record_of(board=0, memory=[1, 0, 0, last, 0, 0])

    check(Daily(HOUR, 0, None), record, {"utc": SIX - 9, "jump_s": jump_s}, {})

    assert record.memory[LAST] == after


@pytest.mark.parametrize("next_due, utc, ms", [(SIX, SIX - 2, 2000), (0, SIX, 0), (SIX, 0, 0)])
def test_a_wait_is_known_only_with_a_plan_and_a_clock(next_due, utc, ms):
    record, view = record_of(next_due=next_due), SimpleNamespace(utc=utc, started_ms=0, now_ms=9)

    assert Daily(HOUR, 0, None).due_in_ms(record, view) == ms
    assert Interval(HOUR, 0).due_in_ms(record, view) == 0


def test_a_view_dates_the_orders_that_it_sees_appear():
    view = View(1)

    for now_ms in range(4):
        view.observe(record_of(is_requested=now_ms >= 2), now_ms)

    assert view.has_seen_order and view.ordered_ms == 2


@pytest.mark.parametrize("event", [View.note_stored, lambda view: view.observe(record_of(), 0)])
def test_a_jump_counts_until_it_is_stored_or_a_run_follows(event):
    view = View(1)
    view.observe_clock(SIX, 0)
    view.observe_clock(SIX, HOUR)
    assert view.jump_s == HOUR

    event(view)
    view.observe_clock(SIX, HOUR)

    assert view.jump_s == 0


def test_an_idle_schedule_loads_no_further_code(monkeypatch):
    monkeypatch.setitem(sys.modules, "raft.app.schedules.due", None)
    timing, record = Daily(HOUR, 0, None), record_of(next_due=SIX, memory=[1, 1, 0, 0, 0, 0])
    timing.configure(("6:00", None))

    check(timing, record, {"utc": SIX - 9}, {"action": IDLE})
