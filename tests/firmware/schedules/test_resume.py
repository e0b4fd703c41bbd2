"""What a run stores for the next board, and how that board goes on from it."""

import asyncio
import json

import pytest

from raft.app.locks.job import GiveWay
from raft.app.locks.locking import LockLost
from raft.app.schedules.ledger import ALL_DONE_S
from raft.app.schedules.losses import SHORT
from raft.app.schedules.resume import book
from raft.app.schedules.takeover import take_over
from tests.firmware.locks.bench import FULL, Output, having
from tests.firmware.schedules.bench import leading, run_of


@pytest.fixture
def schedule(node):
    return leading(node, resume=True)


async def two_steps(run):
    await run.sleep(12)
    await run.sleep(8)


async def pulse_at_the_end(run):
    await run.sleep(12)
    run.switch(run.job.owned()[0], True)  # as `on()` does


async def pulse_before_a_step(run):
    run.switch(Output(run.job), True)
    await run.sleep(30)


async def overlapping(run):
    await asyncio.gather(run.sleep(3), run.sleep(3), return_exceptions=True)


def test_progress_is_booked_ahead_and_the_place_is_stored_once(node, schedule):
    run, wanted = run_of(schedule), []
    node.faults[b"_step/a"] = [FULL]
    node.start(run.perform(lambda run: run.sleep(6)))

    for _ in range(6):
        node.run(1.01)
        node.finish(book(run))
        wanted.append(run.life.wanted_s)

    assert wanted == [10, 12, 12, 14, 14, 14] and node.sent.count(b"_step/a") == 2
    assert json.loads(node[b"_step/a"]) == [1, 1, 1, 0, 6000, 6000]


def test_a_run_never_sleeps_beyond_its_booking(node, schedule):
    with pytest.raises(LockLost):
        node.finish(run_of(schedule).perform(two_steps), 10.1)


@pytest.mark.parametrize("work, wanted_s", [(lambda r: r.sleep(3), 4), (overlapping, ALL_DONE_S)])
def test_a_board_gives_way_once_in_a_run(node, schedule, work, wanted_s):
    async def function(run):
        await work(run)
        raise GiveWay

    first, second = run_of(schedule), run_of(schedule)
    node.finish(first.perform(function))
    node.finish(second.perform(function))

    assert (first.result, first.life.wanted_s) == ("running", wanted_s)
    assert second.result == "failed"


def resumed(node, schedule, done_s, place):
    node[b"_step/a"] = json.dumps(place).encode()
    run = run_of(schedule, done_s, booked_s=99)
    node.finish(take_over(run))
    return run


@pytest.mark.parametrize(
    "function, done_s, place, max_on_s, seconds, shortfall",
    [
        (two_steps, 10, None, 0, 10, SHORT),
        (two_steps, 15, [1, 1, 2, 32, 20000, 8000], 15, 5, ""),
        (two_steps, 15, [1, 1, 2, 32, 18000, 6000], 0, 3, ""),
        (two_steps, 15, [1, 1, 2, 32, 20000, 8000], 14, 0, "max_on_s"),
        (two_steps, 15, [1, 1, 2, 33, 20000, 8000], 0, 0, "another place"),
        (two_steps, 15, [1, 9, 2, 32, 20000, 8000], 0, 0, "wasn't recorded"),
        (two_steps, 10, [1, 1, 2, 33, 20000, 8000], 0, 10, SHORT),
        (two_steps, 24, [1, 1, 2, 32, 20000, 8000], 0, 0, SHORT),
        (two_steps, 26, [1, 1, 2, 32, 20000, 8000], 0, 0, ""),
        (two_steps, 21, [1, 1, 1, 1, 12000, 12000], 0, 0, SHORT),
        (two_steps, 24, [1, 1, 2, 32, 20000, 8000], 19, 0, "max_on_s"),
        (two_steps, 24, [1, 1, 3, 32, 23000, 3000], 0, 0, "nothing was left"),
        (lambda run: run.sleep(8), 10, None, 0, 0, SHORT),
        (pulse_at_the_end, 15, [1, 1, 1, 1, 12000, 12000], 0, 0, "nothing was left"),
        (pulse_before_a_step, 10, None, 0, 20, SHORT),
        (two_steps, ALL_DONE_S, None, 0, 0, "overlap"),
        (overlapping, 1, None, 0, 0, "overlap"),
    ],
)
def test_where_a_run_goes_on(node, schedule, function, done_s, place, max_on_s, seconds, shortfall):
    having(Output(schedule.job, schedule.job), max_on_ms=1000 * max_on_s)
    run = resumed(node, schedule, done_s, place)

    assert node.seconds_for(run.perform(function)) == seconds
    assert shortfall in run.life.reason and run.result == ("cut" if shortfall else "done")
    assert shortfall or run.seconds() in (18, 20)


@pytest.mark.parametrize(
    "bookings, tally, is_full, proof_s, known_s, result",
    [
        ([34], None, False, 0, 24, "done"),
        ([12], None, False, 0, 20, "done"),
        ([12, 12], None, False, 0, 20, "done"),  # The first takeover wasn't recorded.
        ([12, 22], None, False, 0, 10, "cut"),
        ([12, 36], None, False, 0, 16, "done"),
        ([22], [1, 1], False, 0, 10, "cut"),
        ([12], [1, 9], False, 0, 20, "done"),
        ([12], [2, 1, 0, 0, 0, 1, 0], False, 0, 20, "cut"),
        ([12], [2, 9, 0, 0, 0, 1, 0], False, 0, 20, "done"),
        ([12], [2, 1, 11000, 0, 0, 0, 0], False, 0, 29, "done"),  # A board has given way.
        ([12], [2, 1, 0, 0, 0, 0, 0], True, 0, 20, "done"),
        ([12], None, True, 0, 20, "done"),  # The next booking stores the tally.
        ([34], None, False, 20, 24, "done"),
        ([34], None, False, 25, 0, "cut"),
    ],
)
def test_the_records_must_prove_half_of_a_step(
    node, schedule, bookings, tally, is_full, proof_s, known_s, result
):
    if tally:
        node[b"_again/a"] = json.dumps(tally).encode()
    node.faults[b"_again/a"] = [FULL] * is_full
    Output(schedule.job, schedule.job).proof_ms = 1000 * proof_s
    for done_s in bookings:
        run = resumed(node, schedule, done_s, [1, 1, 1, 1, 30000, 30000])

    node.finish(run.perform(lambda run: run.sleep(30)))

    assert (run.result, run.seconds() - run.life.lost_ms // 1000) == (result, known_s)


def test_a_place_is_stored_only_after_the_tally(node, schedule):
    run = run_of(schedule)
    run.life.step_place = 1, 1, 30000, 30000
    node.faults[b"_again/a"] = [FULL]

    node.finish(book(run))
    assert b"_step/a" not in node.sent
    node.finish(book(run))
    assert b"_step/a" in node.sent


def test_a_shortfall_is_stored_for_the_next_board(node, schedule):
    run = run_of(schedule)
    node.finish(book(run))
    run.fall_short("dry")
    node.finish(book(run))
    node.finish(book(run))

    assert resumed(node, schedule, 12, None).life.reason and node.sent.count(b"_again/a") == 3


@pytest.mark.parametrize("outputs, result", [(1, "cut"), (0, "")])
def test_a_replay_may_not_wait_long_while_an_output_is_kept_off(node, schedule, outputs, result):
    run = resumed(node, schedule, 5, None)
    node.start(run.perform(lambda run: asyncio.sleep(99)))
    node.run(0.1)
    assert not any(run.switch(Output(run.job, run.job), True) for _ in range(outputs))

    for _ in range(11):
        assert not run.result
        node.finish(book(run))

    assert run.result == result


def test_a_marked_lead_time_is_repeated_before_the_pump_starts(node, schedule):
    valve, pump, seen = Output(schedule.job, schedule.job), Output(schedule.job), []
    run = resumed(node, schedule, 6, [1, 1, 2, 34, 9000, 5000])

    async def function(run):
        await run.sleep(4, repeat=True)
        pump.owners.append(run.job)
        await run.sleep(5)

    node.start(run.perform(function))
    for _ in range(7):
        node.run(1.01)
        node.finish(book(run))
        seen.append(valve.is_active + pump.is_active)
        assert run.switch(pump, True) == (seen[-1] == 2)

    assert seen == [1, 1, 1, 2, 2, 2, 0]


def test_a_finished_step_that_has_been_lengthened_is_no_overrun(node, schedule):
    valve = having(Output(schedule.job, schedule.job), max_on_ms=5000)
    run = resumed(node, schedule, 6, [1, 1, 2, 31, 9000, 5000])

    async def function(run):
        await run.sleep(60)
        valve.owners.clear()
        await run.sleep(5)

    assert node.seconds_for(run.perform(function)) == 3 and run.result == "done"
