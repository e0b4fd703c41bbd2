"""Client boards beside three nodes, in virtual time."""

import json
from binascii import unhexlify

import pytest

from host_tools.config import cluster
from host_tools.ops import client_boards
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from host_tools.raftlib import limits, messages, seal
from tests.boards import boot, clients, deployed
from tests.boards.board import PSRAM_HEAP
from tests.boards.clients import Site, section
from tests.support.portable.keys import SECRET

pytestmark = pytest.mark.slow

JOINING_BYTES = 7800  # that a virtual board's radio takes
SLEEPER = section(21, '{ name = "sleeper", every_s = 30 }', sleeps="true")
WATCHER = '{ name = "watcher", competes = false }'


def deploy(site, number, old, new):
    """Edit cluster.toml, and deploy to that board over the network."""
    path = site.described.path
    path.write_text(path.read_text().replace(old, new))
    rollout = Rollout(cluster.load(path), deployed.SECRETS, Options(), lambda *step: None)
    (job,) = site.do(lambda: rollout.run([number], []))
    return job


def test_watchers_and_sleepers_lose_and_double_nothing_through_power_cuts(tmp_path):
    figures = clients.live(tmp_path, minutes=3, sleepers=4, every_s=8, pace=6)

    assert figures["acknowledged writes"] > 30
    assert all(figures["power cuts of nodes, watchers, sleepers"])


def test_an_app_gives_the_same_results_on_a_client_as_on_a_node_and_a_reader_cannot_write(tmp_path):
    sections = section(11, '"tour"') + section(12, '"tour"', role='"read"')

    # With room for the long values of all boards at once
    with Site(tmp_path, sections, node_app="tour", heap=PSRAM_HEAP, room_kb=8) as site:
        site.tolerates_failures = True  # which a heap of that size counts as
        site.until(lambda: all(site.told(number, "done") for number in (1, 11, 12)))
        written = site.ask(lambda client: client.keys("table12"))

    assert site.told(11, "result") == site.told(1, "result") and len(site.told(1, "result")) == 9
    assert "role_is_read" in site.told(12, "result")[0]["text"] and written == []


def test_no_flash_of_a_client_has_the_key_of_the_cluster_or_of_another_client(tmp_path):
    with Site(tmp_path, section(11, WATCHER) + SLEEPER) as site:
        site.until(lambda: site.told(11, "seen"))
    (key,) = seal.keys_of([SECRET], "home")
    secrets = [unhexlify(SECRET), key._derived(b"nodes "), key._derived(b"clients ")]
    other = deployed.config(site.described, 21)
    secrets += map(unhexlify, [*other["keys"], other["credential"]["key"]])
    flash = site.boards[11].flash.read_bytes()

    assert SECRET.encode() in site.boards[1].flash.read_bytes()
    assert deployed.config(site.described, 11)["credential"]["key"].encode() in flash
    assert not any(secret in flash or secret.hex().encode() in flash for secret in secrets)


def test_a_sleeper_writes_in_one_round_trip_and_a_reset_never_reuses_its_session(tmp_path):
    with Site(tmp_path, SLEEPER) as site:
        board, world, send = site.boards[21], site.world, site.world.send
        site.until(lambda: len(site.told(21, "sleep")) == 2)
        assert site.told(21, "sleep")[-1]["sent"] == "1"

        def reset_behind_the_write(data, sender, to):
            send(data, sender, to)
            if sender[0] == board.host and data[1] & ~messages.HIDDEN == messages.WRITE:
                world.send = send
                world.timeline.at(site.now + 1, board.power_off)
                world.timeline.at(site.now + 500, board.power_on, boot.BROWN_OUT)  # keeps the RTC

        world.send = reset_behind_the_write
        site.tolerates_failures = True
        site.until(lambda: len(site.told(21, "added")) == 3)

    assert [facts["sum"] for facts in site.told(21, "added")] == ["1", "2", "4"]


def test_clients_get_new_versions_over_the_network_and_no_node_restarts(tmp_path):
    with Site(tmp_path, section(11, WATCHER) + SLEEPER) as site:
        site.until(lambda: site.told(21, "sleep"))

        awake = deploy(site, 11, "competes = false", "competes = true")
        asleep = deploy(site, 21, "every_s = 30", "every_s = 4")
        site.until(lambda: int(site.told(21, "sleep")[-1]["ms"]) <= 6000)
        site.until(lambda: site.told(11, "working"))
        status = site.do(lambda: client_boards.status(site.described, 11)).fields

        assert (awake.problem, asleep.problem) == ("", "")
        assert "raft-node.json" in awake.written and json.dumps(status) and status["leader"]
        assert [len(site.told(node, "boot")) for node in (1, 2, 3)] == [1, 1, 1]
        assert deploy(site, 11, "", "").was_up


def test_an_app_that_asks_for_its_role_is_told_why_not_and_rolled_back(tmp_path):
    with Site(tmp_path, section(11, WATCHER)) as site:
        site.tolerates_failures = True
        site.run(5000)

        job = deploy(site, 11, WATCHER, '"leader_led"')

        assert "needs a node, and this is a client board" in job.failure
        site.ask(lambda client: client.put("count/a", "1"))
        site.until(lambda: site.seen(11) == {"a": "1"})


def test_a_cache_that_is_too_small_says_so_and_recovers(tmp_path):
    with Site(tmp_path, section(11, WATCHER, cache_kb=1)) as site:
        site.tolerates_failures = True
        site.ask(lambda client: [client.put(f"count/{key}", "1" * 250) for key in "abcde"])
        site.until(lambda: site.told(11, "failure"))
        assert "raise_cache_kb" in site.told(11, "failure")[0]["error"]

        site.ask(lambda client: [client.delete(f"count/{key}") for key in "bcde"])

        site.until(lambda: site.seen(11) == {"a": "1" * 250})


def test_the_shipped_sensor_reports_and_sleeps(tmp_path):
    app = '{ name = "sleeping_sensor", pin = 4, every_s = 60 }'
    with Site(tmp_path, section(21, app, sleeps="true")) as site:
        site.until(lambda: site.told(21, "sleep"))

        assert json.loads(site.ask(lambda client: client.get("readings/21"))) == {"is_open": True}


def test_the_heap_of_a_client_with_tls_grows_by_no_more_than_leaves_that_its_memory(tmp_path):
    secure = '{ name = "hoarder", url = "https://example.org/" }'
    with Site(tmp_path, section(11, secure) + section(12, '"hoarder"')) as site:
        site.until(lambda: site.told(11, "hoarded") and site.told(12, "hoarded"))

        # The heap grows before the radio joins, and ESP-IDF rounds the block that it gives.
        kept = 62_000 - JOINING_BYTES - limits.BLOCK_STEP
        assert site.boards[11].memory.heap > 70_000 and site.boards[11].memory.left >= kept
        assert site.boards[12].memory.left < 33_000
