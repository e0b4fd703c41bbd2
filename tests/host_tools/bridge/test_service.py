"""`raftctl bridge` between real nodes and a real Mosquitto."""

import asyncio
import json
import signal
import socket
import ssl
import subprocess
from contextlib import suppress

import pytest
from click.testing import CliRunner

from host_tools.bridge import connection
from host_tools.cli import main
from host_tools.client import Refused
from host_tools.config.bridge_settings import LOCK_KEY, Mqtt
from host_tools.config.free_ports import free_port
from tests.boards.apps.broker import HOST
from tests.support.processes.bridged import (
    ENTITIES,
    PATIENCE_S,
    UNAVAILABLE,
    need_mosquitto,
    rigged,
)
from tests.support.processes.founded import until_founded

pytestmark = pytest.mark.slow

PASSWORD = "correct hörse"


@pytest.fixture
def rig(tmp_path, request):
    """With one node, unless the test asks for more. They aren't started."""
    need_mosquitto()
    with rigged(tmp_path, getattr(request, "param", 1)) as made:
        yield made


def active(rig):
    """Start the nodes and a bridge, and wait until that shows the keys."""
    rig.start_nodes()
    bridge = rig.start_bridge()
    rig.until(lambda: rig.dashboard.state("Pump") not in (None, UNAVAILABLE))
    return bridge


def turn(rig, payload):
    rig.dashboard.command("Pump", payload)
    rig.until_shown("Pump", payload)


@pytest.mark.quick
def test_commands_are_checked_and_written_and_committed_values_are_shown(rig):
    rig.configure(mqtt="lock_s = 3600")  # The lock must not expire while the bridge is stopped.
    dashboard, client = rig.dashboard, rig.client
    dashboard.publish("raft/demo/switch/settings-2fpump/set", "ON", retain=True)
    bridge = active(rig)
    names = "Pump", "Target", "Mode", "Level", "Note"
    assert [dashboard.state(name) for name in names] == ["None"] * 4 + ["unknown"]

    # What isn't allowed is not written, and not shown.
    dashboard.command("Pump", "ON", retain=True)
    for topic in "switch/other/set", "sensor/level/set", "text/raftctl-2fbridge/set":
        dashboard.publish(f"raft/demo/{topic}", "ON")
    wrong = ("Pump", "on"), ("Target", "31"), ("Target", "nan"), ("Mode", "x"), ("Note", b"\xff")
    for name, payload in wrong:
        dashboard.command(name, payload)
    rig.until_said("refused the command", len(wrong))
    dashboard.command("Target", "21.5")
    rig.until_shown("Target", "21.5")
    assert client.keys() == [LOCK_KEY, "settings/target"]
    assert set(dashboard.sent("raft/demo/switch/settings-2fpump")) == {"None"}

    for name, payload, key, stored in (
        ("Pump", "ON", "pump", "true"),
        ("Target", "20", "target", "20"),
        ("Mode", "eco", "mode", '"eco"'),
        ("Note", "true", "note", '"true"'),
        ("Note", " {{ 1 + 1 }} é ", "note", '" {{ 1 + 1 }} é "'),
        ("Note", "", "note", '""'),
    ):
        dashboard.command(name, payload)
        rig.until_shown(name, payload)
        assert client.get(f"settings/{key}") == stored.encode()

    client.put("level", "73")
    rig.until_shown("Level", "73")
    client.put("level", "full")
    rig.until_shown("Level", "None")
    rig.until_said("level: 'full' is shown as unknown: it must be a number")
    client.delete("settings/pump")
    rig.until_shown("Pump", "None")

    # More changes than a node remembers
    bridge.send(signal.SIGSTOP)
    for number in range(20):
        client.put("other", b"x" * 1000)
        client.put("level", str(number))
    bridge.send(signal.SIGCONT)
    rig.until_shown("Level", "19")

    assert bridge.end() == 0
    rig.until_shown("Majority", UNAVAILABLE)
    # The bridge waits only a second for its release of the lock to be committed.
    rig.until(lambda: client.get(LOCK_KEY).isdigit())


def test_keys_and_names_stay_text_and_removed_entities_vanish(rig):
    keys = ["a/b", "a_b", "a-2fb", "a b", "+", "#", "set", "~", "{{ 1 }}", "Küche/🌡"]
    odd = "".join(f'[[entity]]\ntype = "text"\nkey = "{key}"\n' for key in keys)
    rig.configure(ENTITIES + odd)
    dashboard = rig.dashboard
    config, device = "homeassistant/device/raft--{}/config", '{"dev": {"name": ""}, "cmps": {}}'
    others = {config.format("demo2"): device, "raft/demo2/leader": "1"}
    gone = {config.format("demo--node9"): device, "raft/demo/node/9/role": "leader"}
    for topic, payload in (others | gone).items():
        dashboard.publish(topic, payload, retain=True)
    bridge = active(rig)
    for key in keys:
        dashboard.command(key, key)
        rig.until_shown(key, key)
        assert json.loads(rig.client.get(key)) == key
    entities = dashboard.entities()
    assert len({config["unique_id"] for config in entities.values()}) == len(entities)
    assert not any("template" in option for config in entities.values() for option in config)

    bridge.end()
    rig.until_shown("Pump", UNAVAILABLE)
    rig.configure()
    since = len(dashboard.log)
    active(rig)

    first, last = map(json.loads, dashboard.sent("homeassistant/device/raft--demo/config", since))
    removed = first["cmps"].keys() - last["cmps"].keys()
    assert [first["cmps"][name] for name in removed] == [{"p": "text"}] * len(keys)
    assert dashboard.entities()["Pump"]["unique_id"] == entities["Pump"]["unique_id"]
    left = gone.keys() | {entities[key]["state_topic"] for key in keys}
    rig.until(lambda: not left & dashboard.latest.keys())
    assert others.items() <= dashboard.latest.items()


def test_it_outlives_restarts_of_home_assistant_and_of_the_broker(rig):
    rig.broker.switch_off()
    rig.start_nodes()
    rig.start_bridge()
    rig.until_said("Waiting for the broker")
    rig.broker.switch_on()
    rig.until_shown("Pump", "None")
    turn(rig, "ON")

    since = len(rig.dashboard.log)
    rig.dashboard.publish("homeassistant/status", "online")
    rig.until(lambda: rig.dashboard.sent("homeassistant/device/raft--demo/config", since))
    assert rig.dashboard.sent("raft/demo/switch/settings-2fpump", since) == ["ON"]

    rig.broker.switch_off()
    rig.client.put("settings/pump", "false")
    rig.broker.switch_on()  # without any retained message
    rig.until_shown("Pump", "OFF")
    turn(rig, "ON")

    rig.dashboard.publish("raft/demo/switch/settings-2fpump", "OFF", retain=True)
    since = len(rig.dashboard.log)
    rig.until(lambda: "ON" in rig.dashboard.sent("raft/demo/switch/settings-2fpump", since - 1))


@pytest.mark.parametrize("rig", [3], indirect=True)
def test_a_killed_leader_and_a_lost_majority_show(rig):
    dashboard = rig.dashboard
    bridge = active(rig)
    rig.until(lambda: dashboard.state("node 3 Uptime").isdigit())
    until_founded(rig.client.cluster.path)
    leader = rig.client.members().leader

    rig.nodes.kill(leader)
    rig.until(lambda: dashboard.state("Leader") in map(str, rig.nodes.nodes))
    rig.until_shown("Majority", "ON")
    rig.client.put("settings/pump", "false")
    rig.until_shown("Pump", "OFF")
    turn(rig, "ON")

    rig.nodes.kill(min(rig.nodes.nodes))
    rig.until_shown("Majority", "OFF")
    rig.until_shown("Pump", UNAVAILABLE)
    assert dashboard.state("Leader") == "None"
    rig.until_shown(f"node {leader} Role", "offline")
    dashboard.command("Pump", "OFF")

    # A bridge that could never take the lock says so, too.
    bridge.end(signal.SIGKILL)
    rig.until_shown("Majority", UNAVAILABLE)
    rig.start_bridge()
    rig.until_shown("Majority", "OFF")

    rig.start_nodes()
    rig.until_shown("Pump", "ON")
    assert dashboard.state("Majority") == "ON"


def test_one_of_two_bridges_is_active_and_the_other_takes_over_at_once(rig):
    rig.configure(mqtt="lock_s = 3600")
    first = active(rig)
    availability = rig.dashboard.entities()["Pump"]["availability"]
    rig.start_bridge()
    rig.until_said("Standing by")
    turn(rig, "ON")
    assert rig.dashboard.entities()["Pump"]["availability"] == availability

    first.end(signal.SIGKILL)
    rig.until(lambda: rig.dashboard.entities()["Pump"]["availability"] != availability)
    rig.until_shown("Pump", "ON")
    turn(rig, "OFF")


def test_a_bridge_that_hung_and_its_late_will_do_not_disturb_the_successor(rig):
    rig.configure(mqtt="lock_s = 5")
    dashboard = rig.dashboard
    first = active(rig)
    presence = dashboard.entities()["Pump"]["availability"][0]
    first.send(signal.SIGSTOP)
    rig.start_bridge()
    rig.until(lambda: presence not in dashboard.entities()["Pump"]["availability"])
    rig.until_shown("Pump", "None")
    turn(rig, "ON")
    rig.client.put("settings/pump", "false")

    stood_by = sum("Standing by" in line for line in rig.lines)
    first.send(signal.SIGCONT)  # it finds that command, and must not repeat it
    rig.until_said("Standing by", stood_by + 1)
    rig.until_shown("Pump", "OFF")
    first.end(signal.SIGKILL)
    rig.until(lambda: "offline" in dashboard.sent(presence["topic"]))
    assert dashboard.state("Pump") == "OFF"
    assert rig.client.get("settings/pump") == b"false"
    turn(rig, "ON")
    rig.until(lambda: presence["topic"] not in dashboard.latest)


def test_beside_a_second_cluster_of_the_same_name_no_command_is_obeyed(rig):
    active(rig)

    def has_said(text):
        rig.dashboard.publish("raft/demo/bridge/0123abcd", "online", retain=True)
        return any(text in line for line in rig.lines)

    has_said("")
    rig.dashboard.command("Pump", "ON")
    rig.until(lambda: has_said("is ignored") and has_said("another id in [mqtt]"))
    assert rig.client.get("settings/pump") is None

    rig.dashboard.publish("raft/demo/bridge/0123abcd", "offline", retain=True)
    turn(rig, "ON")


def test_a_brokers_packet_limit_is_named(tmp_path):
    need_mosquitto()
    with rigged(tmp_path, 1, "max_packet_size 1000\n") as rig:
        rig.start_nodes()

        assert rig.start_bridge().wait() == 2
        assert "packets of up to 1,000 bytes" in rig.lines[-1]


def test_an_own_authority_needs_no_key_usage_under_a_strict_python(tmp_path, monkeypatch):
    plain, made = ssl.create_default_context, []

    def strict(cafile):
        made.append(plain())
        made[0].verify_flags |= ssl.VERIFY_X509_STRICT
        return made[0]

    async def try_to_connect():
        mqtt = Mqtt(HOST, free_port(), True, tmp_path / "ca.crt", "demo", "homeassistant", 60, 60)
        async with connection.connect(mqtt, None, "name", ("will", b"")):
            pass

    monkeypatch.setattr(ssl, "create_default_context", strict)
    with pytest.raises(connection.BrokerError, match="check host"):
        asyncio.run(try_to_connect())
    assert not made[0].verify_flags & ssl.VERIFY_X509_STRICT and made[0].check_hostname


def test_an_expired_lock_is_taken_and_a_foreign_value_is_reported(rig):
    rig.configure(mqtt="lock_s = 3600")
    rig.start_nodes()
    rig.client.put(LOCK_KEY, "7 0123abcd 0")
    active(rig)

    while rig.client.get(LOCK_KEY) != b"mine":
        rig.client.delete(LOCK_KEY)
        with suppress(Refused):  # The bridge has taken its lock again, which takes no write.
            rig.client.put(LOCK_KEY, "mine")
    rig.until_said(f"`raftctl delete {LOCK_KEY}`")
    rig.until_shown("Pump", UNAVAILABLE)
    assert rig.dashboard.state("Majority") == "ON"
    rig.client.delete(LOCK_KEY)
    rig.until_shown("Pump", "None")


@pytest.mark.parametrize(
    "reply", [b"", b"HTTP/1.1 400 Bad Request\r\n\r\n", b" \2\0\1", b" \3\0\7\0"]
)
def test_a_server_that_is_no_mqtt_5_broker_is_reported(rig, reply):
    with socket.create_server((HOST, 0)) as server:
        rig.configure(port=server.getsockname()[1])
        rig.start_bridge()
        server.settimeout(PATIENCE_S)
        with server.accept()[0] as bridge:
            bridge.recv(1000)
            bridge.sendall(reply)
        rig.until_said("MQTT 5")


def test_it_runs_on_a_credential_with_a_password_and_tls(tmp_path):
    need_mosquitto()
    for command in (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=broker "
        f"-addext subjectAltName=IP:{HOST} -keyout key.pem -out ca.pem".split(),
        ["mosquitto_passwd", "-b", "-c", "passwords", "raft", PASSWORD],
    ):
        subprocess.run(command, cwd=tmp_path, check=True, capture_output=True)
    port = free_port()
    guarded = f"listener {port} {HOST}\npassword_file {tmp_path}/passwords\n"
    guarded += f"certfile {tmp_path}/ca.pem\nkeyfile {tmp_path}/key.pem\n"

    def credential(role, mqtt, password):
        rig.configure(mqtt=mqtt, port=port)
        words = ["credential", "bridge", "--role", role, "--cluster", str(rig.file)]
        assert CliRunner().invoke(main, words).exit_code == 0
        secrets = tmp_path / "credentials" / "bridge" / "secrets.toml"
        own = secrets.read_text("utf-8").partition("[mqtt]")[0]
        secrets.write_text(f'{own}[mqtt]\nusername = "raft"\npassword = "{password}"\n', "utf-8")
        return rig.start_bridge(secrets.with_name("cluster.toml"))

    trusting = f'ca_file = "{tmp_path}/ca.pem"'
    with rigged(tmp_path, 1, guarded) as rig:
        rig.start_nodes()
        for role, mqtt, password, advice in (
            ("read", trusting, PASSWORD, "--role write"),
            ("write", "tls = true", PASSWORD, "certificate isn't trusted"),
            ("write", 'ca_file = "absent.pem"', PASSWORD, "absent.pem is no readable certificate"),
            ("write", trusting, PASSWORD + "!", "refuses the login"),
        ):
            assert credential(role, mqtt, password).wait() == 2
            assert advice in rig.lines[-1]

        credential("write", trusting, PASSWORD)
        rig.until_shown("Pump", "None")
        turn(rig, "ON")
        assert rig.client.get("settings/pump") == b"true"
        assert PASSWORD not in str(rig.lines) + str(rig.dashboard.log)


def test_a_missing_broker_is_named(tmp_path):
    file = tmp_path / "cluster.toml"
    assert CliRunner().invoke(main, ["init", "--desk", "--cluster", str(file)]).exit_code == 0
    result = CliRunner().invoke(main, ["bridge", "--cluster", str(file)])
    assert result.exit_code == 2 and "add a section [mqtt]" in result.output
