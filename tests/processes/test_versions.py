"""This version with every release: their data, their nodes, their clients and their apps."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from functools import partial

import pytest

from host_tools.client import Client, NotCommitted, Unknown
from tests.support.backups import AWKWARD, raftctl, values_in, values_of
from tests.support.versions import (
    CURRENT,
    FIRST,
    KB,
    RELEASES,
    SECOND,
    STATE_KB,
    THIRD,
    ReleasedClient,
    cluster_of,
    next_change,
)
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow

HOUR_S = 3600
APP_WRITES = 10
# It counts when the key "turn" gets a new value.
COUNTING_APP = f"""
import asyncio
from raft import Node
from raft.requests import NotCommitted

node = Node.from_config()

@node.task
async def count():
    client, done = node.client(), None
    while True:
        try:
            turn = await client.get(b"turn")
        except NotCommitted:  # The other nodes may take any time to start.
            continue
        if turn and turn != done:
            sums = [await client.add(b"%s/%d" % (turn, node.id)) for _ in range({APP_WRITES})]
            print("app:", turn.decode(), sums)
            done = turn
        await asyncio.sleep(0.05)

node.run()
"""

each_release = pytest.mark.parametrize("release", RELEASES)


@pytest.fixture
def cluster(tmp_path, tmp_path_factory):
    return partial(cluster_of, folder=tmp_path, sources=tmp_path_factory.getbasetemp())


def write_all_types(client, prefix):
    for key, value in AWKWARD.items():
        client.put(prefix.encode() + key, value)
    client.put(f"{prefix}deleted", "")
    client.delete(f"{prefix}deleted")
    client.lock(f"{prefix}held", "owner", HOUR_S)
    client.lock(f"{prefix}free", "owner", HOUR_S)
    client.unlock(f"{prefix}free", "owner")
    client.add(f"{prefix}counter", 41)


def check_locks_and_counter(client, prefix):
    assert client.lock(f"{prefix}held", "other", HOUR_S)[0] == 0
    assert client.lock(f"{prefix}held", "owner", HOUR_S)[0] == 1
    assert client.lock(f"{prefix}free", "other", HOUR_S)[0] == 2
    assert client.add(f"{prefix}counter") == 42


def add_again(client, key):
    """Send the client's last command again, as if its reply had been lost."""
    client._session._number -= 1
    return client.add(key)


def check_expiry(nodes):
    """Each node, as the leader, accepts a key that expires."""
    for node in sorted(nodes.nodes):
        nodes.lead(node)
        nodes.client.put(f"alive/{node}", "yes", ttl_s=HOUR_S)
    assert len(nodes.client.ttls("alive/")) == len(nodes.nodes)


def check_apps(nodes, turn, *apps):
    nodes.client.put("turn", turn)
    until(lambda: all(nodes.printed(f"app: {turn} ", node) for node in apps))
    for node in apps:
        assert nodes.printed(f"app: {turn} ", node) == [
            f"app: {turn} {list(range(1, APP_WRITES + 1))}"
        ]
        assert nodes.client.get(f"{turn}/{node}") == b"%d" % APP_WRITES
    nodes.client.delete("turn")


@contextmanager
def counting(nodes, key):
    """Add to `key` in the background, in one session; each sum must be the next number.

    Yields a function that waits for some more writes.
    """
    sums, is_over = [], threading.Event()

    def count():
        with Client(nodes.cluster.path, PATIENCE_S) as client:
            while not is_over.wait(0.005):
                sums.append(client.add(key))

    def progress():
        goal = len(sums) + 10
        until(lambda: len(sums) >= goal or writer.done() and writer.result())

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(count)
        try:
            progress()
            yield progress
        finally:
            is_over.set()
        writer.result()
    assert sums == list(range(1, len(sums) + 1))
    assert {nodes.client.get(key, node) for node in nodes.nodes} == {b"%d" % len(sums)}


@each_release
def test_the_data_of_a_release_opens_whole(cluster, release):
    with cluster(1) as nodes, ExitStack() as stack:
        # given keys and a session in its snapshot, and others in its log
        nodes.run(1, version=release)
        clients = {}
        for prefix in "snapshot/", "log/":
            clients[prefix] = stack.enter_context(Client(nodes.cluster.path, PATIENCE_S))
            write_all_types(clients[prefix], prefix)
            if prefix == "snapshot/":
                nodes.compact(1)
                compacted = nodes.field(1, "last")
        values = values_of(nodes.client)
        assert nodes.field(1, "flash")["snapshot"] <= compacted

        nodes.run(1)

        assert values_of(nodes.client) == values and len(values) == 2 * (len(AWKWARD) + 3)
        for prefix, client in clients.items():
            assert add_again(client, f"{prefix}counter") == 41, "its session knows the result"
            check_locks_and_counter(client, prefix)


@each_release
def test_a_release_opens_the_data_of_this_version(cluster, release):
    with cluster(1) as nodes:
        client = nodes.client

        # given a snapshot with marked locks, and a log with the table and a checkpoint of the time
        nodes.run(1)
        write_all_types(client, "snapshot/")
        nodes.compact(1)
        compacted = nodes.field(1, "last")
        nodes.run(1)
        write_all_types(client, "log/")
        client.lock("brief", "owner", 1)
        nodes.let_run(1, 1500)
        values = values_of(client)
        assert nodes.field(1, "flash")["snapshot"] <= compacted

        nodes.run(1, version=release)

        assert values_of(client) == values
        with suppress(Unknown):  # the release doesn't know the translated id of the session
            client.delete("none")
        assert client.lock("brief", "other", HOUR_S)[0] == 2, "the checkpoint has ended it"
        for prefix in "snapshot/", "log/":
            check_locks_and_counter(client, prefix)

        # and the release's own snapshot of that opens here again
        values = values_of(client)
        nodes.compact(1)
        nodes.run(1)
        assert values_of(client) == values


@each_release
def test_a_rolling_upgrade_loses_and_doubles_no_write(cluster, release):
    with cluster(3) as nodes:
        client = nodes.client
        nodes.run(1, 2, 3, version=release)

        # this version's client, watch and export work with the release
        with client.watch("lamp") as watch:
            write_all_types(client, "old/")
            check_locks_and_counter(client, "old/")
            client.put("lamp", "on")
            assert next_change(watch).value == b"on"
            export = raftctl(nodes.cluster.path, "export", "--timeout", str(PATIENCE_S))
            assert values_in(export.stdout_bytes) == values_of(client)

        # sessions that either version has opened go on under the other
        with counting(nodes, "first") as first:
            nodes.run(1)
            nodes.lead(1)
            with counting(nodes, "second") as second:
                for upgraded, leader in (0, 2), (2, 2), (0, 3), (3, 1):
                    if upgraded:
                        nodes.run(upgraded)
                    nodes.lead(leader)
                    first()
                    second()

        nodes.converge(STATE_KB * KB)
        check_expiry(nodes)


@each_release
def test_a_rolling_rollback_and_the_next_upgrade_refuse_no_member(cluster, release):
    with cluster(3) as nodes:
        nodes.run(1, 2, 3)
        for node in 1, 2, 3:  # A founder that first joins under the release would be foreign.
            nodes.lead(node)
            nodes.client.put("mode", "kept")
            nodes.catch_up(1, 2, 3)
        for node in 1, 2, 3:
            nodes.run(node, version=release)
            nodes.lead(node)
        with suppress(Unknown):  # the release doesn't know the translated id of the session
            nodes.client.delete("none")
        nodes.compact(2)  # which drops the record of the founding
        for node in 1, 2, 3:
            nodes.run(node)
            nodes.lead(node)

        assert {nodes.client.get("mode", node) for node in nodes.nodes} == {b"kept"}


def test_an_announcement_outlives_the_snapshots_of_nodes_that_skip_it(cluster):
    with cluster(3) as nodes:
        # given that the smallest node is upgraded first, and the others then compact their logs
        nodes.run(2, 3, version=SECOND)
        nodes.catch_up(2, 3)
        nodes.run(1, state_kb=8)
        until(lambda: nodes.field(1, "state")[0])  # the store holds only its announcement
        nodes.compact(2, 3)

        for node in 2, 3:
            nodes.run(node)
            nodes.catch_up(node)
        nodes.lead(2)

        nodes.converge(8 * KB)
        with pytest.raises(NotCommitted, match="no memory left"):
            for number in range(9):
                nodes.client.put(f"key/{number}", b"v" * 1000)
        for key in nodes.client.keys("key/"):
            nodes.client.delete(key)
        check_expiry(nodes)


def test_a_cluster_of_all_versions_runs_their_apps_and_converges(cluster):
    with cluster(4) as nodes:
        for node, version in (1, FIRST), (2, SECOND), (3, THIRD):
            nodes.run(node, version=version, app=COUNTING_APP)
        nodes.run(4, state_kb=8)
        nodes.lead(4)
        check_apps(nodes, "mixed", 1, 2, 3)
        write_all_types(nodes.client, "kept/")

        with counting(nodes, "writes") as progress:
            # when the smallest node gets its state from a snapshot of the first release
            nodes.lead(1)
            nodes.kill(4)
            for _ in range(2):
                nodes.compact(1, 2, 3)
            nodes.lead(1)
            nodes.run(4, state_kb=8)
            nodes.catch_up(4)

            # and the others are upgraded in steps, each under a leader that is older still
            for node, version, leader in (3, CURRENT, 2), (1, THIRD, 2), (2, CURRENT, 1):
                nodes.lead(leader)
                nodes.run(node, version=version)
                nodes.compact(leader, node)
                progress()
            nodes.run(1)

        nodes.converge(8 * KB)
        check_expiry(nodes)
        check_locks_and_counter(nodes.client, "kept/")
        nodes.converge(8 * KB)
        for key, value in values_of(nodes.client).items():
            assert [nodes.client.get(key, node) for node in nodes.nodes] == [value] * 4


def test_a_downgraded_member_runs_its_app_and_holds_back_keys_that_expire(cluster):
    with cluster(3) as nodes:
        # given a cluster that this version has founded, and that has node 3's announcement
        nodes.run(1, 2)
        nodes.run(3, state_kb=8)
        nodes.converge(8 * KB)
        nodes.lead(1)

        for release in FIRST, SECOND:
            nodes.run(3, version=release, app=COUNTING_APP, state_kb=8)
            nodes.catch_up(3)
            nodes.lead(1)
            assert "node 3 has not announced" in nodes.ttl_refusal()
            check_apps(nodes, release, 3)

        # also for a leader that hasn't met it since
        nodes.kill(3)
        nodes.run(2)
        nodes.lead(2)
        assert "node 3 has not announced" in nodes.ttl_refusal()

        nodes.run(3, state_kb=8)
        check_expiry(nodes)


def test_the_clients_of_all_releases_work_and_outlive_a_wipe(cluster):
    with cluster(1) as nodes, ExitStack() as stack:
        clients = {name: stack.enter_context(ReleasedClient(nodes, name)) for name in RELEASES}
        nodes.run(1)
        until(lambda: nodes.field(1, "state")[0])
        for number, (release, run) in enumerate(clients.items(), 1):
            assert run("source").startswith(str(nodes.source(release)))
            assert run("(watch := client.watch('lamp')).after") > 0
            assert run(f"client.put('lamp', b'{release}')") is None
            assert run("next(watch).value") == run("client.get('lamp')") == release.encode()
            assert run("client.add('visits')") == number
            assert run("client.lock('pump', 'me', 60)") == (number, 60)
            assert run("client.unlock('pump', 'me')") is True

        # when other clients open sessions at the same indexes, and are one command further
        nodes.wipe()
        nodes.run(1)
        until(lambda: nodes.field(1, "state")[0])
        with Client(nodes.cluster.path, PATIENCE_S) as other:
            for _ in range(5):
                other.add("visits")

        for release, run in clients.items():
            put = f"client.put('{release}', b'after')"
            assert run(put) is None or run(put) is None  # the first may end as Unknown
            assert nodes.client.get(release) == b"after"

        # and when the next log is shorter than the positions of their watches
        for _ in range(20):
            nodes.client.add("visits")
        position = min(run("(watch := client.watch('lamp')).after") for run in clients.values())
        nodes.wipe()
        nodes.run(1)
        for run in clients.values():
            assert run("next(watch)") == "Gone"
            # A released iterator never lowers its position, so only a new one can go on.
            assert run("(watch := client.watch('lamp', watch.after)).after") < position
        nodes.client.put("lamp", "after")
        assert [run("next(watch).value") for run in clients.values()] == [b"after"] * 3
