"""The stop after overruns, writes to locks, and deleted locks."""

import pytest

from host_tools.cli.commands import jobs as jobs_command
from host_tools.client import Refused
from tests.product.generated import tanks
from tests.product.generated.tanks import FILL_S, LASTING, MAX_ON_S, Tank, simulate
from tests.product.harness.observers import relay_periods
from tests.product.harness.scenes import said

PLOTS = tanks.stuck, tanks.sticks_at_times, tanks.writes, tanks.deletion


def overrun_once(tank):
    """Return whether the pump works afterwards."""
    tank.is_stuck = True
    assert tank.await_flood()
    tank.is_stuck = False
    return tank.await_fill()


@pytest.mark.slow
@pytest.mark.parametrize("type", LASTING)
@pytest.mark.parametrize("plot", PLOTS)
def test_each_type_of_job(plot, type):
    assert not simulate(LASTING.index(type), plot=plot, type=type).failure


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2])
@pytest.mark.parametrize("plot", [tanks.stuck, tanks.writes, tanks.deletion])
def test_beside_the_release(released, plot, seed):
    assert not simulate(seed, old=released, plot=plot).failure


@pytest.mark.slow
def test_an_output_that_opts_out_is_tried_again():
    options = {"max_on_s": MAX_ON_S, "stop_on_overrun": False}
    with Tank(1, "exclusive", (1, 0), options=options) as tank:
        tank.is_stuck = True
        tank.start()

        assert all(tank.await_flood() for _ in range(3))


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["cut_power", "lose_link", "update", "interrupt"])
def test_a_takeover_does_not_clear_the_first_overrun(fault):
    with Tank(1, "exclusive", (3, 0), options={"max_on_s": 20}) as tank:
        tank.is_stuck = True
        tank.start()
        tank.await_flood()
        tank.run(100, tank.holder)
        tank.run(2)
        tank.inflict(fault, tank.holder(), 9000)
        tank.run(200)

        # The limit that two holders have reached together is no overrun.
        first, *shared, second = tank.lengths_s()
        assert (first, second) == pytest.approx((20, 20), abs=0.2) and sum(shared) < 20 + 8
        assert ("job pump", "overrun") in tank.verdict().problems


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [1, 3])
def test_takeovers_do_not_stop_a_job_that_times_itself(nodes):
    with Tank(1, "exclusive", (nodes, 0), options={"max_on_s": FILL_S + 1}) as tank:
        tank.start()
        for count in 1, 2, 3:
            tank.run(100, tank.holder)
            tank.run(FILL_S - 0.2)
            tank.cut_power(tank.holder(), 3000)
            tank.run(30, lambda count=count: len(said(tank, "max_on_s")) == count)

            assert len(said(tank, "max_on_s")) == count and tank.await_fill()
        assert tank.verdict().problems == [("job pump", "unstable")] and not said(tank, "gave_way")


@pytest.mark.slow
@pytest.mark.parametrize("event", ["blackout", "fill_store", "restore_holds"])
def test_a_first_overrun_outlasts_regular_work_and_the_stores_hardships(event):
    with Tank(1, "exclusive", (3, 0)) as tank:
        tank.start()
        overrun_once(tank)
        getattr(tank, event)()

        assert tank.await_fill() and not overrun_once(tank)


@pytest.mark.slow
@pytest.mark.parametrize("first, second", [("old", "new"), ("new", "old")])
def test_a_first_overrun_outlasts_an_upgrade_and_a_rollback(released, first, second):
    with Tank(1, "exclusive", (3, 0), old=released) as tank:
        tank.is_stuck = True
        tank.install(getattr(tank, first))
        tank.await_flood()
        tank.run(2)
        for board in tank.boards:
            tank.install(getattr(tank, second), [board])
            tank.run(3)
        tank.run(200)

        assert tank.floods() == 2 and ("job pump", "overrun") in tank.verdict().problems
        periods = relay_periods(tank.boards, 0)
        assert periods[1].start - periods[0].end >= 1000 * (2 * MAX_ON_S + 10)  # the rest


@pytest.mark.slow
def test_raftctl_shows_a_first_overrun_and_clears_it(capsys):
    with Tank(1, "exclusive", (1, 0)) as tank, tank.computer.client() as client:
        tank.start()
        overrun_once(tank)

        jobs_command._list(client, as_json=False)
        _, sentence = jobs_command._unpause(client, "pump")

        assert "a second overrun within 7d00h stops it" in capsys.readouterr().out
        assert sentence == "pump wasn't paused. Its overrun no longer counts."
        assert overrun_once(tank)


@pytest.mark.slow
def test_raftctl_names_the_overruns_that_have_stopped_a_schedule():
    with Tank(1, "schedule", (1, 0)) as tank, tank.computer.client() as client:
        tank.is_stuck = True
        tank.start()
        tank.run(300)

        with pytest.raises(Refused, match="stopped after two overruns"):
            client.run_job(tank.job)
        assert client.job_history(tank.job)[0].reason == "two overruns have stopped the job"
        assert jobs_command._unpause(client, tank.job)[1] == (
            f"The stop of {tank.job} has ended. Two overruns of pin 26 had caused it."
        )


@pytest.mark.slow
def test_a_full_store_without_the_holds_takes_the_stop():
    with Tank(1, "exclusive", (3, 0)) as tank, tank.computer.client() as client:
        tank.start()
        tank.await_fill()
        client.delete("_hold/pump")
        tank.fill_store()
        tank.is_stuck = True
        tank.run(200)

        assert tank.floods() == 2 and ("job pump", "overrun") in tank.verdict().problems


@pytest.mark.slow
@pytest.mark.parametrize("type", ["schedule", "shared"])
def test_the_run_that_stops_its_job_counts_as_cut(type):
    with Tank(1, type, (1, 1)) as tank, tank.computer.client() as client:
        tank.is_stuck = True
        tank.start()
        tank.run(120)

        started = [run.result for run in client.job_history(tank.job) if run.board]
        assert started == ["cut", "cut"]
        assert "pin 26" in next(job.reason for job in client.jobs() if job.name == tank.job)
        assert tank.verdict().problems == [(f"job {tank.job}", "overrun")]
