"""Which task is blamed for a leak."""

from itertools import count
from types import SimpleNamespace

import pytest

from board.app import scale
from board.record import SUPERVISED
from raft.app.schedules import pacer
from raft.app.settings import reading


@pytest.mark.parametrize(
    "name, is_blamed", [("readings", True), (pacer.TASK_NAME, False), (reading.TASK_NAME, False)]
)
def test_the_firmwares_short_tasks_are_no_suspects(monkeypatch, name, is_blamed):
    monkeypatch.setattr(scale, "free_heap", count(50_000, -3000).__next__)
    lives, mark = SimpleNamespace(starved=b""), (SUPERVISED + name).encode()
    weighing = scale.Scale(lives)

    weighing.before(mark)
    weighing.after(mark)

    assert (lives.starved == mark) == is_blamed
