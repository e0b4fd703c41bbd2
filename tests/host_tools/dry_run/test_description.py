"""What a dry run records feeds the plan and the comparison of outputs."""

import json
from dataclasses import replace

import pytest

from host_tools import dry_run
from host_tools.config import cluster
from host_tools.ops.deploy.checks import apps
from host_tools.ops.deploy.judging.job_check import JobTracker
from host_tools.ops.memory import board_plan
from tests.support.clients.backups import raftctl
from tests.support.project import projects
from tests.support.project.dry_runs import CLOCK, daily

pytestmark = pytest.mark.usefixtures("unlinked")

ZONES = """
class Zone:
    def __init__(self, pin):
        self.name = "zone{}".format(pin)
        self.valve = node.output(pin, self.name, active_low=LOW)
        node.schedule(self.name, every_s=86400)(self.water)
    async def water(self, run):
        await run.sleep(60)
zones = list(map(Zone, sorted(node.settings["pins"])))
"""


def project(folder, app, pins=(16, 17)):
    file = projects.make(folder, app, 3, CLOCK) / "cluster.toml"
    file.write_text(file.read_text().replace("\n[app]\n", f"\n[app]\npins = {list(pins)}\n"))
    return file


def test_a_sound_app_is_recorded(tmp_path):
    loaded = cluster.load(project(tmp_path, daily("await run.sleep(5)")))

    (outcome,) = dry_run.run(loaded, [replace(loaded.nodes[1], board="esp32_generic")]).values()

    assert outcome.recording.tried == {"a"} and not outcome.mistakes + outcome.warnings


def declared(file):
    loaded = apps.record(cluster.load(file), dry_run.run)[0]
    return board_plan.declared(loaded, loaded.nodes[1])


def outputs(file):
    return declared(file).outputs


@pytest.mark.slow
def test_computed_declarations_are_planned_and_compared(tmp_path):
    def planned(*pins):
        file = project(tmp_path, "LOW = True" + ZONES, pins)
        return json.loads(raftctl(file, "deploy", "--check", "--json").stdout)[0]["node"]

    one, three, two = planned(16), planned(16, 17, 18), planned(16, 17)

    assert three - two == two - one > 1000
    assert outputs(tmp_path / "cluster.toml") == {(16, "zone16", 1), (17, "zone17", 1)}
    app = declared(tmp_path / "cluster.toml")
    assert JobTracker(app).untried == {"zone16", "zone17"} and not [*JobTracker(app).advice()]


@pytest.mark.slow
def test_what_depends_on_an_imitated_input_is_counted_but_not_believed(tmp_path):
    file = project(tmp_path, "LOW = machine.Pin(4).value()" + ZONES)

    assert outputs(file) == {(None, None, None)}
    assert declared(file).counts["schedule"] == 2


@pytest.mark.slow
def test_the_sources_describe_an_app_that_cannot_run_here(tmp_path):
    app = "import lacking\ndef zone(p): node.output(p, 'a')\n"
    app += "for pin in node.settings['pins']: zone(pin)"

    assert outputs(project(tmp_path, app)) == {(16, "a", 0), (17, "a", 0)}
