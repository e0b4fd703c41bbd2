"""Health and schedules of real nodes, through a real Mosquitto."""

from datetime import UTC, datetime, timedelta

import pytest

from host_tools.client.reports import schedules
from host_tools.config import bridge_settings
from host_tools.config.cluster import ClusterFileError
from tests.host_tools.bridge.garden import APP, BUTTON, CLOCK, START
from tests.host_tools.cli.running import LONG, run
from tests.support.processes.bridged import need_mosquitto, rigged
from tests.support.processes.clusters import free_cluster
from tests.support.project.projects import HEAD

ACTIONS = "".join(
    f"{BUTTON}action = {action}\n" for action in ('"stop"', '"pause"\nfor_s = 86400', '"unpause"')
)


@pytest.mark.slow
def test_a_schedule_is_shown_changed_and_started_and_a_dead_node_is_a_problem(tmp_path):
    need_mosquitto()
    (app := tmp_path / "garden.py").write_text(HEAD + APP)
    with rigged(tmp_path, 3) as rig:
        dashboard = rig.dashboard
        rig.configure(BUTTON + ACTIONS + START + CLOCK, "status_s = 5")
        for node in rig.cluster.nodes:
            rig.nodes.start(node, options=["--app", str(app)])
        bridge = rig.start_bridge()
        rig.until(lambda: "pump #1 is stopped by a bad setting" in str(dashboard.state("Health")))
        assert dashboard.state("Problem") == "ON"
        assert run(rig.file, "status", "--check", *LONG).exit_code == 1

        rig.until_shown("Start", "unknown")
        dashboard.command("Run pump #1", "PRESS", retain=True)
        dashboard.command("Run pump #1", "ON")
        rig.until_said("it must be PRESS")
        start = datetime.now(UTC).replace(second=0, microsecond=0) + timedelta(hours=5)
        dashboard.command("Start", f"{start:%H:%M}")
        rig.until_shown("Next run", start.isoformat())
        rig.until_shown("Problem", "OFF")
        rig.until_shown("Spare voters", "1")
        assert dashboard.state("Runs") == "None"
        assert "UTC, from computer" in run(rig.file, "status", *LONG).stdout

        dashboard.command("Run pump #1", "PRESS")
        rig.until(lambda: schedules.record(rig.client.get("_jobs/pump #1")).result == "done")
        dashboard.command("Run pump #1", "PRESS")
        rig.until_said("ignored a second press")
        rig.until_shown("Result", "done")

        dashboard.command("Pause pump #1 for 86400 s", "PRESS")
        rig.until_shown("Next run", "None")
        dashboard.command("Unpause pump #1", "PRESS")
        rig.until_shown("Next run", start.isoformat())
        asked = schedules.record(rig.client.get("_jobs/pump #1"))
        asked.is_requested, asked.wanted = True, 199  # for a board that doesn't exist
        rig.client.put("_jobs/pump #1", asked.encoded())
        dashboard.command("Stop pump #1", "PRESS")
        rig.until(lambda: not schedules.record(rig.client.get("_jobs/pump #1")).order_code())

        # The next bridge finds the retained press, and the job's entities.
        bridge.end()
        rig.nodes.kill(holder := int(dashboard.latest["raft/demo/job/pump-20-231/holder"]))
        rig.start_bridge()
        rig.until(lambda: dashboard.state("Holder") in map(str, rig.nodes.nodes))
        rig.until(lambda: f"node {holder} doesn't answer" in dashboard.state("Health"))
        rig.until_shown("Spare voters", "0")
        rig.until_shown("Runs", "2")  # The request that was stopped counts too.
        configs = dashboard.sent("homeassistant/device/raft--demo--job--pump-20-231/config")
        assert "" not in configs

        rig.nodes.stop()
        rig.start_nodes()  # without the app
        rig.until_shown("Holder", None)
        rig.until_shown("Problem", "OFF")


@pytest.mark.parametrize(
    ("entities", "message"),
    [
        (BUTTON * 2, "job is 'pump #1' like that of another button"),
        (BUTTON + 'action = "halt"', "must be one of run, stop, pause, unpause"),
        (BUTTON + "for_s = 60", "is the length of a pause"),
        (BUTTON.replace("job", "key"), "key is not known here"),
        (BUTTON.replace("pump", "_jobs/pump"), "must be a name"),
    ],
)
def test_a_bad_button_is_refused(tmp_path, entities, message):
    file = free_cluster(tmp_path / "cluster.toml", 1).path
    file.write_text(file.read_text() + entities)

    with pytest.raises(ClusterFileError, match=message):
        bridge_settings.load(file)
