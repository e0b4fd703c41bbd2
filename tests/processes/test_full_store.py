"""Apps, locks and leaders in a store that is full, or more than full for one node."""

from dataclasses import replace
from functools import partial

import pytest

from host_tools.client import NotCommitted, Refused
from host_tools.config.cluster import flash_kb_needed, on_free_ports
from host_tools.ops.deploy.checks import new_jobs
from host_tools.toolchain.analysis.estimate import describe
from raft.consensus.membership import STEADY
from tests.support.processes.clusters import write
from tests.support.processes.versions import KB, Nodes, cluster_of
from tests.support.waiting import until

pytestmark = pytest.mark.slow

FULL = "the store is full"
REPORTER = """
import asyncio, os
from raft import Node
from raft.requests import ClusterError

node = Node.from_config()

@node.task
async def report():
    client = node.client()
    while not os.path.exists({start!r}):
        await asyncio.sleep(0.01)
    await client.delete(b"none")  # opens its session
    print("app: ready")
    while not os.path.exists({go!r}):
        await asyncio.sleep(0.01)
    print("app: writing")
    try:
        await client.put(b"report/%d" % node.id, b"x" * 1000)
        print("app: result written")
    except ClusterError as e:
        print("app: result", type(e).__name__, e)

node.run()
"""
JOB = """
import asyncio
from raft import Node

node = Node.from_config()

@node.exclusive({name!r}, ttl_s=3)
async def job(number):
    print("app: has", {name!r}, number)
    await asyncio.sleep(3600)

node.run()
"""


@pytest.fixture
def cluster(tmp_path):
    return partial(cluster_of, folder=tmp_path)


def fill_to_the_last_byte(client, prefix="log/"):
    with pytest.raises(NotCommitted, match="no memory left"):
        for number in range(100):
            client.put(f"{prefix}{number}", "21.5")
    with pytest.raises(NotCommitted, match="no memory left"):
        for length in range(5, 100):
            client.put(f"{prefix}0", "x" * length)


def test_of_apps_that_write_at_once_only_one_that_fits_is_committed(cluster, tmp_path):
    start, go = tmp_path / "start", tmp_path / "go"
    with cluster(5, state_kb=2, election_ms=(1000, 2000)) as nodes:
        nodes.run(1, 2, 3, 4, 5, app=REPORTER.format(start=str(start), go=str(go)))
        nodes.client.put("padding", "p" * 700)
        start.touch()
        until(lambda: len(nodes.printed("app: ready")) == 5)
        nodes.catch_up(*nodes.nodes)
        leader = nodes.client.members().leader

        # when each follower forwards a write, for which its own copy still has room
        nodes.pause(leader)
        go.touch()
        until(lambda: len(nodes.printed("app: writing")) >= 4)
        nodes.resume(leader)

        until(lambda: len(nodes.printed("app: result")) == 5)
        (key,) = nodes.client.keys("report/")
        assert nodes.printed("app: result", int(key[-1])) == ["app: result written"]
        assert len(nodes.printed(f"app: result NotCommitted {FULL}")) == 4
        assert nodes.field(leader, "state")[0] <= 2 * KB


def test_a_lock_changes_hands_in_a_full_store_and_a_new_one_says_why_it_waits(cluster):
    with cluster(3, state_kb=2) as nodes:
        client = nodes.client
        nodes.run(2, 3)
        nodes.catch_up(2, 3)
        nodes.run(1, app=JOB.format(name="pump"))
        until(lambda: nodes.printed("app: has pump", 1))
        nodes.run(2, app=JOB.format(name="pump"))
        nodes.converge(2 * KB)
        fill_to_the_last_byte(client)

        # when the holder dies, then the other job takes over
        holder = int(client.get("pump").split()[1].partition(b"-")[0])
        other = 3 - holder
        turns = len(nodes.printed("app: has pump", other))
        nodes.kill(holder)
        until(lambda: len(nodes.printed("app: has pump", other)) > turns)

        # and a job whose lock finds even the jobs' room taken reports that once, however often it
        # tries
        fill_to_the_last_byte(client, "_step/")
        nodes.run(holder, app=JOB.format(name="valve"))
        reason = FULL.replace(" ", "_")
        until(lambda: nodes.printed(reason, holder))
        renewals = set()
        until(lambda: renewals.add(client.get("pump")) or len(renewals) == 3)
        (event,) = nodes.printed(reason, holder)
        assert " lock_failed " in event and "name=valve" in event
        assert not nodes.printed("app: has valve")

        # until there is room
        for key in client.keys("_step/")[:5]:
            client.delete(key)
        until(lambda: nodes.printed("app: has valve", holder))


def test_deploy_refuses_more_new_jobs_than_a_full_store_takes(cluster, tmp_path):
    def errors(count):
        jobs = f'for n in range({count}):\n    node.schedule(f"job{{n}}", every_s=60)(job)\n'
        app = tmp_path / "jobs.py"
        app.write_text(JOB.format(name="pump").replace("node.run()", f"{jobs}node.run()"))
        return new_jobs.errors(nodes.client, nodes.cluster, [describe(app, {}, 1)])

    with cluster(1, state_kb=2) as nodes:
        nodes.run(1)
        assert not errors(2)
        fill_to_the_last_byte(nodes.client)

        assert not errors(1) and "delete some keys" in errors(2)[0]


def test_an_overfull_node_with_the_highest_priority_leads_only_when_it_has_room(tmp_path):
    election_ms = 250, 400
    cluster = on_free_ports(tmp_path / "cluster.toml", 3)
    members = cluster.nodes | {3: replace(cluster.nodes[3], priority=10)}
    sizes = {"state_kb": 32, "flash_kb": flash_kb_needed(32)}
    cluster = replace(cluster, nodes=members, election_ms=election_ms, **sizes)
    write(cluster)
    with Nodes(cluster) as nodes, nodes.client as client:
        # given an initial member that starts late, with less room than is used
        nodes.run(1, 2)
        for number in range(28):
            client.put(f"key/{number:02}", b"v" * 1000)
        nodes.run(3, state_kb=4)
        until(lambda: nodes.status(3).get("overfull") and nodes.field(1, "state")[1] == 4 * KB)
        client.get("key/00")
        terms_led = len(nodes.printed(" leader last=", 3))

        # then the others keep leading, for longer than a preferred node has to wait
        end_ms = nodes.field(1, "uptime_ms") + (STEADY + 5) * election_ms[1]
        until(lambda: client.get("key/00") and nodes.field(1, "uptime_ms") > end_ms)
        assert len(nodes.printed(" leader last=", 3)) == terms_led
        with pytest.raises(Refused, match="node 3 is overfull"):
            client.transfer(3)

        # until the keys fit
        for key in client.keys()[2:]:
            client.delete(key)
        until(lambda: nodes.status(3).get("role") == "leader" and nodes.status(3).get("state"))
        assert client.keys() == ["key/00", "key/01"]
