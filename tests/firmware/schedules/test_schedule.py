"""A schedule's task and its steps on one board."""

import json
from types import SimpleNamespace

import pytest

from raft.app.daytime import clock
from raft.app.job_control.control import runs
from raft.app.schedules.ledger import LAST, Record
from tests.firmware.locks.bench import OUTAGE, Output, assert_has, having, hold_value
from tests.firmware.schedules.bench import declared, held, leading, paced_step, record_of, run_of

KEY = b"_jobs/a"
SIX = 1_800_079_200  # 06:00 UTC


def started(node, seconds=2.5, **arguments):
    schedule = declared(node, **arguments)
    schedule(lambda run: run.sleep(seconds))
    node.run(0.1)
    return schedule


def results(node):
    return [run["result"] for run in runs(node[b"_runs/a"], None)]


def test_runs_start_and_are_recorded_without_delay(node):
    schedule = started(node, every_s=lambda: 4)
    assert results(node) == ["running"]

    node.run(2.5)
    assert results(node) == ["done"] and schedule.due_s == 1 and not schedule.view.run
    node.run(1.5)

    assert node.events == ["run_started", "run_ended", "run_started"]
    assert Record(node[KEY]).epoch == 7 and node.sent.count(b"_hold/a") == 1


def test_a_run_that_ends_during_a_write_is_recorded_at_once(node):
    node.faults[b"_runs/a"] = [0.05]

    started(node, 0)

    assert results(node) == ["done"]


def test_a_step_that_hangs_delays_no_other_schedule(node):
    node.faults[b"_jobs/b"] = [99]
    started(node, name="b")

    started(node, 1, every_s=4)
    node.run(8)

    assert results(node) == ["running", "done", "done"] and node.sent.count(b"_jobs/b") == 1


def test_waiting_schedules_share_one_task_for_their_steps(node):
    for name in "abcd":
        declared(node, name)

    node.run(2.5)

    assert sum(not task.done() for task in node.tasks) == 1


def test_a_failed_run_fails_its_job(node):
    schedule = started(node, "no number")
    node.run(1)

    (failed,) = [task for task in node.tasks if task.done() and task.exception()]
    node.tasks.remove(failed)
    assert isinstance(failed.exception(), ValueError)
    assert results(node) == ["failed"] and schedule.job.state == "failed"


@pytest.mark.parametrize(
    "key, value",
    [
        (KEY, record_of(result="stopped").encoded()),
        (b"_hold/a", hold_value(STOP=1)),
        (b"_hold/pump", hold_value(OWNER_S=99)),
    ],
)
def test_a_stop_ends_a_run_and_is_used_up(node, key, value):
    schedule = started(node, 99, lock="pump")
    node.run(1)

    node[key] = value
    node.run(4)

    assert results(node) == ["stopped"] and not schedule.view.run and node.holds() == {}


@pytest.mark.parametrize("end, result", [("lose", "done"), ("abandon", "cut")])
def test_a_run_is_resumed_unless_it_has_overrun(node, end, result):
    schedule = started(node, 22, resume=True)

    getattr(schedule.job.taking, end)("why")
    node.run(2)
    assert (results(node) == ["cut"]) == (result == "cut")
    node.run(13)

    assert results(node) == [result]


@pytest.mark.parametrize("faults", [[], [OUTAGE]])
def test_a_job_keeps_the_reason_of_its_failure_while_the_run_is_recorded(node, faults):
    job = started(node, 22).job
    node.run(5)

    node.faults[KEY] += faults
    job.taking.abandon("why")
    node.run(3)

    assert results(node) == ["cut"] and (job.state, job.reason) == ("failed", "why")


def test_a_run_whose_lock_was_lost_never_starts(node):
    schedule = leading(node)
    schedule.view.run = run_of(schedule)
    schedule.job.taking.lose("")

    node.finish(schedule.perform_next())

    assert not node.events


@pytest.mark.parametrize(
    "change",
    [
        lambda schedule: having(schedule, is_leading=False),
        lambda schedule: schedule.job.taking.lose(""),
        lambda schedule: having(schedule.job, has_settings=bool).node.become_client(),
        lambda schedule: having(Output(schedule.job), needs_rest=True),
        lambda schedule: having(schedule.view, run=run_of(schedule, number=9)),
    ],
)
def test_only_a_holder_that_is_ready_starts_a_run(node, change):
    schedule = leading(node)
    change(schedule)

    node.finish(paced_step(schedule))

    assert Record(node[KEY]).number == 0


@pytest.mark.parametrize(
    "faults, has_run, seconds",
    [
        ([OUTAGE], True, 1.2),
        ([OUTAGE, record_of(result="running").encoded()], True, 1.2),
        ([record_of().encoded()], False, 0.2),
    ],
)
def test_a_write_is_repeated_unless_another_came_first(node, faults, has_run, seconds):
    schedule, node.faults[KEY] = leading(node), list(faults)

    assert node.seconds_for(paced_step(schedule)) == seconds
    assert bool(schedule.view.run) == has_run


@pytest.mark.parametrize(
    "fields, is_leading, stays",
    [
        ({}, False, False),
        ({"wait_s": 0}, False, True),
        ({"problem": "setting"}, False, True),
        ({"result": "running"}, False, True),
        ({}, True, False),
        ({"wait_s": 0}, True, True),
    ],
)
def test_a_stop_stays_until_nothing_is_left_to_stop(node, fields, is_leading, stays):
    node[KEY], node[b"_hold/a"] = record_of(**fields).encoded(), hold_value(STOP=1)

    node.finish(paced_step(having(leading(node), is_leading=is_leading)))

    assert bool(node.holds()) == stays


def test_a_standby_writes_nothing(node):
    node[KEY] = record_of().encoded()
    declared(node)

    node.run(3)

    assert not node.sent


def test_the_lock_is_passed_on_once_all_boards_have_read_a_request(node):
    schedule, node[KEY] = leading(node), record_of(is_requested=True, wanted=2).encoded()

    for is_leading in True, False:
        node.finish(paced_step(schedule))
        assert schedule.is_leading == is_leading


def test_a_board_with_a_bad_setting_lets_the_others_try_once(node):
    schedule, node[KEY] = leading(node, every_s=lambda: "x"), record_of(wait_s=1).encoded()

    for is_leading in True, False, True:
        node.finish(paced_step(having(schedule, is_leading=True)))
        assert_has(schedule, is_leading=is_leading, due_s=None)

    assert node.events == ["schedule_stopped"]


def test_a_schedule_takes_its_lock_again_after_a_turn(node):
    started(node, 0).sit_out()

    node.run(8)

    assert node[b"a"].startswith(b"2 1-")


@pytest.mark.parametrize("is_new, known, epoch", [(True, 7, 8), (False, 0, 8), (False, 7, 7)])
def test_a_client_asks_for_the_epoch_once_under_each_lock(node, is_new, known, epoch):
    schedule = leading(node)
    having(schedule.view, is_new_holder=is_new, epoch=known)
    node.become_client()

    node.finish(paced_step(schedule))

    assert Record(node[KEY]).epoch == epoch


@pytest.mark.parametrize(
    "is_client, is_current, has_run, stays",
    [(1, 0, 0, False), (1, 1, 0, True), (1, 0, 1, True), (0, 0, 0, True)],
)
def test_an_idle_client_without_settings_passes_on(node, is_client, is_current, has_run, stays):
    async def fail(*_):
        raise OUTAGE

    schedule = leading(node)
    having(schedule.job, stored=fail, has_settings=lambda: is_current)
    schedule.view.run = run_of(schedule) if has_run else None
    if is_client:
        node.become_client()

    node.finish(paced_step(schedule))

    assert schedule.is_leading == stays


@pytest.fixture
def time_of_day(node, monkeypatch):
    node.time_of_day = SimpleNamespace(
        zone=None, is_settled=True, stepped_ms=0, utc=lambda: SIX - 2 + node.time
    )
    monkeypatch.setattr(clock, "clock_of", lambda node: node.time_of_day)
    return node.time_of_day


@pytest.mark.parametrize("is_settled", [True, False])
def test_a_daily_run_needs_a_settled_clock_and_is_remembered(node, time_of_day, is_settled):
    time_of_day.is_settled = is_settled
    started(node, every_s=None, at="6:00")

    node.run(6)

    assert results(node) == ["done"] * is_settled
    assert node.sent.count(b"_last/a") == 2 * is_settled
    assert not is_settled or json.loads(node[b"_last/a"])[LAST] == SIX


def test_a_new_holder_knows_when_the_last_run_was(node, time_of_day):
    node[b"_last/a"] = b"[1,0,0,%d,0,0]" % (SIX - 60)
    started(node, every_s=None, at="6:00")

    node.run(3)

    assert results(node) == ["skipped"]


def test_a_shared_lock_is_kept_for_a_run_and_left_after_it(node):
    schedule = leading(node, lock="pump")
    shared = having(schedule.shared, is_wanted=True, taking=held(node, schedule.shared.job))
    node.finish(paced_step(schedule))
    assert shared.is_wanted

    schedule.view.run.result, Output(shared.job).rest_ms = "done", 100_000
    node.finish(paced_step(schedule))

    assert not shared.is_wanted


@pytest.mark.parametrize("fields", [{"result": "running", "board": 2}, {"wait_s": 0}])
def test_after_an_overrun_a_board_leaves_its_successors_record_alone(node, fields):
    schedule, node[KEY] = leading(node), record_of(**fields).encoded()
    schedule.view.run = run_of(schedule)
    schedule.job.taking.abandon("why")

    node.finish(paced_step(schedule))

    assert KEY not in node.sent and not schedule.view.run


def test_a_start_counts_although_a_command_changes_the_record_at_once(node):
    def stop(*_):
        node.own_kv.on_change, node[KEY] = None, record_of(result="stopped").encoded()

    schedule, node.own_kv.on_change = leading(node), stop

    assert node.finish(schedule.store_record(None, record_of(result="running")))


def test_a_client_obeys_a_stop_while_its_settings_are_behind(node):
    node.become_client()
    run = started(node, 99).view.run

    node.cache, node[KEY] = SimpleNamespace(is_current=False), record_of(result="stopped").encoded()
    node.run(2)

    assert run.result == "stopped"
