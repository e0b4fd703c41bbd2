"""The stop after overruns, writes to locks, and deleted locks."""

import pytest

from host_tools.raftlib import history, hold_format, ledger
from raft.node.server import vetoes
from tests.product.generated import tanks
from tests.product.generated.tanks import FILL_S, LASTING, MAX_ON_S, Tank, simulate
from tests.product.harness.scenes import said

PLOTS = tanks.stuck, tanks.sticks_at_times, tanks.writes, tanks.deletion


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
def test_a_takeover_does_not_end_the_row(fault):
    with Tank(1, "exclusive", (3, 0), options={"max_on_s": 20}) as tank:
        tank.is_stuck = True
        tank.start()
        tank.await_flood()
        tank.run(100, tank.holder)
        tank.run(2)
        tank.inflict(fault, tank.holder(), 9000)
        tank.run(200)

        assert sum(tank.lengths_s()) < 2 * 20 + 8 and not tank.holder()


@pytest.mark.slow
def test_takeovers_do_not_stop_a_job_that_times_itself():
    with Tank(1, "exclusive", (3, 0), options={"max_on_s": FILL_S + 1}) as tank:
        tank.start()
        for count in 1, 2, 3:
            tank.run(100, tank.holder)
            tank.run(FILL_S - 0.2)
            tank.cut_power(tank.holder(), 3000)
            tank.run(16)

            assert len(said(tank, "gave_way")) == count and tank.await_fill()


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


def test_the_leader_knows_the_size_of_each_record():
    assert {prefix + b"/": size for prefix, size in vetoes.SIZES.items()} == {
        ledger.PREFIX: ledger.SIZE, ledger.MEMORY_PREFIX: ledger.MEMORY_SIZE,
        ledger.PLACE_PREFIX: ledger.PLACE_SIZE, ledger.AGAIN_PREFIX: 16,  # of its format 1
        hold_format.PREFIX: hold_format.SIZE, hold_format.ON_PREFIX: hold_format.ON_SIZE,
        history.PREFIX: history.SIZE,
    }  # fmt: skip
