"""Commands against nodes that have too little heap for a whole status."""

import json
import struct
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from host_tools.bridge import discovery
from host_tools.client import NotCommitted, Refused, snapshot
from host_tools.client.reports.membership import Known
from host_tools.client.reports.status import Status, parsed
from host_tools.ops.deploy import runs
from host_tools.ops.deploy.order import Majority
from host_tools.ops.diagnosis import jobs, majority, survey, verdict
from host_tools.ops.membership import members, quorum
from host_tools.ops.memory import capacity
from host_tools.raftlib import ROLES, messages
from host_tools.simulation.boot import FREE_BYTES
from host_tools.testing import Project
from tests.host_tools.cli.running import LONG, run
from tests.support.clients.fake import Reply, fake_cluster, members_answer
from tests.support.project import projects

PUMP = """
@node.schedule("pump", every_s=3600)
async def water(run):
    await run.sleep(600)
"""


def starve(project, nodes):
    for node in nodes:
        boot = project._simulation.boards[node].boot
        gate = boot.importer.modules["raft.heap_gate"]
        gate.footprints[gate.STATUS] = gate.footprints[gate.WATCH] = FREE_BYTES


@pytest.fixture
def project(tmp_path):
    with Project(projects.make(tmp_path, PUMP)) as made:
        made.jump_to_run()
        yield made


def test_schedules_are_listed_stopped_and_run_while_all_nodes_are_busy(project):
    starve(project, [1, 2, 3])
    client = project._client

    (job,) = client.jobs()
    assert client.statuses() == {} and job.holder == job.last_board
    assert client.stop_job("pump") == 1
    client._sleep(5)
    assert client.run_job("pump", 2) == (2, 2)

    with pytest.raises(NotCommitted, match="is busy"):
        snapshot.read(client, b"")
    leader = client.cluster.nodes[project.leader.id]
    short = Status(client.short_statuses[leader.id])
    assert discovery.node_states(leader, short)["role"] == b"leader"


@pytest.mark.slow_variants
@pytest.mark.parametrize("is_daily", [False, True])
@pytest.mark.parametrize("is_soon", [False, True])
def test_a_restart_waits_for_the_next_run_of_a_busy_holder(
    tmp_path, monkeypatch, is_daily, is_soon
):
    app = PUMP.replace("sleep(600)", "sleep(2)")
    app = app.replace("every_s=3600", 'at="06:00"' if is_daily else "every_s=100")
    with Project(projects.make(tmp_path, app)) as project:
        project.jump_to_run()
        project.run(95 if is_soon and not is_daily else 5)
        client = project._client
        (job,) = client.jobs()
        clock = SimpleNamespace(time=lambda: job.next_utc - (5 if is_soon else 95))
        monkeypatch.setattr(runs, "time", clock)
        starve(project, [job.holder])

        (held,) = runs._held_by(job.holder, client, client)

        assert held.result == "done" and runs._is_in_the_way(held, {("pump", 1)}) == is_soon


@pytest.mark.slow
@pytest.mark.parametrize("count", [1, 2])
def test_a_busy_leader_keeps_its_majority(project, count):
    client, leader = project._client, project.leader.id
    alive, dead = {1, 2, 3} - {leader}
    starve(project, [leader, alive][:count])
    steps = survey.steps(client._asks, parsed(client.statuses([leader, dead])), {}, False)
    assert client._run(steps).records
    assert quorum.voters(quorum.membership(client)).can_spare(alive)
    project.boards[dead].cut_power()

    assert not quorum.voters(quorum.membership(client)).can_spare(alive)
    with pytest.raises(Refused, match=f"remove node {dead} first"):
        members.remove(client, alive)
    members.remove(client, dead)
    assert quorum.membership(client).voters == sorted([leader, alive])


def busy(request):
    role = ROLES.index("leader" if request.node == 1 else "follower")
    result = struct.pack(messages.SHORT_STATUS, role, 3, 8, 7, 9, 0, 100, 0) + b"\1\2\3"
    return [Reply(messages.BUSY, 1, result)]


def test_status_shows_short_statuses(tmp_path):
    file = tmp_path / "cluster.toml"
    with fake_cluster(file, busy, busy, busy):
        table = run(file, "status", *LONG).stdout
        shown = json.loads(run(file, "status", "--json", *LONG).stdout)

    assert "1 leader, busy 3 1 8 7 9" in " ".join(table.split())
    assert shown["nodes"]["2"] is None and shown["busy"]["2"]["voters"] == [1, 2, 3]


@pytest.mark.parametrize("command", ["members", "time", "key show", "remove 4"])
def test_a_command_that_needs_more_names_the_cause(tmp_path, command):
    file = tmp_path / "cluster.toml"
    with fake_cluster(file, busy, busy, busy):
        result = run(None, *command.split(), "--cluster", str(file), *LONG)

    assert result.exit_code == 3 and "are busy" in result.output
    assert "unreachable" not in result.output


def test_remove_refuses_if_the_leader_sends_no_short_status(tmp_path):
    file = tmp_path / "cluster.toml"
    listed = members_answer(1, [Known(i, "voter", 0, "127.0.0.1", 1, 1) for i in (1, 2)])

    def bare(request):
        is_served = (request.node, request.kind) == (2, messages.MEMBERS)
        return [Reply(messages.OK, 1, listed) if is_served else Reply(messages.BUSY, 1)]

    with fake_cluster(file, bare, bare):
        result = run(file, "remove", "2", *LONG)

    assert result.exit_code == 2 and "unknown whether a majority runs" in result.output


def follower(node, **fields):
    voters = {"index": 1, "voters": [1, 2, 3], "standby": [], "learners": [], "dead": []}
    status = {"node": node, "role": "follower", "term": 1, "leader": 1, "last": 9, "applied": 9}
    return Status(status | {"members": voters, "voters": [1, 2, 3], "app": "running"} | fields)


def test_a_job_that_a_busy_node_may_hold_is_not_called_abandoned():
    others = {node: follower(node, jobs={"heat": ["declined", 30, "no sensor"]}) for node in (2, 3)}

    found = verdict.judge(others, {}, [], {}, (), {1: follower(1, role="leader")})
    (known,), (unknown,) = jobs.summaries(others, (), {"heat": 1}), jobs.summaries(others, (), {})

    assert found.problems == [("node 1", "busy")]
    assert "node 1 holds" in known.what and "node 2 gave way (no sensor)" in known.what
    assert "a busy node may run it" in unknown.what


def test_damage_counts_on_a_busy_node_too():
    first, second = (follower(node, leader=0, doubt=20) for node in (1, 2))

    assert "nodes 1 and 2" in majority.missing({1: first}, {2: second}).what
    trusted = follower(2, leader=0, doubt=0)
    assert not majority.missing({1: first}, {2: trusted, 3: follower(3, leader=0)})


REPORTING = """
@node.leader_only
async def report():
    while True:
        await asyncio.sleep(5)
        await node.dict("seen").set("problems", (await node.health())["problems"])
"""


@pytest.mark.slow
@pytest.mark.parametrize("is_busy", [False, True])
def test_a_wiped_node_is_no_spare_voter(tmp_path, monkeypatch, is_busy):
    with Project(projects.make(tmp_path, REPORTING, 5)) as project:
        project.run(seconds=10)
        wiped, dead, sound, _ = project.boards.keys() - {project.leader.id}
        for node in wiped, dead:
            project.boards[node].cut_power()
        project._simulation.boards[wiped].flash.wipe()
        # The node stays untrusted, as it does until it has caught up.
        project.leader._inner.node.core.recovery._restore_vote = lambda *_: None
        project.boards[wiped].restore_power()
        project.run(seconds=10)
        starve(project, [wiped] * is_busy)
        project.run(seconds=20)
        monkeypatch.setattr(quorum, "Client", lambda *_: nullcontext(project._client))

        assert not Majority(project._client.cluster, set()).voters().can_spare(sound)
        assert bool(project._client.busy_nodes) == is_busy
        assert [f"node {wiped}", "damaged"] in project.get("seen/problems")


def test_the_empty_store_of_a_wiped_node_does_not_hide_that_of_a_busy_one():
    wiped, full = follower(1, applied=0, state=[0, 8192]), follower(2, used=4611, outside=0)

    with pytest.raises(capacity.TooSmall):
        capacity.shrinks({1: wiped}, {2: full}, 2, capacity.Room(2048, True))


def test_a_store_that_settings_have_overfilled_fits_the_room_that_it_has():
    room = capacity.Room(8192, True)

    assert capacity.shrinks({}, {2: follower(2, used=8600, outside=0)}, 2, room)
    assert capacity.shrinks({2: follower(2, state=[8600, 8192], room=16384)}, {}, 2, room)
