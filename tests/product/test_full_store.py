"""A full store keeps no job from its keys, and its refusal of a write is certain."""

from contextlib import contextmanager, suppress
from dataclasses import replace

import pytest

from host_tools.client import NotCommitted, Unknown
from host_tools.client.reports.overview import usage_of
from host_tools.folders import FIRMWARE
from host_tools.ops.deploy.checks import new_jobs
from host_tools.simulation import Simulation
from host_tools.toolchain.analysis.estimate import describe
from raft.state import kv
from tests.product.harness.pump import Pump, cluster
from tests.product.harness.scenes import HEAD, SIX, SNTP, STEADY, running, said, set_date, until

pytestmark = pytest.mark.slow
FILLINGS = pytest.mark.parametrize("sizes", [(40, 0), (1000, 100, 0)], ids=["short", "long"])
ZONES = """
async def water(run):
    relay.on()
    await run.sleep(90)

for zone in range(%d):
    node.schedule("zone%%d" %% zone, at="%%d:00" %% (6 + zone), lock="pump", resume=True)(water)
"""
WRITER = """
async def write():
    client = node.client()
    while await client.get(b"go") != b"1":
        await asyncio.sleep(1)
    for number in range(60):
        try:
            await client.put(b"new/%d" % number, b"x")
        except Exception as e:
            print("outcome", type(e).__name__)

if node.id > 10:
    node.beside("write", write)
"""


def fill(client, sizes, prefix=""):
    for size in sizes:
        with pytest.raises(NotCommitted, match="full"):
            for number in range(1000):
                client.put(f"{prefix}{size}.{number}", bytes(size))


@contextmanager
def without_jobs(folder):
    """Three small boards, shortly before six o'clock."""
    (folder / "apps").mkdir()
    app = folder / "apps" / "pump.py"
    app.write_text(HEAD + "node.run()\n")
    described = replace(cluster(options={"max_on_s": 300}), clock=SNTP)
    with Simulation(described, 1) as simulation:
        pump = Pump(simulation, 0, app=app)
        set_date(pump, SIX - 150)
        pump.start()
        simulation.run(10)
        with pump.computer.client() as client:
            client.timeout = 20
            yield pump, client


def deploy(pump, folder, program, firmwares=(FIRMWARE,) * 3, **config):
    app = folder / "apps" / f"zones{len(list((folder / 'apps').iterdir()))}.py"
    app.write_text(HEAD + program + "node.run()\n")
    for board, firmware in zip(pump.boards, firmwares, strict=True):
        board.cut_power()
        board.deploy(pump.simulation.config(board.id) | config, app, firmware)
        board.restore_power()
        pump.simulation.run(15)


def assert_a_run_is_resumed(pump, client):
    cut_the_next_run(pump)

    run = client.job_history("zone0")[0]
    assert run.result == "done" and "resumed" in run.reason
    assert not said(pump, " overfull ")


def cut_the_next_run(pump):
    holder = until(pump, pump.holder, 600)
    pump.simulation.run(40)
    pump.inflict("cut_power", holder, 3000)
    pump.simulation.run(100)


@FILLINGS
def test_a_job_that_comes_to_a_full_store_is_resumed(tmp_path, sizes):
    with without_jobs(tmp_path) as (pump, client):
        fill(client, sizes)
        deploy(pump, tmp_path, ZONES % 1)

        assert_a_run_is_resumed(pump, client)


def test_an_exclusive_job_that_comes_to_a_full_store_has_its_holds_and_time_on(tmp_path):
    with without_jobs(tmp_path) as (pump, client):
        fill(client, (1000, 100, 0))
        deploy(pump, tmp_path, STEADY)
        cut_the_next_run(pump)

        assert pump.holder() and client.get("_hold/pump") and client.get("_on/0/pump")


def test_deploy_counts_the_keys_of_the_jobs_that_are_new(tmp_path):
    def lacking(zones):
        (app := tmp_path / "new.py").write_text(HEAD + ZONES % zones + "node.run()\n")
        keys = new_jobs.missing_keys(client, [describe(app, pump.simulation.config(1)["app"], 1)])
        return new_jobs.lacking_bytes(usage_of(client.statuses()), keys)

    with without_jobs(tmp_path) as (pump, client):
        deploy(pump, tmp_path, ZONES % 3)
        fill(client, (1000, 100, 0))

        assert lacking(3) == lacking(4) == 0 < lacking(5)


@FILLINGS
def test_many_schedules_have_their_keys_before_their_first_runs(tmp_path, sizes):
    with without_jobs(tmp_path) as (pump, client):
        for program in "", ZONES % 10:
            deploy(pump, tmp_path, program, room_kb=16, state_kb=16)
        fill(client, sizes)

        assert len(client.keys("_step/")) == len(client.keys("_again/")) == 10
        assert_a_run_is_resumed(pump, client)


def test_the_prefixes_of_jobs_give_no_more_room_than_the_last_release_holds(tmp_path, released):
    with without_jobs(tmp_path) as (pump, client):
        fill(client, (1000, 100, 0))
        fill(client, (600, 0), "_step/")
        for board in pump.boards:
            assert -kv.JOB_BYTES <= board.node.own_kv.free() < 100 - kv.JOB_BYTES
        keys = client.keys("")

        deploy(pump, tmp_path, "", [released] * 3)

        assert client.keys("") == keys and not said(pump, " overfull ")


def test_a_job_has_its_keys_beside_the_last_release_and_after_a_rollback(tmp_path, released):
    with without_jobs(tmp_path) as (pump, client):
        fill(client, (1000, 100, 0))
        deploy(pump, tmp_path, ZONES % 1, [FIRMWARE, FIRMWARE, released])
        if client.leader != 1:
            client.transfer(1)
        assert_a_run_is_resumed(pump, client)

        deploy(pump, tmp_path, ZONES % 1, [released] * 3)
        client.run_job("zone0")
        cut_the_next_run(pump)

        assert [run.result for run in client.job_history("zone0")] == ["done", "done"]
        assert not said(pump, " overfull ")


def test_a_refusal_is_certain_although_datagrams_are_lost(tmp_path):
    with running(tmp_path, WRITER, has_client=True) as pump, pump.computer.client() as client:
        client.timeout = 20
        client.put("go", "0")
        fill(client, (1000, 100, 0))
        pump.simulation.network.lost = 100
        for number in range(60):
            with pytest.raises(NotCommitted, match="full"):
                client.put(f"new/{number}", "x")
        client.put("go", "1")
        until(pump, lambda: len(said(pump, "outcome")) == 60, 300)

        assert len(said(pump, "outcome NotCommitted")) == 60 and not client.keys("new/")


@pytest.mark.parametrize("is_old", [False, True], ids=["new_leader", "old_leader"])
def test_the_outcome_is_true_while_room_comes_and_goes(tmp_path, released, is_old):
    with without_jobs(tmp_path) as (pump, client):
        deploy(pump, tmp_path, "", [released if is_old else FIRMWARE] * 3)
        client.put("room", "")
        with suppress(NotCommitted, Unknown):
            for number in range(1000):
                client.put(f"{number:04}", "")
        network, outcomes = pump.simulation.network, {}
        network.lost, network.doubled, network.late = 200, 100, 100

        async def churn():
            async with pump.computer.async_client(20) as other:
                while True:
                    with suppress(NotCommitted, Unknown):
                        await other.delete("room")
                        await other.put("room", "")

        task = pump.computer.start(churn())
        for number in range(100, 200):
            key = f"k{number}"
            with suppress(Unknown):
                try:
                    client.put(key, "")
                    outcomes[key] = True
                except NotCommitted:
                    outcomes[key] = False
                assert client.delete(key) == outcomes[key]
        task.cancel()

        assert set(outcomes.values()) == {True, False} and (is_old or len(outcomes) == 100)


def test_a_leader_logs_its_apps_long_value_without_a_copy_in_its_own_step(tmp_path):
    """A heap without a hole for that copy would end the node, and not only the app's write."""
    app = """
    @node.leader_only
    async def write():
        log, restamped = node.core.log, node.core.log.restamped
        log.restamped = lambda data, now: check(data, restamped(data, now))
        await node.client().put(b"long", bytes(range(250)) * 4)
        print("read back", await node.client().get(b"long") == bytes(range(250)) * 4)

    def check(data, stamped):
        if len(data) > 1000:
            print("in place", stamped is data)
        return stamped
    """
    with running(tmp_path, app) as scene:
        until(scene, lambda: said(scene, "read back True"))

        assert said(scene, "in place True") and not said(scene, "in place False")
