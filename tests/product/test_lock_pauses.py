"""The pause of a shared lock acts as a pause of each schedule on it, even if no holder sees it."""

from contextlib import contextmanager, suppress

import pytest

from host_tools.client import NotCommitted, Refused, jobs
from host_tools.ops.backup import pauses
from host_tools.raftlib import hold_format
from tests.product.harness import orders
from tests.product.harness.scenes import SIX, running, said, until
from tests.product.test_rules import started

ZONES = """
    async def water(run):
        await run.sleep(100)

    for name, lock in ("lawn", "pump"), ("beds", "pump"), ("herbs", "pump"), ("air", "fan"):
        if node.id == 1 or name == "herbs":
            at = "7:00" if name == "herbs" else "6:00"
            node.schedule(name, at=at, lock=lock, resume=True)(water)
"""


@contextmanager
def zones(folder, nodes=1, date=SIX - 600):
    with running(folder, ZONES, nodes, date=date) as pump:
        pump.simulation.run(12)
        with pump.computer.client() as client:
            yield pump, client


def in_app(pump, name, method, *arguments):
    board = pump.boards[-1]
    command = getattr(board.node.job_control(name), method)
    board.boot.loop.call_soon(board.node.beside, "test", command, *arguments)
    pump.simulation.run(2)


@pytest.mark.slow
@pytest.mark.parametrize("way", ["host", "app", "import", "former schedule"])
def test_it_ends_running_waiting_and_requested_runs_of_a_board_that_is_off(tmp_path, way):
    with zones(tmp_path, 3, SIX - 10) as (pump, client):
        until(pump, lambda: len(started(pump)) == 2)
        orders.request_run(client, "herbs")
        if way == "former schedule":
            client.put("_jobs/pump", client.get("_jobs/herbs"))
        pump.cut_power(pump.boards[0], 15000)
        pump.simulation.run(3)
        if way == "app":
            in_app(pump, "pump", "pause", 1)
        elif way == "import":
            pause = hold_format.encoded_holds(hold_format.first_holds(1))
            pauses.restore(client, b"_hold/pump", pause)
        else:
            client.pause_job("pump", 1)
        pump.simulation.run(35)

        results = {job.name: job.result for job in client.jobs() if job.is_schedule}
        ended = {"lawn": "stopped", "beds": "skipped", "herbs": "stopped"}
        assert results == ended | {"air": "running"}
        assert client.run_job("beds")


def test_it_concerns_only_its_own_schedules_and_leaves_their_pauses(tmp_path):
    with zones(tmp_path) as (pump, client):
        for name, seconds in ("beds", None), ("pump", None), ("fan", 60):
            client.pause_job(name, seconds)
        skipping = {job.name for job in client.jobs() if job.is_schedule and job.skips_next}
        assert skipping == {"lawn", "beds", "herbs"}

        client.unpause_job("pump")
        pump.simulation.run(3)
        assert [job.name for job in client.jobs() if job.is_schedule and job.skips_next] == ["beds"]


@pytest.mark.slow
def test_requests_are_refused_exactly_while_it_lasts(tmp_path):
    with zones(tmp_path) as (pump, client):
        for seconds in 0, 0.3, 0.7, 1.2:
            client.pause_job("pump")
            with pytest.raises(Refused, match="shared lock is paused"):
                client.run_job("lawn")
            pump.simulation.run(seconds)
            client.unpause_job("pump")
            assert client.run_job("lawn")
            client.stop_job("lawn")

        client.pause_job("pump")
        in_app(pump, "lawn", "run")
        assert said(pump, "shared lock is paused")


def test_a_full_store_takes_it_before_the_first_run(tmp_path):
    with zones(tmp_path) as (_, client):
        for size in 1000, 100, 1:
            with suppress(NotCommitted):
                for number in range(1000):
                    client.put(f"{size}.{number}", bytes(size))

        client.pause_job("pump")

        assert client.unpause_job("pump")


def test_a_holder_corrects_the_lock_that_a_former_app_has_noted(tmp_path):
    with zones(tmp_path) as (pump, client):
        noted = jobs.holds_of(client, "lawn")
        client.put("_hold/lawn", client.get("_hold/air"))

        pump.simulation.run(3)

        assert jobs.holds_of(client, "lawn") == noted != jobs.holds_of(client, "air")
