"""Generated apps: a few seeds, and a computer among the boards."""

import pytest

from tests.product.generated.apps import App, Program, Step
from tests.product.generated.garden import Garden
from tests.product.generated.seeds import simulate

REPLAY = "python -m tests.product --generated --seed %d --trace"


@pytest.mark.slow_variants
@pytest.mark.parametrize("seed", range(1, 4))
def test_a_few_seeds_pass(seed):
    result = simulate(seed)

    assert not result.failure, REPLAY % seed
    assert any(what.startswith("runs") and times for what, times in result.happened.items())


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4, 24))
def test_more_seeds_pass(seed):
    assert not simulate(seed).failure, REPLAY % seed


@pytest.mark.slow
@pytest.mark.parametrize("pump, lost_runs", [("lock=", 0), ("with", 1)])
def test_a_computer_leaves_a_schedule_with_a_shared_pump_for_good(pump, lost_runs):
    app = App((Program("p1", (Step("pause", (), (5,)),), 20, pump=pump, rotate=True),), computer=1)
    with Garden(1, app, 1, 1) as garden:
        garden.start(garden.boards[:1])
        garden.run(8)
        garden.start(garden.boards[1:])
        runs = garden.diary.runs["p1"]
        assert garden.run(120, lambda: len(runs) > 4)

        assert [run.result for run in runs[lost_runs:4]] == ["done"] * (4 - lost_runs)


def test_a_computer_is_no_spare_for_a_shared_pump():
    app = App((Program("p1", (Step("pause", (), (5,)),), 20, pump="lock="),), computer=3)
    with Garden(1, app, 3, 0) as garden:
        garden.start(garden.boards[2:])
        garden.run(3)

        assert garden.boards[2].node.known_jobs[b"pump"].state == "declined"
