"""The states of one taking of a lock."""

import asyncio
from contextlib import suppress
from types import SimpleNamespace

import pytest

from raft.app.locks.job import Job
from raft.app.locks.locking import WAITING, LockLost, Taking
from raft.state.counters import holder_in
from tests.firmware.locks.bench import FULL, OUTAGE, assert_has, having


async def use(taking, seconds=0, then=lambda: None):
    async with taking:
        await asyncio.sleep(seconds)
        then()


@pytest.fixture
def taking(node):
    return Taking(node, b"a", 4)


@pytest.mark.parametrize(
    "value, holder",
    [(b"3 2-01 9", (3, 2, 9)), (b"3 2 9", (3, 0, 9)), (b"3 pc-1 9", (3, 0, 9)), (b"x", (0, 0, 0))],
)
def test_only_a_boards_owner_names_a_board(value, holder):
    assert holder_in(value) == holder


@pytest.mark.parametrize("key, ttl_s", [(b"a", 1), (b"a", 2.5), (b"a" * 65, 4)])
def test_bad_arguments_are_refused(node, key, ttl_s):
    with pytest.raises(ValueError):
        Taking(node, key, ttl_s)


def test_a_lock_is_renewed_and_given_back(node, taking):
    node.runner = SimpleNamespace(on_stop=None)

    node.finish(use(taking, 9))

    assert node[b"a"] == b"1" and not node.takings and node.runner.on_stop


@pytest.mark.parametrize(
    "is_client, changes, seconds, requests",
    [
        (False, {}, 6, 2),
        (False, {2: b"1"}, 2, 2),
        (False, {1: None}, 5, 4),
        (True, {1: None}, 5, 4),
        (False, {2: b"1 2-0 9"}, 9, 2),
        (True, {}, 6, 3),
        (True, {2.2: b"1"}, 2.5, 2),
    ],
)
def test_it_asks_when_the_lock_should_be_free(node, taking, is_client, changes, seconds, requests):
    node[b"a"], node.loop.now_s = b"1 2-0 6", 0.02
    node.put_later(b"a", changes)
    if is_client:
        node.become_client()

    assert node.seconds_for(taking.__aenter__()) == seconds
    assert len(node.sent) == requests


def test_a_task_that_only_waited_gives_nothing_back(node, taking):
    node[b"a"], taking.observer = b"1 2-0 6", Job(node, b"a")

    with pytest.raises(TimeoutError):
        node.finish(use(taking), 1)

    assert node.sent == [b"a"] and not node.takings


def test_a_grant_that_comes_too_late_is_requested_again(node, taking):
    node.faults[b"a"] = [3]

    assert node.seconds_for(taking.__aenter__()) == 3
    assert taking.left_ms() == taking.sure_ms


@pytest.mark.parametrize("error, events", [(FULL, ["lock_failed"]), (OUTAGE, [])])
def test_a_refusal_is_reported_once(node, taking, error, events):
    node.faults[b"a"], taking.observer = [error] * 3, Job(node, b"a")
    node.start(use(taking, 9))

    node.run(0.5)
    assert taking.observer.reason == str(error)
    node.run(0.5)
    assert taking.observer.reason == "" and node.events == events


def test_a_wait_ends_if_the_key_is_no_lock_or_the_node_has_stopped(node):
    node[b"a"], node.faults[b"a"] = b"text", [0, OUTAGE]
    job = Job(node, b"a")
    with pytest.raises(ValueError):
        node.finish(use(job.new_taking(4)))
    assert "not a lock" in job.reason and not node.events

    node.has_stopped = True
    with pytest.raises(RuntimeError):
        node.finish(use(Taking(node, b"b", 4)))


@pytest.mark.parametrize("faults, seconds", [([b"2 2-0 99"], 1), ([9], 2.7)])
def test_a_lost_lock_ends_its_block(node, taking, faults, seconds):
    node.faults[b"a"] = [0, *faults]

    with pytest.raises(LockLost):
        node.finish(use(taking, 9))

    assert node.loop.now_s == pytest.approx(seconds, abs=0.11)


@pytest.mark.parametrize("end", ["lose", "give_way", "abandon"])
def test_only_an_abandoned_lock_is_left_to_expire(node, taking, end):
    getattr(taking, end)("too early")
    assert_has(taking, state=WAITING, has_failed=False, is_abandoned=False)

    with pytest.raises(LockLost, match="why"):
        node.finish(use(taking, then=lambda: getattr(taking, end)("why")))
    node.run(1)

    assert (node[b"a"] == b"1") == (end != "abandon") and not node.takings


@pytest.mark.parametrize("is_lost", [False, True])
def test_an_error_passes_without_waiting_for_the_network(node, taking, is_lost):
    node.faults[b"a"] = [0, 1]

    with pytest.raises(ZeroDivisionError):
        node.finish(use(taking, then=lambda: is_lost and taking.lose("") or 1 / 0), 0.5)
    node.run(2)

    assert node[b"a"] == b"1"


def test_a_lock_that_cannot_be_given_back_is_reported(node, taking):
    node.faults[b"a"] = [0, OUTAGE]

    node.finish(use(taking))

    assert node.events == ["lock_kept"]


def test_a_stopped_node_is_sent_nothing(node, taking):
    node.finish(use(taking, then=lambda: having(node, has_stopped=True)))

    assert node.sent == [b"a"] and node.takings == [taking]


@pytest.mark.parametrize("lost, reported", [("ab", "a"), ("b", "b"), ("bc", "b")])
def test_the_outermost_lost_lock_of_a_task_is_reported(node, lost, reported):
    takings = {name: Taking(node, name.encode(), 4) for name in "abc"}

    async def nested():
        async with takings["a"]:
            await use(takings["b"], 0.05, lambda: [takings[name].lose("") for name in lost])

    node.finish(takings["c"].__aenter__())
    with pytest.raises(LockLost, match=f"of {reported}:"):
        node.finish(nested())


def test_a_task_that_ignores_its_loss_makes_the_node_fail(node, taking):
    async def stubborn():
        async with taking:
            taking.lose("")
            for _ in range(5):
                with suppress(asyncio.CancelledError):
                    await asyncio.sleep(1)

    with pytest.raises(LockLost):
        node.finish(stubborn())

    assert node.events == ["failure", "lock_lost"]


def test_a_task_can_be_cancelled_after_a_late_grant(node):
    job, node.faults[b"a"] = Job(node, b"a"), [3]
    node.loop.call_later(1, lambda: having(job, pause_s=9))

    with pytest.raises(TimeoutError):
        node.finish(use(job.new_taking(4)), 4)
