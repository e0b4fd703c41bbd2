"""A restore by the steps of manual/members.md. Judged by the pins."""

import pytest

from host_tools.config import export_file
from host_tools.ops.backup.restore import Import, exported
from raft.app.locks.hold_format import encoded_holds
from tests.product.harness.observers import relay_periods
from tests.product.harness.scenes import SIX, running, until

pytestmark = pytest.mark.slow
APP = """
dose_s = node.setting("dose_s", 6)
@node.%s
async def dose(run):
    relay.on()
    await asyncio.sleep(dose_s.value)
"""
SCHEDULE, EXCLUSIVE = 'schedule("pump", every_s=10)', 'exclusive("pump")'


def restore(client, file):
    plan = Import(client, export_file.loads("file", file), True, (), False)
    for step in plan.steps:
        plan.apply(step)
    return plan


@pytest.mark.parametrize("job", [SCHEDULE, EXCLUSIVE])
def test_no_job_runs_before_its_pause_and_its_settings_are_back(tmp_path, job):
    with running(tmp_path, APP % job) as pump, pump.computer.client(30) as client:
        simulation = pump.simulation
        until(pump, pump.holder)
        client.put("settings/dose_s", "1")
        client.pause_job("pump")
        file = export_file.dumps(exported(client, b""))
        for board in pump.boards:
            board.cut_power()
            board.erase()
        erased_at = simulation.now

        for board in pump.boards:
            board.deploy(simulation.config(board.id))
            board.restore_power()
        simulation.run(15)
        with pump.computer.client(30) as importer:  # `client` has a session of the old cluster.
            assert not importer.keys("")
            assert restore(importer, file).steps[0].key == b"_hold/pump"
        pump.start()
        simulation.run(40)
        assert all(period.start <= erased_at for period in relay_periods(pump.boards, 0))

        with pump.computer.client(30) as owner:
            assert owner.unpause_job("pump")
        until(pump, pump.holder)
        until(pump, lambda: not pump.holder(), 1.5)


def test_an_import_brings_back_a_first_overrun_and_stops_no_run(tmp_path):
    with running(tmp_path, APP % SCHEDULE, 1) as pump, pump.computer.client() as client:
        until(pump, pump.holder)
        client.put("_hold/pump", encoded_holds([1, 1000, 0, 0, 0, 0, 750, 0, 0, 0, 0]))
        file = export_file.dumps(exported(client, b""))
        assert not client.unpause_job("pump") and not client.jobs()[0].overrun_counts_s

        assert restore(client, file).steps[0].key == b"_hold/pump"

        (job,) = client.jobs()
        assert (job.overrun_counts_s, job.paused_s) == (50 * 3600, 0)
        assert job.result != "stopped"
        assert b"_hold/pump" not in [step.key for step in restore(client, file).steps]


def test_an_import_stops_a_run_and_never_shortens_a_pause(tmp_path):
    with running(tmp_path, APP % SCHEDULE, 1) as pump, pump.computer.client() as client:
        until(pump, pump.holder)
        unpaused = export_file.dumps(exported(client, b""))
        client.pause_job("pump", 600)
        paused = export_file.dumps(exported(client, b""))
        client.pause_job("pump")

        assert [*restore(client, paused).longer_pauses] == [b"_hold/pump"]
        assert not restore(client, unpaused).pauses
        assert client.jobs()[0].paused_s is None

        until(pump, lambda: not pump.holder())
        client.unpause_job("pump")
        until(pump, pump.holder)
        restore(client, paused)
        until(pump, lambda: not pump.holder(), 2)
        assert client.jobs()[0].paused_s == 600


@pytest.mark.parametrize("value", [b"18", b"1 6-22 30"], ids=["free", "held"])
def test_a_value_that_looks_like_a_lock_comes_back_unchanged(tmp_path, value):
    with running(tmp_path, "", 1) as pump, pump.computer.client(30) as client:
        client.put("plain", value)
        file = export_file.dumps(exported(client, b""))
        client.delete("plain")

        restore(client, file)

        assert client.get("plain") == value


@pytest.mark.parametrize("when", ["every_s=600", "at='6:00, 6:10'"])
def test_a_deleted_record_repeats_no_run(tmp_path, when):
    with running(tmp_path, APP % f'schedule("pump", {when})', 1, date=SIX - 20) as pump:
        until(pump, pump.holder)
        pump.simulation.run(10)
        with pump.computer.client() as client:
            assert client.delete("_jobs/pump")

        assert not pump.simulation.run(570, pump.holder) and until(pump, pump.holder, 60)
