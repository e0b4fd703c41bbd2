"""When a job runs on one board, and what its status says."""

import asyncio
from types import SimpleNamespace

import pytest

from raft.app.locks.job import CHANGE_MS, GiveWay, Job, hold, job_of
from raft.app.locks.locking import HELD, LOST
from raft.consensus.rpc import MAX_NUMBER
from tests.firmware.locks.bench import Output, assert_has, having, hold_value


def scheduled(is_requested=True, wanted=0):
    record = SimpleNamespace(is_requested=is_requested, wanted=wanted)
    return {"schedule": SimpleNamespace(record=record)}


@pytest.mark.parametrize("rotates, numbers", [(False, [1]), (True, [1, 2, 3])])
def test_a_function_that_returns_is_called_again_only_in_turns(node, rotates, numbers):
    job, calls = having(job_of(node, b"a"), rotates=rotates), []

    async def work(number):
        assert job.task is asyncio.current_task()
        calls.append(number)
        await asyncio.sleep(1)

    node.start(hold(node, b"a", 4, work))
    node.run(4)

    assert calls == numbers and job.state == ("running" if rotates else "done")


def test_a_pause_keeps_a_job_from_starting_and_ends_it(node):
    node[b"_hold/a"], job = hold_value(APP_S=1), job_of(node, b"a")
    node[b"a"] = b"1"
    node.start(hold(node, b"a", 4, lambda number: asyncio.sleep(99)))

    node.run(1)
    assert node[b"a"] == b"1"
    node.run(4)
    assert job.state == "running" and not node.events
    node[b"_hold/a"] = hold_value(OWNER_S=9)
    node.run(3)
    assert_has(job, state="waiting", unstable_until=0)


def test_a_pause_that_comes_with_the_grant_holds(node):
    node.faults[b"a"] = [1]
    node.put_later(b"_hold/a", {0.5: hold_value(OWNER_S=9)})

    with pytest.raises(TimeoutError):
        node.finish(Job(node, b"a").new_taking(4).__aenter__(), 2)


def test_an_output_stays_on_while_another_job_wants_it(node):
    job, other = job_of(node, b"a"), job_of(node, b"b")
    outputs = [having(Output(other, *jobs), is_active=True) for jobs in ([job], [job, other])]

    job.end_work()

    assert [output.is_active for output in outputs] == [False, True]


def test_a_guard_makes_the_takings_of_its_lock(node):
    guard = SimpleNamespace(guarded_taking=lambda job, ttl_s: "guarded")

    assert having(Job(node, b"a"), guard=guard).new_taking(4) == "guarded"


@pytest.mark.parametrize("restored, age_ms", [(False, 0), (True, MAX_NUMBER)])
def test_a_node_reads_only_a_current_store(node, restored, age_ms):
    node.compaction.restored, node.age_ms = restored, age_ms

    with pytest.raises(TimeoutError):
        node.finish(Job(node, b"a").stored(b"a", False), 3)


@pytest.mark.parametrize("is_current, expected", [(None, True), (True, True), (False, False)])
def test_a_client_has_its_settings_unless_its_cache_is_behind(node, is_current, expected):
    node.become_client()
    node[b"a"], job = b"1", Job(node, b"a")
    node.cache = None if is_current is None else SimpleNamespace(is_current=is_current)

    assert job.has_settings() == expected and node.finish(job.stored(b"a", False)) == b"1"


@pytest.mark.parametrize(
    "fields, holds, seconds",
    [
        ({}, {}, 0),
        ({"pause_s": 2}, {}, 2),
        ({"pause_s": 2} | scheduled(), {}, 0),
        ({}, {"REST_S": 2}, 3.5),
        ({"pause_s": 1}, {"REST_S": 2}, 6),
        (scheduled(), {"REST_S": 2}, 0),
        (scheduled(False), {"REST_S": 2}, 3.5),
        (scheduled(wanted=2), {"REST_S": 2}, 7.5),
        (scheduled(False, 2), {"OWNER_S": 2}, 0),
        (scheduled(wanted=1) | {"benched": 1}, {}, 0),
        ({"benched": 1}, {}, 5),
        ({"fault": "no_proof"}, {}, 5),
        ({"fault": "stuck"}, {}, 0),
        ({"fault": "no_proof", "rotates": True}, {}, 0),
        ({"rotates": True, "holders": (2, 1)}, {}, 1.8),
    ],
)
def test_how_long_a_board_leaves_a_free_lock(node, fields, holds, seconds):
    node[b"a"], node[b"_hold/a"] = b"1", hold_value(**holds)
    job = having(Job(node, b"a"), **fields)

    assert node.seconds_for(job.wait_turn(job.new_taking(4))) == seconds


@pytest.mark.parametrize(
    "fields, values, changes",
    [
        ({}, b"1 2-0 10,1 2-0 12,2", 0),
        ({}, b"1 1-0 10", 0),
        ({}, b"1 2-0 10,2 3-0 12", 1),
        ({"ttl_s": 0}, b"1 2-0 10,2 1-0 12", 0),
        ({"rotates": True}, b"1 2-0 10,2 3-0 12", 0),
        ({"rotates": True}, b"1 2-0 10,2 3-0 20", 1),
        ({"rotates": True}, b"1 2-0 10,1,2 3-0 20", 0),
        (scheduled(wanted=3), b"1 2-0 10,2 3-0 12", 0),
    ],
)
def test_which_changes_of_holders_count_as_unstable(node, fields, values, changes):
    job = having(Job(node, b"a"), **{"ttl_s": 10} | fields)

    for value in values.split(b","):
        job.note_holder(value)

    assert job.unstable_until == changes * CHANGE_MS


def test_a_waiting_board_counts_the_turns_that_it_sits_out(node):
    node[b"a"], job = b"1 2-0 9", having(Job(node, b"a"), benched=2)
    node.start(job.new_taking(4).__aenter__())

    node.run(1)

    assert job.benched == 1


@pytest.mark.parametrize(
    "before, has_failed, state, error, after",
    [
        ("running", False, HELD, OSError(), "failed"),
        ("running", False, HELD, GiveWay(), "declined"),
        ("running", False, HELD, asyncio.CancelledError(), "waiting"),
        ("running", False, LOST, OSError(), "waiting"),
        ("running", True, LOST, None, "failed"),
        ("done", False, LOST, None, "waiting"),
    ],
)
def test_the_state_after_a_taking(node, before, has_failed, state, error, after):
    job = having(Job(node, b"a"), state=before)

    job.note_end(having(job.new_taking(4), has_failed=has_failed), state, error)

    assert job.state == after


def test_work_ends_although_the_guard_takes_its_outputs_away_meanwhile(node):
    job = job_of(node, b"a")
    first, second, third = (Output(job, job) for _ in range(3))
    third.switch_on()
    first.rest = lambda: setattr(second, "owners", [])  # as the guard's timer would

    job.end_work()

    assert not third.is_active and not job.owned()
