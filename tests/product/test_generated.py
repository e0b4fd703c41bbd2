"""Generated apps: a few seeds, and runs across versions."""

from dataclasses import replace
from itertools import pairwise

import pytest

from host_tools.folders import FIRMWARE
from tests.product import orders
from tests.product.generated.apps import App, Program, Step
from tests.product.generated.garden import Garden
from tests.product.generated.seeds import simulate
from tests.support.release import checked_out

REPLAY = "python -m tests.product --generated --seed %d --trace"
ZONES = {4: 25, 5: 25, 13: 25}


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


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    return checked_out(tmp_path_factory.mktemp("released"), "f0dcf43c") / "firmware"


@pytest.mark.slow
@pytest.mark.parametrize("after_s", [1, 30])
@pytest.mark.parametrize("is_rollback", [False, True])
def test_a_change_of_version_during_a_run_starts_nothing_twice(released, is_rollback, after_s):
    steps = tuple(Step("zone", (pin,), (seconds,)) for pin, seconds in ZONES.items())
    app = App((Program("p1", steps, 120, resume=True),), defaults=ZONES)
    before, after = (FIRMWARE, released) if is_rollback else (released, FIRMWARE)
    with Garden(1, app, 3, 0, firmware=before) as garden:
        garden.start()
        assert garden.run(30, garden.holder)
        garden.run(after_s)
        garden.deploy_in_turn(app, after)

        assert not garden.recover() and not garden.judge()
        # The release doesn't record its step, so only its first seconds can be placed.
        is_resumed = is_rollback or after_s == 1
        assert garden.diary.runs["p1"][0].result == ("done" if is_resumed else "cut")


@pytest.mark.slow
@pytest.mark.parametrize("old_boards", [1, 2])
def test_turns_stops_and_pauses_beside_the_release_overlap_nowhere(released, old_boards):
    program = Program("p1", (Step("zone", (4,), (12,)),), 20, resume=True)
    app = App((program,), defaults={4: 12})
    with Garden(old_boards, app, 3, 0, firmware=released) as garden:
        old, new = garden.boards[:old_boards], garden.boards[old_boards:]
        garden.use(replace(app, programs=(replace(program, rotate=True),)), FIRMWARE)
        garden.start(new)
        garden.use(app, released)
        garden.start(old)
        # `command` doesn't refuse what an old holder would ignore, as the tools do.
        for command in [orders.stop, orders.pause, orders.unpause] * 3:
            garden.run(25, garden.holder)
            garden.run(3)
            garden.command("p1", command)
            garden.run(15)
            if command is orders.unpause and garden.run(25, garden.holder):
                garden.cut_power(garden.holder(), 15_000)  # an old board never passes its turn
        for _ in range(6):  # Which board wins an expired lock is chance.
            if garden.run(45, garden.holder) and garden.holder() in new:
                break
            garden.cut_power(garden.holder(), 15_000)
            garden.run(25)
        garden.run(15)
        garden.judge()

        periods = sorted(garden.diary.periods[4])
        assert all(one[1] <= later[0] for one, later in pairwise(periods))
        drivers = {board for _, _, board in periods}
        assert drivers & {board.id for board in old} and drivers & {board.id for board in new}
