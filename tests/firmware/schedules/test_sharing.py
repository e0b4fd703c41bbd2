"""When a schedule wants, uses and leaves a shared lock (rule 5)."""

import pytest

from raft.app.locks.locking import LockLost
from raft.app.schedules.daily import Daily
from tests.firmware.locks.bench import Output, having, holds_of
from tests.firmware.schedules.bench import declared, held, leading, record_of

DUE, ASKED = {"wait_s": -5}, {"is_requested": True, "problem": "waiting"}


@pytest.fixture
def schedule(node):
    return leading(node, lock="pump")


def test_runs_follow_each_other(node):
    starts = []

    async def function(run):
        starts.append((run.job.key, run.taking.key, node.time))
        await run.sleep(2)

    for name in "ab":
        declared(node, name, lock="pump")(function)
    node.run(9)

    assert [start[:2] for start in starts] == [(b"a", b"pump"), (b"b", b"pump")]
    assert starts[1][2] - starts[0][2] >= 2 and node[b"pump"] == b"2"


@pytest.mark.parametrize(
    "own, other, rest_s, is_next",
    [
        (DUE, DUE, 0, True),
        (DUE, {"wait_s": -6}, 0, False),
        (DUE, ASKED, 0, True),
        (ASKED, DUE, 0, False),
        (ASKED, DUE, 9, True),
        (ASKED, DUE | {"result": "failed"}, 0, True),
        (ASKED, DUE | {"result": "failed", "problem": "waiting"}, 0, False),
        (ASKED, ASKED, 0, False),
    ],
)
def test_which_schedule_is_next(node, schedule, own, other, rest_s, is_next):
    rival = having(leading(node, "b", lock="pump"), record=record_of(**other))
    rival.job.holds = holds_of(REST_S=rest_s)
    schedule.record, schedule.view.ordered_ms = record_of(**own), 2000
    shared = having(schedule.shared, is_wanted=True, taking=held(node, schedule.shared.job))

    assert shared.must_wait(schedule) != is_next
    shared.update_need(schedule, True, 0)
    assert shared.is_wanted == is_next


@pytest.mark.parametrize(
    "result, utc, now_ms, must_wait",
    [
        ("running", 0, 119_000, True),
        ("running", 0, 120_000, False),
        ("running", 700, 120_000, True),
        ("failed", 602, 0, True),
        ("failed", 603, 0, False),
    ],
)
def test_a_daily_run_that_cannot_start_is_awaited_briefly(
    node, schedule, result, utc, now_ms, must_wait
):
    record = record_of(result=result, every_s=0, next_due=600)
    rival = having(leading(node, "b", lock="pump"), record=record, timing=Daily(900, 0, None))
    having(rival.view, utc=utc, now_ms=now_ms)
    schedule.record = record_of(**ASKED)
    shared = having(schedule.shared, is_wanted=True, taking=held(node, schedule.shared.job))

    assert shared.must_wait(schedule) == must_wait


@pytest.mark.parametrize(
    "change",
    [
        lambda shared: having(shared, is_wanted=False),
        lambda shared: having(shared, taking=None),
        lambda shared: shared.taking.lose(""),
        lambda shared: having(Output(shared.job), needs_rest=True),
    ],
)
def test_a_run_needs_the_lock_and_rested_outputs(node, schedule, change):
    change(having(schedule.shared, is_wanted=True, taking=held(node, schedule.shared.job)))

    assert schedule.shared.must_wait(schedule)


@pytest.mark.parametrize(
    "rest_ms, wait_ms, paused_s, is_wanted",
    [(5000, 6000, 0, True), (5000, 7000, 0, False), (5000, 6000, 9, False), (0, 1000, 0, False)],
)
def test_the_lock_is_taken_early_for_a_rest(schedule, rest_ms, wait_ms, paused_s, is_wanted):
    Output(schedule.shared.job).rest_ms, schedule.record.paused_s = rest_ms, paused_s

    schedule.shared.update_need(schedule, False, wait_ms)

    assert schedule.shared.is_wanted == is_wanted


def test_a_board_without_proof_passes_the_schedule_on_once(schedule):
    schedule.shared.job.fault = "no_proof"

    for stays in False, True:
        schedule.shared.update_need(having(schedule, is_leading=True), True, 0)
        assert schedule.is_leading == schedule.shared.is_wanted == stays


@pytest.mark.parametrize(
    "state, reason, is_late", [("waiting", "full", 1), ("waiting", "", 0), ("failed", "why", 0)]
)
def test_a_run_is_late_if_its_lock_is_refused(schedule, state, reason, is_late):
    having(schedule.shared.job, state=state, reason=reason)

    schedule.shared.update_need(schedule, True, -91000)

    assert schedule.is_late == is_late


@pytest.mark.parametrize("end", ["lose", "give_way", "abandon"])
def test_only_a_failure_under_the_lock_counts_for_the_schedule(node, schedule, end):
    shared = having(schedule.shared, is_wanted=True)
    turn = node.loop.create_task(shared.take_turn(schedule))
    node.run(1)

    getattr(shared.taking, end)("why")
    node.run(2)

    assert isinstance(turn.exception(), LockLost) == (end != "lose")
    assert bool(node.holds()) == (end == "abandon")
