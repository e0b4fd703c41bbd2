"""The pauses of a job that has failed, as raft/app/locks/backoff.py describes them."""

from types import SimpleNamespace

import pytest

from raft.app.locks import backoff
from raft.app.locks.job import Job
from raft.app.locks.locking import HELD, LOST
from tests.firmware.locks.bench import assert_has, having


@pytest.mark.parametrize(
    "fields, ran_s, how, expected",
    [
        ({}, 3, "raised", {"pause_s": 6, "reason": "OSError('why')", "benched": 0}),
        ({"pause_s": 400}, 3, "raised", {"pause_s": 600}),
        ({"pause_s": 400}, 3, "declined", {"pause_s": 60, "reason": "why"}),
        ({}, 300, "raised", {"pause_s": 1}),
        ({"on_ms": 1000}, 300, "raised", {"pause_s": 60}),
        ({"on_ms": 3_600_000}, 3600, "raised", {"pause_s": 1}),
        ({}, 3600, "guard", {"pause_s": 60, "reason": "no proof"}),
        ({"rotates": True}, 3, "raised", {"benched": 2}),
        ({"rotates": True, "strikes": 4}, 3, "raised", {"benched": 8}),
    ],
)
def test_the_pause_after_a_failure(node, fields, ran_s, how, expected):
    job, node.loop.now_s = having(Job(node, b"a"), **fields), ran_s
    taking = having(job.new_taking(4), has_failed=how == "guard", loss="no proof")

    backoff.note_failure(job, taking, OSError("why"), how == "declined")
    node.run(1)

    assert_has(job, **expected)
    assert not node.holds()


@pytest.mark.parametrize("runs, holds", [(0, {"REST_S": 5}), (1, None)])
def test_an_overrun_rests_the_lock_unless_a_schedule_had_borrowed_it(node, runs, holds):
    job = Job(node, b"a")
    taking = having(job.new_taking(4), is_abandoned=True)
    job.sharers = (SimpleNamespace(shared=SimpleNamespace(taking=taking)),) * runs

    backoff.note_failure(job, taking, None, False)
    node.run(1)

    assert node.holds() == holds


def test_a_limit_that_a_former_holder_has_shortened_rests_the_lock_without_a_failure(node):
    job, node.loop.now_s = having(Job(node, b"a"), state="running"), 9
    taking = having(job.new_taking(4), state=HELD)
    taking.is_excused = True
    taking.abandon("pin 26")

    job.note_end(taking, LOST, None)
    node.run(1)

    assert_has(job, state="waiting", pause_s=0)
    assert node.holds() == {"REST_S": 22} and not node.events


def held(number, start_s, end_s):
    """The values of a lock that board 2 renews, and then releases."""
    values = {at: b"%d 2-0 %d" % (number, at + 4) for at in range(start_s, end_s)}
    return values | {end_s: b"%d" % number}


@pytest.mark.parametrize(
    "rotates, values, seconds",
    [
        (False, {0: b"1 2-0 4", 1: b"1", 3: b"2"}, 8),
        (False, {2: b"2 2-0 6"}, 11),
        (False, held(2, 1, 3), 8),
        (False, held(2, 1, 3) | held(3, 4, 6), 11),
        (False, held(2, 1, 3) | held(3, 4, 20), 25),
        (False, held(2, 1, 3) | held(3, 4, 70), 75),
        (False, held(2, 1, 99), 81.5),
        (True, held(2, 1, 20), 5),
    ],
)
def test_how_other_holders_lengthen_a_pause(node, monkeypatch, rotates, values, seconds):
    monkeypatch.setattr(backoff, "WELL_S", 80)
    job = having(Job(node, b"a"), pause_s=5, rotates=rotates)
    node.put_later(b"a", values)

    assert node.seconds_for(backoff.pause(job, job.new_taking(4))) == seconds


@pytest.mark.parametrize("every_s, seconds", [(62, 115), (20, 703)])
def test_a_board_that_keeps_taking_the_lock_holds_no_other_back_for_good(node, every_s, seconds):
    job = having(Job(node, b"a"), pause_s=100)
    for start_s in range(1, 800, every_s):
        node.put_later(b"a", held(start_s, start_s, start_s + 2))

    assert node.seconds_for(backoff.pause(job, job.new_taking(4)), 900) == seconds
