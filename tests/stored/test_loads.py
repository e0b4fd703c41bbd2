"""What a release has stored about loads that have failed, under today's firmware."""

import json

import pytest

from host_tools.ops.backup.internal_keys import is_internal
from host_tools.raftlib import overruns
from host_tools.testing import Project
from tests.stored.contents import FIRST_OVERRUN, OVERRUN, REPAIRED
from tests.stored.formats import opens
from tests.stored.images import nvs_in, unpack

pytestmark = pytest.mark.slow


@pytest.fixture
def project(release, tmp_path):
    folder = unpack(release, "loads", tmp_path)
    with Project(folder, check=False) as project:
        board = project._simulation.boards[1]
        board.cut_power()
        board.flash.data[:] = (folder / "1.flash").read_bytes()
        board.nvs["raft"] = nvs_in((folder / "1.json").read_bytes())
        board.restore_power()
        yield project


@opens("holds 2")
def test_a_job_that_overruns_have_stopped_waits_for_its_owner(project):
    project.run(minutes=11)  # longer than any rest
    assert not project._observer.periods(OVERRUN, 1)
    assert f"pin {OVERRUN}" in project.health()["text"]

    project._client.unpause_job("fill")

    project.wait_for(lambda: project._observer.periods(OVERRUN, 1))


@opens("holds 3")
def test_a_first_overrun_keeps_its_hours_and_a_second_stops_the_job(project):
    assert overruns.counting_h(project.get("_hold/drip")) == overruns.WEEK_H - 1

    project.set("settings/stuck", True)
    project.run(minutes=3)

    assert len(project._observer.periods(FIRST_OVERRUN, 1)) == 1
    assert overruns.stopping_pin(project.get("_hold/drip")[overruns.OWNER_S]) == FIRST_OVERRUN


@opens("repair 1")
def test_a_repair_names_its_pin_and_is_no_key_of_the_user(project):
    key = b"_proof/%d/mist" % REPAIRED

    value = project._client.get(key)

    assert is_internal(key, value) and json.loads(value)[2] == 1 << REPAIRED
