"""Boards whose random number generators give the same numbers."""

from tests.product.harness.scenes import running, said, until

COUNTING = """
import raft.interpreter
visits = node.counter("visits")

@node.task
async def count():
    raft.interpreter.draw = lambda low, high: high  # Elections keep the function that they have.
    print("visit", await visits.add(wait=True))
"""


def test_each_board_has_its_own_session(tmp_path):
    with running(tmp_path, COUNTING) as scene:
        until(scene, lambda: len(said(scene, "visit ")) == 3)

        assert sorted(line.split()[-1] for line in said(scene, "visit ")) == ["1", "2", "3"]
