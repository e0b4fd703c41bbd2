"""A real node's reading in raftctl, in the view, and through a real Mosquitto."""

import json
from contextlib import closing

import pytest

from host_tools.ops.deploy.checks.settings import tidy
from host_tools.ui.web.owner import Owner
from tests.host_tools.cli.running import LONG, run
from tests.support.processes.bridged import UNAVAILABLE, need_mosquitto, rigged
from tests.support.project.projects import HEAD

APP = """
air = node.reading("air", unit="°C", max_age_s=20)

@node.task
async def measure():
    while True:
        air.report(node.dict("sensor").local("c", None))
        await asyncio.sleep(1)

node.run()
"""
FIELDS = {"name": "air", "unit": "°C", "min": None, "max": None, "max_age_s": 20}


@pytest.mark.slow
def test_a_reading_is_shown_until_its_sensor_dies_and_goes_with_its_app(tmp_path):
    need_mosquitto()
    (app := tmp_path / "frost.py").write_text(HEAD + APP, "utf-8")
    with rigged(tmp_path, 1) as rig, closing(Owner(rig.file, lambda board: None, str)) as owner:
        rig.configure("", "status_s = 5")
        rig.nodes.start(1, options=["--app", str(app)])
        rig.start_bridge()
        rig.until_shown("Air", UNAVAILABLE)
        rig.client.put("sensor/c", "-2.5")
        rig.until_shown("Air", "-2.5")
        assert ["reading", FIELDS, -2.5] in owner.reply("state", "", "")
        assert all("-2.5 °C" in run(rig.file, c, *LONG).stdout for c in ("status", "readings"))

        rig.client.delete("sensor/c")
        rig.until_shown("Air", UNAVAILABLE)
        listed = json.loads(run(rig.file, "readings", "--json", *LONG).stdout)
        assert listed == [FIELDS | {"value": None, "source": None, "boards": [1]}]

        rig.nodes.stop()
        rig.start_nodes()  # without the app
        rig.until_shown("Air", None)
        assert rig.client.keys("_readings/")
        tidy(rig.cluster, {1: None})
        assert not rig.client.keys("_readings/")
