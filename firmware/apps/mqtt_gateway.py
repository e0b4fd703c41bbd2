"""Joins a shared dict to an MQTT broker. The leader alone publishes and subscribes.

    "app": {"name": "mqtt_gateway", "broker": "192.168.1.10", "port": 1883, "topic": "home"}

    home/state/KEY   the value of the key `home/KEY` as JSON; retained, and empty once it is deleted
    home/set/KEY     writes that key: JSON, or else text. Don't retain these messages
    home/leader      the number of the node that is the gateway, every 5 s

In KEY, `%`, `+` and `#` are written as in a URL.
If the broker needs a login, put `username` and `password` into [mqtt_gateway] of secrets.toml.
After an outage or a failover, all keys are published again.

umqtt.simple, which an ESP32's MicroPython has built in, blocks in each call: for many seconds if
the broker's machine is off. So each call runs in a thread, and the node continues meanwhile.
"""

import json
import select
from binascii import crc32

from umqtt.simple import MQTTClient  # type: ignore[attr-defined, unused-ignore]

from raft import Node
from raft.interpreter import sleep_ms
from raft.requests import ClusterError

LOOK_MS = 100
BEAT_LOOKS = 50
RETRY_MS = 2000
TIMEOUT_S = 10  # for an answer of the broker

node = Node.from_config()
settings = node.settings
topic = settings["topic"]
user, password = settings.get("_mqtt_login", ("", ""))
shared = node.dict(topic)


@node.leader_only
async def gateway():
    published = {}  # key -> a checksum of its value at the broker
    while True:
        # All nodes have one client id: the broker drops a deposed leader when the next connects.
        client = MQTTClient(
            ("raft-" + topic).encode(), settings["broker"], settings["port"],
            user.encode() or None, password.encode(), 30,
        )  # fmt: skip
        try:
            await serve(client, published)
        except Exception as e:  # umqtt raises OSError, MQTTException, IndexError...
            node.events("mqtt", connected=0, error=repr(e))
        finally:
            await node.in_thread(close, client)  # behind a call that was cancelled, and still runs
        published = dict.fromkeys(published)  # the broker may have forgotten them
        await sleep_ms(RETRY_MS)


async def serve(client, published):
    commands = []
    client.set_callback(lambda *message: commands.append(message))
    await node.in_thread(client.connect)
    await ask(client, client.subscribe, topic.encode() + b"/set/#")
    node.events("mqtt", connected=1)
    poller = select.poll()
    poller.register(client.sock, select.POLLIN)
    looks = applied = 0
    while True:
        if looks % BEAT_LOOKS == 0:
            await publish(client, "leader", str(node.id))
        looks += 1
        if poller.poll(0):
            await node.in_thread(client.check_msg)
        while commands:
            await write(*commands.pop(0))
        if applied != node.applied:
            applied = node.applied
            await publish_changes(client, published)
        await sleep_ms(LOOK_MS)


async def publish_changes(client, published):
    for key in set(shared).union(published):
        text = json.dumps(shared[key]) if key in shared else ""
        checksum = crc32(text.encode())
        if published.get(key) != checksum:
            await publish(client, "state/" + "".join([escaped(c) for c in key]), text)
            published[key] = checksum
        if not text:
            del published[key]
        await sleep_ms(0)


async def publish(client, name, text):
    # Retained, and with an acknowledgement, so that a broker that has gone silent is noticed
    await ask(client, client.publish, (topic + "/" + name).encode(), text.encode(), True, 1)


async def ask(client, method, *args):
    client.sock.settimeout(TIMEOUT_S)  # each time: umqtt takes it away
    await node.in_thread(method, *args)


async def write(name, payload):
    try:
        key, *parts = name.decode()[len(topic) + len("/set/") :].split("%")
        for part in parts:
            key += chr(int(part[:2], 16)) + part[2:]
        try:
            value = json.loads(payload)
        except ValueError:
            value = payload.decode()
        await shared.set(key, value)
    except (ValueError, ClusterError) as e:
        node.events("mqtt", refused=repr(name), error=repr(e))


def close(client):
    if client.sock:
        client.sock.close()


def escaped(c):
    """Wildcards and control characters can't be in a topic."""
    return "%%%02X" % ord(c) if c in "%+#" or c < " " or 0x7F <= ord(c) <= 0x9F else c


node.run()
