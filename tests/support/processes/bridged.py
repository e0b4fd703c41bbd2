"""Bridges as processes, between nodes on this machine and a real Mosquitto."""

import json
import signal
import sys
import time
from contextlib import ExitStack, contextmanager

from paho.mqtt import client as paho

from host_tools.client import Client
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.boards.apps.broker import HOST, IS_INSTALLED, Broker
from tests.support.processes.clusters import free_cluster
from tests.support.processes.node_process import Process
from tests.support.runner.needs import lacking

PATIENCE_S = 60.0
UNAVAILABLE = "unavailable"
ENTITIES = """
[[entity]]
key = "settings/pump"
type = "switch"
name = "Pump"

[[entity]]
key = "settings/target"
type = "number"
name = "Target"
min = 5
max = 30
step = 0.5
unit = "°C"

[[entity]]
key = "settings/mode"
type = "select"
name = "Mode"
options = ["eco", "comfort"]

[[entity]]
key = "settings/note"
type = "text"
name = "Note"

[[entity]]
key = "level"
type = "sensor"
name = "Level"
unit = "%"
"""


def need_mosquitto():
    if not IS_INSTALLED:
        lacking("Mosquitto", "install it with its clients (Debian: mosquitto mosquitto-clients)")


class Dashboard:
    """Reads discovery, availability and states as Home Assistant does. Entities go by name.

    log: (time, topic, payload) of every message. latest: topic -> payload, unless that is empty.
    """

    def __init__(self, port):
        self.log = []
        self.latest = {}
        self._client = paho.Client(paho.CallbackAPIVersion.VERSION2)
        self._client.on_connect = self._connected
        self._client.on_message = self._received
        self._client.reconnect_delay_set(0.1, 0.1)
        self._client.connect(HOST, port)
        self._client.loop_start()

    def _connected(self, client, *_):
        self.latest = {}
        client.subscribe("#")

    def _received(self, client, userdata, message):
        payload = message.payload.decode(errors="replace")
        latest = self.latest | {message.topic: payload}  # a new one: another thread reads it
        self.latest = {topic: payload for topic, payload in latest.items() if payload}
        self.log.append((time.perf_counter(), message.topic, payload))

    def close(self):
        self._client.disconnect()
        self._client.loop_stop()

    def entities(self):
        """Name -> configuration. A node's are called such as `node 1 Role`."""
        found = {}
        for topic, payload in self.latest.items():
            if topic.startswith("homeassistant/device/raft--"):
                device = json.loads(payload)
                _, node, number = device["dev"]["name"].partition(" node ")
                for config in device["cmps"].values():
                    if "name" in config:
                        name = f"{node}{number} {config['name']}".strip()
                        found[name] = {"availability": device["availability"], **config}
        return found

    def state(self, name):
        """None if there is no such entity."""
        if not (config := self.entities().get(name)):
            return None
        if any(self.latest.get(one["topic"]) != "online" for one in config["availability"]):
            return UNAVAILABLE
        return self.latest.get(config["state_topic"], "")

    def command(self, name, payload, retain=False):
        self.publish(self.entities()[name]["command_topic"], payload, retain)

    def publish(self, topic, payload, retain=False):
        self._client.publish(topic, payload, 1, retain).wait_for_publish(PATIENCE_S)

    def sent(self, topic, since=0):
        return [payload for _, at, payload in self.log[since:] if at == topic]


class Rig:
    """A broker, a dashboard, and a cluster's file. Everything that it starts ends with `stack`."""

    def __init__(self, stack, folder, nodes, more=""):
        self._stack = stack
        self.cluster = free_cluster(folder / "cluster.toml", nodes)
        self.file = self.cluster.path
        self._plain = self.file.read_text()
        self.broker = Broker(folder, more)
        stack.callback(self.broker.switch_off)
        self.broker.switch_on()
        self.dashboard = Dashboard(self.broker.port)
        stack.callback(self.dashboard.close)
        self.configure()
        self.lines = []  # of all bridges
        self.nodes = stack.enter_context(Processes(self.cluster, CPYTHON, lambda *line: None))
        self.client = stack.enter_context(Client(self.file, PATIENCE_S))

    def configure(self, entities=ENTITIES, mqtt="", port=0):
        section = f'\n[mqtt]\nhost = "{HOST}"\nport = {port or self.broker.port}\n{mqtt}\n'
        self.file.write_text(self._plain + section + entities, encoding="utf-8")

    def start_nodes(self):
        for node in self.cluster.nodes.keys() - self.nodes.nodes:
            self.nodes.start(node)

    def start_bridge(self, file=None):
        command = [sys.executable, "-m", "host_tools.cli", "bridge"]
        bridge = Process([*command, "--cluster", str(file or self.file)], lines=self.lines)
        self._stack.callback(bridge.end, signal.SIGKILL)
        return bridge

    def until(self, condition):
        end = time.monotonic() + PATIENCE_S
        while not condition():
            assert time.monotonic() < end, (self.lines, self.dashboard.log[-20:])
            time.sleep(0.01)

    def until_shown(self, name, state):
        self.until(lambda: self.dashboard.state(name) == state)

    def until_said(self, text, times=1):
        self.until(lambda: sum(text in line for line in self.lines) >= times)


@contextmanager
def rigged(folder, nodes, more=""):
    with ExitStack() as stack:
        rig = Rig(stack, folder, nodes, more)
        yield rig
        assert not any("Traceback" in line for line in rig.lines), "\n".join(rig.lines)
