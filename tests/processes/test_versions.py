"""This version beside the last release: their data, their nodes, their clients and their apps."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial

import pytest

from host_tools.client import Client
from host_tools.local.supervisor import PROJECT
from tests.support.clients.backups import AWKWARD, raftctl, values_in, values_of
from tests.support.processes.versions import KB, ClientProcess, cluster_of
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow

HOUR_S = 3600
STATE_KB = 256  # Each write of a rolling upgrade adds a key.
APP_WRITES = 10
# It counts when the key "turn" gets a new value.
COUNTING_APP = f"""
import asyncio
import raft
from raft.requests import NotCommitted

node = raft.Node.from_config()
print("source:", raft.__file__)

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


@pytest.fixture(params=["upgrade", "downgrade"])
def versions(request, release):
    """The sources of the version that runs first, and of the one that follows it."""
    return (release, PROJECT) if request.param == "upgrade" else (PROJECT, release)


@pytest.fixture
def cluster(tmp_path):
    return partial(cluster_of, folder=tmp_path)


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


def run_app(nodes, node, source, state_kb=0):
    """Both versions may have the same number, so the app says whose code it has imported."""
    nodes.lines[node] = [line for line in nodes.lines[node] if "source:" not in line]
    nodes.run(node, source=source, app=COUNTING_APP, state_kb=state_kb)
    until(lambda: nodes.printed(f"source: {source}/", node), lambda: nodes.lines[node])


def check_apps(nodes, turn):
    nodes.client.put("turn", turn)
    until(lambda: all(nodes.printed(f"app: {turn} ", node) for node in nodes.nodes))
    for node in nodes.nodes:
        assert nodes.printed(f"app: {turn} ", node) == [
            f"app: {turn} {list(range(1, APP_WRITES + 1))}"
        ]
        assert nodes.client.get(f"{turn}/{node}") == b"%d" % APP_WRITES
    nodes.client.delete("turn")


@contextmanager
def writing(nodes, source, name):
    """Let that version's client count and write new keys in the background, in one session.

    Yields a function that waits for some more writes. No write may fail, each sum must be the next
    number, and in the end every node must have every write.
    """
    sums, is_over = [], threading.Event()

    def write():
        with ClientProcess(nodes, source) as run:
            while not is_over.wait(0.05):
                sums.append(run(f"client.add('{name}')"))
                assert run(f"client.put('{name}/{len(sums)}', b'{len(sums)}')") is None

    def progress():
        goal = len(sums) + 5
        until(lambda: len(sums) >= goal or writer.done() and writer.result())

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            progress()
            yield progress
        finally:
            is_over.set()
        writer.result()
    assert sums == list(range(1, len(sums) + 1))
    written = {f"{name}/{number}": b"%d" % number for number in sums} | {name: b"%d" % len(sums)}
    for node in nodes.nodes:
        assert {key: nodes.client.get(key, node) for key in written} == written


def test_each_version_goes_on_with_the_data_and_the_sessions_of_the_other(cluster, versions):
    first, second = versions
    with cluster(1) as nodes, ExitStack() as stack:
        # given keys and a session in the snapshot, and others in the log with a checkpoint of time
        nodes.run(1, source=first)
        clients = {}
        for prefix in "snapshot/", "log/":
            clients[prefix] = stack.enter_context(Client(nodes.cluster.path, PATIENCE_S))
            write_all_types(clients[prefix], prefix)
            if prefix == "snapshot/":
                nodes.compact(1)
                compacted = nodes.field(1, "last")
        nodes.client.lock("brief", "owner", 1)
        nodes.let_run(1, 2500)
        values = values_of(nodes.client)
        assert nodes.field(1, "flash")["snapshot"] <= compacted

        nodes.run(1, source=second)

        assert values_of(nodes.client) == values and len(values) == 2 * (len(AWKWARD) + 3) + 1
        assert nodes.client.lock("brief", "other", HOUR_S)[0] == 2, "the checkpoint has ended it"
        for prefix, client in clients.items():
            assert add_again(client, f"{prefix}counter") == 41, "its session knows the result"
            check_locks_and_counter(client, prefix)

        # and the first version opens the second one's snapshot of that
        values = values_of(nodes.client)
        nodes.compact(1)
        nodes.run(1, source=first)
        assert values_of(nodes.client) == values


def test_a_rolling_upgrade_and_the_way_back_lose_and_double_no_write(cluster, release):
    with cluster(3, state_kb=STATE_KB) as nodes:
        for node in 1, 2, 3:
            run_app(nodes, node, release)
        write_all_types(nodes.client, "kept/")
        export = raftctl(nodes.cluster.path, "export", "--timeout", str(PATIENCE_S))
        assert values_in(export.stdout_bytes) == values_of(nodes.client)

        with writing(nodes, release, "old") as old, writing(nodes, PROJECT, "new") as new:
            for way, source in ("up", PROJECT), ("back", release):
                for node in 1, 2, 3:
                    run_app(nodes, node, source)
                    for leader in 1, 2, 3:
                        nodes.lead(leader)
                        old()
                        new()
                    check_apps(nodes, f"{way}-{node}")
                check_expiry(nodes)

        check_locks_and_counter(nodes.client, "kept/")
        nodes.converge(STATE_KB * KB)


def test_a_small_node_gets_a_snapshot_from_the_other_version_and_sets_the_limit(cluster, versions):
    first, second = versions
    with cluster(3) as nodes:
        nodes.run(1, 2, 3, source=first)
        nodes.lead(1)
        nodes.catch_up(3)
        nodes.kill(3)
        write_all_types(nodes.client, "kept/")
        for _ in range(2):
            nodes.compact(1, 2)

        nodes.run(3, source=second, state_kb=8)

        nodes.converge(8 * KB)
        check_expiry(nodes)
        check_locks_and_counter(nodes.client, "kept/")
        for key, value in values_of(nodes.client).items():
            assert [nodes.client.get(key, node) for node in nodes.nodes] == [value] * 3


def test_each_client_works_with_the_other_version_and_outlives_a_wipe(cluster, versions):
    of_client, of_node = versions
    with cluster(1) as nodes, ClientProcess(nodes, of_client) as run:
        nodes.run(1, source=of_node)
        until(lambda: nodes.field(1, "state")[0])
        assert run("source").startswith(f"{of_client}/")
        assert run("(watch := client.watch('lamp')).after") > 0
        assert run("client.put('lamp', b'on', ttl_s=600)") is None
        assert run("next(watch).value") == run("client.get('lamp')") == b"on"
        assert run("client.ttls()") == {"lamp": 600}
        assert run("client.add('visits')") == 1
        assert run("client.lock('pump', 'me', 60)") == (1, 60)
        assert run("client.unlock('pump', 'me')") is True
        assert run("client.statuses()[1]['role']") == "leader"

        # when another client opens a session at the same index, and is one command further
        nodes.wipe()
        nodes.run(1, source=of_node)
        until(lambda: nodes.field(1, "state")[0])
        with Client(nodes.cluster.path, PATIENCE_S) as other:
            for _ in range(5):
                other.add("visits")

        put = "client.put('mode', b'after')"
        assert run(put) is None or run(put) is None  # the first may end as Unknown
        assert nodes.client.get("mode") == b"after"
        assert run("next(watch)") == "Gone"
