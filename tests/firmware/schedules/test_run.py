"""The states and results of one run."""

import asyncio

import pytest

from raft.app.locks.job import Job
from raft.app.locks.locking import LockLost
from raft.app.schedules.run import MAX_STOPS
from tests.firmware.locks.bench import Output, having
from tests.firmware.schedules.bench import held, leading, record_of, run_of

STOPPED = record_of(result="stopped")


def doing(action):
    async def function(run):
        action(run)
        await run.sleep(2)

    return function


def throw(error):
    raise error


@pytest.mark.parametrize(
    "done_s, action, result, shortfall",
    [
        (0, id, "done", ""),
        (0, lambda run: 1 / 0, "failed", ""),
        (0, lambda run: run.fall_short("dry"), "cut", "dry"),
        (0, lambda run: run.skip("wet"), "skipped", "wet"),
        (0, lambda run: run.skip(""), "skipped", "the app has skipped it"),
        (0, lambda run: run.follow(STOPPED), "stopped", "it was stopped on request"),
        (5, lambda run: run.skip("wet"), "cut", "wet"),
    ],
)
def test_the_result(node, done_s, action, result, shortfall):
    run = run_of(leading(node), done_s)

    task = node.start(run.perform(doing(action)))
    node.run(3)

    assert (run.result, run.life.reason) == (result, shortfall)
    assert not task.cancelling()


@pytest.mark.parametrize(
    "action, error",
    [
        (lambda run: throw(LockLost()), LockLost),
        (lambda run: throw(asyncio.CancelledError()), asyncio.CancelledError),
        (lambda run: run.taking.lose(""), LockLost),
        (lambda run: run.job.taking.lose(""), LockLost),
        (lambda run: run.taking.lose("") or 1 / 0, ZeroDivisionError),
        (lambda run: run.taking.lose("") or run.follow(STOPPED), asyncio.CancelledError),
    ],
)
def test_an_interrupted_run_has_no_result(node, action, error):
    run = run_of(leading(node), taking=held(node, Job(node, b"pump")))

    with pytest.raises(error):
        node.finish(run.perform(doing(action)))

    assert not run.result


def test_a_run_that_ignores_a_stop_costs_its_board_the_lock(node):
    run = run_of(leading(node))
    node.run(2)
    for _ in range(MAX_STOPS):
        run.follow(record_of(result="stopped"))
    node.run(2)
    assert not run.note_overrun() and run.seconds() == 2
    with pytest.raises(LockLost):
        node.finish(run.sleep(1))

    run.follow(record_of(result="skipped"))

    assert run.note_overrun() and run.result == "cut"


def test_a_task_may_still_sleep_after_its_run_is_done(node):
    run = run_of(leading(node))
    node.finish(run.perform(doing(id)))

    assert node.seconds_for(run.sleep(1)) == 1


@pytest.mark.parametrize(
    "sleeps, longest_s, limit_s", [([], 0, 3600), ([9], 5, 310), ([10, 11, 10], 5, 331)]
)
def test_when_a_run_is_overdue(node, sleeps, longest_s, limit_s):
    run = run_of(leading(node))
    for seconds in sleeps:
        node.finish(run.sleep(seconds))

    for node.loop.now_s in limit_s, limit_s + 1:
        run.check_length(longest_s)
        assert run.is_overdue == (node.time > limit_s)


@pytest.mark.parametrize(
    "is_active, needs_rest, seconds, is_short",
    [(0, 1, 1, True), (1, 1, 1, False), (0, 0, 1, False), (0, 1, 0, False)],
)
def test_a_sleep_beside_a_resting_output_is_short(node, is_active, needs_rest, seconds, is_short):
    run = run_of(leading(node))
    output = having(Output(run.job, run.job), is_active=is_active, needs_rest=needs_rest)

    async def nap(run, seconds):
        await run.sleep(seconds)
        output.needs_rest = False

    node.finish(run.perform(lambda run: nap(run, seconds)))

    assert run.result == ("cut" if is_short else "done")


@pytest.mark.parametrize("seconds", ["5", 1e9, float("nan")])
def test_a_sleep_takes_only_seconds(node, seconds):
    with pytest.raises(ValueError, match="takes seconds"):
        node.finish(run_of(leading(node)).sleep(seconds))


@pytest.mark.parametrize("seconds", [30, 5000])
@pytest.mark.parametrize("done_s", [0, 20])
def test_a_declared_length_replaces_the_estimate(node, seconds, done_s):
    run = run_of(leading(node))
    run.done_s = done_s
    run.expect(seconds)

    for node.loop.now_s in seconds, seconds + 2:
        run.check_length(5)
        assert run.is_overdue == (node.time > seconds)


@pytest.mark.parametrize("seconds", ["20", -1])
def test_a_declared_length_is_in_seconds(node, seconds):
    with pytest.raises(ValueError, match=r"run.expect\(\) takes seconds"):
        run_of(leading(node)).expect(seconds)
