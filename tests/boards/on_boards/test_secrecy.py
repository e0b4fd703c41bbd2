"""No datagram of a default cluster shows what a user or an app has written.

Each test runs with `secrecy = false` too, and then finds every marked text but a log's line, which
is always encrypted.
"""

import asyncio
import re
from contextlib import suppress
from dataclasses import replace

import pytest
from click.testing import CliRunner

from host_tools.bridge.election import LeaderClient
from host_tools.bridge.session import Session
from host_tools.cli import main
from host_tools.client import Client
from host_tools.config import bridge_settings
from host_tools.config.model import ESPNOW, WIFI
from host_tools.ops import client_boards, ota, remote_logs
from host_tools.raftlib import kv
from tests.boards import callers, clients, deployed, outages
from tests.boards.bridge_hour import Broker
from tests.boards.radio import RadioBoard
from tests.boards.world import World
from tests.support.clients import world_loop

pytestmark = pytest.mark.slow

HEAP = "4096k"
LONGEST_KEY = "k" * kv.MAX_KEY
OF_APPS = {"dict", "key1", "value1", "counter", "setting", "default", "reading", "lock", "error"}
OF_USERS = {
    "key11", "value11", "put", "stored", "cas", "swapped", "added", "taken", "owner", "watched",
    "chosen", "guest", "entity", "listed",
}  # fmt: skip
BRIDGE = '\n[mqtt]\nhost = "localhost"\n[[entity]]\nkey = "MARK_entity"\ntype = "sensor"\n'


@pytest.fixture(params=["default", "secrecy off"])
def is_secret(request, monkeypatch):
    """The boards have PSRAM, since no small heap holds all that the app uses."""
    usual = deployed.cluster

    def cluster(folder, nodes, app, link=WIFI):
        described = usual(folder, nodes, app, link, "esp32_psram")
        if request.param != "default":
            described = replace(described, secrecy=False)
            described.path.write_text(described.to_toml())
        return described

    monkeypatch.setattr(deployed, "cluster", cluster)
    return request.param == "default"


def captured(monkeypatch, owner, method):
    """The list that gets the first argument of each call."""
    sent, send = [], getattr(owner, method)

    def record(self, data, *more):
        sent.append(bytes(data))
        return send(self, data, *more)

    monkeypatch.setattr(owner, method, record)
    return sent


def marks_in(sent):
    assert len(sent) > 500
    return {mark.decode() for data in sent for mark in re.findall(rb"MARK_([a-z]+\d*)", data)}


def assert_hidden(sent, is_secret, marks):
    found = marks_in(sent)
    if is_secret:
        assert not found
    else:  # A mark may be followed by any byte.
        assert "line" not in found
        assert not {mark for mark in marks if not any(one.startswith(mark) for one in found)}


def use(client):
    with client.watch("MARK_watched") as changes:
        client.put("MARK_watched", "1")
        assert next(changes).value == b"1"
    client.put("MARK_put", "MARK_stored")
    assert client.get("MARK_put") == client.local("MARK_put", 2).value == b"MARK_stored"
    assert client.cas("MARK_cas", None, "MARK_swapped") and client.add("MARK_added") == 1
    client.put(LONGEST_KEY, bytes(kv.INLINE))
    assert client.cas(LONGEST_KEY, bytes(kv.INLINE), bytes(kv.MAX_VALUE))  # the longest request
    assert client.lock("MARK_taken", "MARK_owner", 5)[0] and not client.keys("MARK_listed")
    client.put("settings/MARK_setting", "MARK_chosen")
    assert "MARK_error" in str(client.statuses())
    assert "MARK_error" in str(client_boards.status(client.cluster, 11))
    with ota.Updater(client.cluster) as updater:
        remote_logs.page(updater, 1, 0)  # From now on it keeps its lines.
        callers.sleep(4000)
        assert b"MARK_line" in remote_logs.page(updater, 1, 0).lines


def use_as_guest(file):
    with Client(file, 30) as client:
        client.put("MARK_guest", "1")
        assert "MARK_error" in str(client.statuses())


async def bridge(site):
    file, broker = site.described.path, Broker(site.world.timeline)
    async with LeaderClient(file) as client:
        await client.put("MARK_entity", "7")
        session = Session(client, bridge_settings.load(file), broker, "1", set(), print)
        with suppress(TimeoutError):
            await asyncio.wait_for(session.run(), 8)
    assert ("raft/home/sensor/MARK_entity", b"7") in broker.seen


def test_nodes_a_client_board_a_credential_and_the_bridge_by_wifi(tmp_path, monkeypatch, is_secret):
    sent = captured(monkeypatch, World, "send")
    # The bridge would ask in other threads, which can't live in the world. `use` asks instead.
    monkeypatch.setattr(client_boards, "statuses", lambda described: {})
    sections = clients.section(11, '{ name = "marked" }') + BRIDGE
    with clients.Site(tmp_path, sections, node_app="marked", heap=HEAP) as site:
        site.tolerates_failures = True
        site.until(lambda: {"keys": "4", "faults": "3"} in site.told(1, "marked"))
        site.run(6000)
        words = ["credential", "guest", "--role", "write", "--cluster", str(site.described.path)]
        assert site.do(lambda: CliRunner().invoke(main, words)).exit_code == 0

        site.ask(use)
        site.do(lambda: use_as_guest(tmp_path / "credentials" / "guest" / "cluster.toml"))
        site.do(lambda: world_loop.run(site.world, lambda: bridge(site)))

    assert_hidden(sent, is_secret, OF_APPS | OF_USERS)


def test_nodes_by_espnow(tmp_path, monkeypatch, is_secret):
    sent = captured(monkeypatch, RadioBoard, "transmit")
    monkeypatch.setattr(outages, "HEAP", HEAP)
    with outages.site_in(tmp_path, link=ESPNOW, lost=0, app="marked") as site:
        site.expected = ["MARK_error", "its heap has grown"]
        site.power_on()

        site.until(lambda: site.last(1, "marked") == {"keys": "3", "faults": "3"}, "verdict")

    assert_hidden(sent, is_secret, OF_APPS)
