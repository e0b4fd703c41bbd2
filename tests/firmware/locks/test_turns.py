"""The order in which boards take a lock."""

import pytest

from raft.app.locks.job import Job
from raft.app.locks.turns import note_holder, wait
from tests.firmware.locks.bench import having


@pytest.mark.parametrize("board, after", [(4, (1, 2, 3, 4)), (2, (3, 2)), (3, (1, 2, 3))])
def test_boards_that_were_passed_over_are_forgotten(node, board, after):
    job = having(Job(node, b"a"), holders=(1, 2, 3))

    note_holder(job, board)

    assert job.holders == after


@pytest.mark.parametrize(
    "value, is_client, seconds",
    [(b"1", False, 1.2), (b"1", True, 1.5), (b"1 2-0 9", False, 0), (None, False, 0)],
)
def test_a_board_waits_after_a_release_until_another_has_the_lock(node, value, is_client, seconds):
    node[b"a"], job = value, having(Job(node, b"a"), holders=(2, 3, 1))
    node.put_later(b"a", {1.2: b"2 3-0 9"})
    if is_client:
        node.become_client()

    assert node.seconds_for(wait(job, job.new_taking(4))) == seconds
