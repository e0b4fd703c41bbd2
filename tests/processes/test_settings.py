"""Every writer of a declared setting, against a real node."""

import asyncio
import json

import pytest

from host_tools.aio import AsyncClient
from host_tools.config import cluster, keys
from host_tools.ops.deploy.checks import settings as deployment
from host_tools.toolchain.analysis.estimate import describe
from raft.remote import blocking
from tests.support.clients.backups import raftctl
from tests.support.processes.bridged import need_mosquitto, rigged
from tests.support.project.projects import HEAD

pytestmark = pytest.mark.slow

APP = """
node.setting("seconds", 30, min=1, max=600, unit="s")
node.setting("enabled", True)
node.setting("start", "06:00")
node.setting("mode", "eco", options=("eco", "comfort"))
node.run()
"""


@pytest.fixture
def rig(tmp_path):
    need_mosquitto()
    (app := tmp_path / "garden.py").write_text(HEAD + APP)
    with rigged(tmp_path, 1) as rig:
        rig.nodes.start(1, options=["--app", str(app)])
        rig.until(lambda: rig.client.get("_settings"))
        yield rig


def store_unchecked(rig, key, value):
    """As a client does that knows no declarations."""
    rig.client._command(blocking.requests.put(key, value))


def test_commands_and_clients_read_values_by_their_types(rig):
    file, get = rig.file, rig.client.get
    for key, typed, value in ("seconds", "05", b"5"), ("enabled", "False", b"false"):
        assert not raftctl(file, "put", f"settings/{key}", typed).output
        assert get(f"settings/{key}") == value
    assert "from 1 to 600 s" in raftctl(file, "put", "settings/seconds", "601", status=2).output
    assert "eco, comfort" in raftctl(file, "cas", "settings/mode", "x", "--absent", status=2).output
    raftctl(file, "cas", "settings/enabled", "off", "on")
    for word in "05", "off", "False", "1,5":
        assert "as the text" in raftctl(file, "put", "garden/other", word, status=2).stderr
    for key, word in ("garden/other", "5"), ("garden/other", '"off"'), ("lamp", "on"):
        assert not raftctl(file, "put", key, word).output

    async def write(value):
        async with AsyncClient(file) as client:
            await client.put("settings/start", value)

    asyncio.run(write("7:30"))
    with pytest.raises(ValueError, match="a time"):
        asyncio.run(write("7.30"))
    credential = keys.for_micropython(keys.issued(cluster.load(file), "test", "write"))
    small = blocking.Client(rig.cluster.client_config(credential))
    small.put("settings/mode", "Comfort")
    with pytest.raises(ValueError, match="true or false"):
        small.put("settings/enabled", "maybe")
    small.close()

    listed = json.loads(raftctl(file, "settings", "--json").stdout)
    values = {one["name"]: one["value"] for one in listed}
    assert values == {"enabled": True, "mode": "comfort", "seconds": 5, "start": "07:30"}


def test_a_new_key_that_resembles_a_setting_is_refused(rig):
    file = rig.file
    for key in (
        "seconds", "Seconds", "second", "setting/seconds", "Settings/seconds", "/settings/seconds",
        "settings.seconds", "settings_seconds", "settings/secnods", "settings/seconds_s",
        "secnods", "seconds_s", "settings/in_seconds",
    ):  # fmt: skip
        for words in ("put", key, "5"), ("cas", key, "5", "--absent"):
            assert "mean settings/seconds? " in raftctl(file, *words, status=2).stderr
        assert rig.client.get(key) is None

    raftctl(file, "put", "settings/color", "5", status=2)
    raftctl(file, "put", "seconds", "5", "--force")
    for key in "seconds", "node", "garden/second", "garden/seconds":
        assert not raftctl(file, "put", key, "6").output
    raftctl(file, "put", "settings/seconds", "601", "--force", status=2)


def test_imports_are_checked_and_a_misfit_is_reported(rig, tmp_path):
    file = rig.file
    good, bad = b'{"settings/enabled": "off"}', b'{"a": "1", "settings/seconds": 0}'
    raftctl(file, "import", "-", "--prune", stdin=good)
    assert "from 1 to 600" in raftctl(file, "import", "-", stdin=bad, status=2).output
    assert json.loads(raftctl(file, "export").stdout)["keys"] == {"settings/enabled": "false"}

    rig.client.put("settings/seconds", "500")
    (app := tmp_path / "new.py").write_text(HEAD + APP.replace("600", "60").replace("True", "None"))
    (error,) = deployment.errors(rig.client, [describe(app, {}, 1)])
    assert "is 500, but the new app needs a whole number from 1 to 60 s" in error

    store_unchecked(rig, b"settings/seconds", b"05")
    assert "setting seconds" in raftctl(file, "status", "--check", status=1).output
    assert "is '05', and must be" in raftctl(file, "settings").stdout

    deployment.tidy(rig.cluster, {1: None})
    assert not rig.client.keys("_settings/")


def test_the_bridge_makes_entities_from_the_declarations(rig):
    rig.configure("")
    bridge = rig.start_bridge()
    for name, default, command, state in (
        ("Seconds", "30", "5.0", "5"), ("Enabled", "ON", "OFF", "OFF"),
        ("Start", "06:00", "7:30", "07:30"), ("Mode", "eco", "comfort", "comfort"),
    ):  # fmt: skip
        rig.until_shown(name, default)
        rig.dashboard.command(name, command)
        rig.until_shown(name, state)
    rig.dashboard.command("Seconds", "2.5")
    rig.until_said("must be a whole number")

    bridge.end()
    store_unchecked(rig, b"settings/seconds", b"0")
    rig.start_bridge()
    rig.until_shown("Seconds", "None")
    assert "" not in rig.dashboard.sent("homeassistant/device/raft--demo--settings/config")
