"""The rules of health, and how `raftctl status` reports them."""

import json

import pytest

from host_tools.client.reports import schedules
from host_tools.ops.diagnosis import verdict
from host_tools.raftlib import limits
from raft.app.schedules import ledger
from tests.host_tools.cli.running import LONG, answers_status, run
from tests.support.clients.fake import fake_cluster

HOLDS, WAITS = ["running", 0, "", 5, 0], ["waiting", 0, "", None, 0]


def members(voters, **others):
    usual = {"index": 1, "standby": [], "learners": [], "dead": []}
    return usual | {"voters": list(range(1, voters + 1))} | others


def statuses(*nodes, **others):
    """nodes: each voter's own fields, or None if it is dead. The first leads."""
    usual = {
        "term": 1,
        "leader": 1,
        "last": 9,
        "app": "none",
        "members": members(len(nodes), **others),
    }
    return {
        node: usual | {"role": "leader" if node == 1 else "follower"} | fields
        for node, fields in enumerate(nodes, 1)
        if fields is not None
    }


def record(result, problem=""):
    made = ledger.Record(None)
    made.result, made.problem, made.cuts = result, problem, 2
    return made.encoded()


@pytest.mark.parametrize(("voters", "spare"), [(1, 0), (2, 0), (3, 1), (4, 1), (5, 2)])
def test_spares_are_the_voters_beyond_a_majority(voters, spare):
    found = verdict.judge(statuses(*[{}] * voters), {}, [], {})

    assert found.healthy and found.spare == spare


@pytest.mark.parametrize(
    ("fields", "problem", "spare"),
    [
        (None, "unreachable", 1),
        ({"doubt": 7}, "damaged", 1),
        ({"overfull": True}, "overfull", 1),
        ({"behind": 3}, "lagging", 1),
        ({"log_full": True}, "lagging", 1),
        ({"leader": 0}, "lagging", 1),
        ({"left_out": "app"}, "disabled", 2),
        ({"left_out": "app", "cause": "update"}, "updating", 2),
        ({"app": "failed", "left_out": "app"}, "app_failed", 2),
        ({"app": "running", "more": 1}, "incomplete", 0),
    ],
)
def test_a_sick_voter_is_no_spare(fields, problem, spare):
    found = verdict.judge(statuses({}, fields, {}, {}, {}), {}, [], {})

    assert (found.healthy, found.spare, found.problems) == (False, spare, [("node 2", problem)])


def test_a_status_that_does_not_say_how_the_app_is_is_incomplete():
    nodes = statuses({}, {}, {})
    del nodes[2]["app"]

    assert verdict.judge(nodes, {}, [], {}).problems == [("node 2", "incomplete")]


def test_no_spare_is_promised_or_denied_while_a_board_has_not_said_how_it_is():
    found = verdict.judge(statuses({}, {"more": 1}, {}), {}, [], {})

    assert found.text == "Not healthy: node 2 hasn't reported all of its state."
    assert found.spare == 0


ABLE = {
    "jobs": {"heat": WAITS, "pump": WAITS[:3]}, "locks": ["pump"], "outputs": [[26, "heat", 0]],
    "uses": ["air"], "no_values": 0, "sensors": {"air": "ok"},
}  # fmt: skip


@pytest.mark.parametrize(
    "lack",
    [
        {},
        {"outputs": []},
        {"locks": ["heat", "pump"]},
        {"jobs": ABLE["jobs"] | {"heat": ["waiting", 0, "its cache is incomplete"]}},
        {"troubles": [["heat", "no_proof"]]},
        {"left_out": "task"},
        {"uses": ["air", "of a board that sleeps"]},
        {"sensors": {}},
        *[{"sensors": {"air": state}} for state in ("starting", "silent", "differs")],
    ],
)
def test_a_spare_has_the_function_the_relay_and_the_sensor(lack):
    client = ABLE | {"leader": 1, "app": "running"} | lack

    assert verdict.judge(statuses(ABLE, {}, {}), {21: client}, [21], {}).spare == (not lack)


@pytest.mark.parametrize(
    ("nodes", "reason"),
    [
        ([ABLE, ABLE], "A majority needs every voter."),
        ([ABLE, ABLE | {"outputs": []}, {}], "No other board can do job heat."),
        ([ABLE, ABLE | {"sensors": {}}, {}], "No other board can measure reading air."),
    ],
)
def test_healthy_without_a_spare_says_why(nodes, reason):
    found = verdict.judge(statuses(*nodes), {}, [], {})

    assert found.text == f"Healthy. The cluster survives no more failures. {reason}"


@pytest.mark.parametrize(
    ("restarted", "words"),
    [
        ({"started_by": "power"}, "has changed boards after restarts (board 2 by a power cut)"),
        ({"started_by": "brown_out"}, "has changed boards after restarts (board 2 by low voltage)"),
        ({"started_by": "panic"}, "has changed boards after restarts (board 2 by a fault)"),
        ({}, "keeps changing boards"),
        ({"started_by": "power", "uptime_ms": 300_000}, "keeps changing boards"),
    ],
)
def test_restarts_are_named_if_they_explain_an_unstable_job(restarted, words):
    holder = {"jobs": {"pump": HOLDS}, "troubles": [["pump", "unstable"]], "calm_ms": 50_000}
    old = {"started_by": "power", "uptime_ms": 10**8}

    found = verdict.judge(
        statuses(holder | old, {"uptime_ms": 40_000} | restarted, old), {}, [], {}
    )

    assert found.problems == [("job pump", "unstable")] and f"job pump {words}." in found.text


def test_a_spare_needs_the_shared_pump_on_the_same_board():
    broken = [ABLE | {"troubles": [[name, "no_proof"]]} for name in ("heat", "pump")]

    assert verdict.judge(statuses(ABLE, *broken), {}, [], {}).spare == 0


def test_no_spare_is_promised_while_a_wrong_sensor_could_take_over():
    nodes = statuses(ABLE, ABLE, ABLE | {"sensors": {"air": "differs"}})

    assert verdict.judge(nodes, {}, [], {}).spare == 0


def test_boards_without_a_vote_are_missed_but_cost_no_spare():
    found = verdict.judge(statuses({}, {}, {}, learners=[4], dead=[5]), {}, [21], {})

    assert [subject for subject, _ in found.problems] == ["node 4", "node 5", "client 21"]
    assert found.spare == 1


@pytest.mark.parametrize(
    ("nodes", "records", "problem"),
    [
        ({}, {}, "no_majority"),
        (statuses({}, {"doubt": 1}, None), {}, "no_majority"),
        (statuses(None, {}, {}), {}, "slow"),
        (statuses(None, {"leader": 0}, {"leader": 0}), {}, "no_leader"),
        (statuses({}, {}, {}), None, "slow"),
        (statuses({"last": limits.LAST_INDEX}), {}, "last_index"),
    ],
)
def test_a_cluster_that_takes_no_writes(nodes, records, problem):
    found = verdict.judge(nodes, {}, [], records)

    assert found.problems[0] == ("cluster", problem) and "survives" not in found.text


@pytest.mark.parametrize(
    ("reports", "value", "problem"),
    [
        ([HOLDS, WAITS], record("done"), None),
        ([WAITS, WAITS], record("running"), None),
        ([HOLDS], b"[nonsense", None),
        ([["running", 0, "the store is full", 0, 0]], b"", "blocked"),
        ([], record("missed"), None),
        ([HOLDS[:3]], record("missed"), None),
        ([HOLDS, ["declined", 4, "dry"]], b"", None),
        ([HOLDS, ["failed", 4, "OSError"]], b"", "failed"),
        ([["declined", 4, "dry"], ["done", 0, ""], ["waiting", 0, "full"]], b"", "no_holder"),
        *[([HOLDS], record(result), result) for result in ("cut", "missed", "failed")],
        *[([HOLDS], record("cut", problem), problem) for problem in schedules.PROBLEMS],
    ],
)
def test_a_job_is_judged_by_its_boards_and_its_last_run(reports, value, problem):
    nodes = statuses({}, *[{"jobs": {"pump": report}} for report in reports])

    found = verdict.judge(nodes, {}, [], {b"_jobs/pump": value})

    assert found.problems == [("job pump", problem)] * bool(problem)


@pytest.mark.parametrize(
    ("role", "fields", "code"),
    [
        ("leader", {}, 0),
        ("leader", {"jobs": {"\x1b\n": ["failed", 1, ""]}}, 1),
        ("follower", {}, 3),
    ],
)
def test_check_gives_one_line_and_an_exit_code(tmp_path, role, fields, code):
    file = tmp_path / "cluster.toml"
    with fake_cluster(file, answers_status(role, 3, 1, members=members(1), facts=fields)):
        result = run(file, "status", "--check", *LONG)
        as_json = run(file, "status", "--check", "--json", *LONG)

    assert result.exit_code == as_json.exit_code == code
    assert result.output == (result.stderr if code else result.stdout)
    assert result.output.removesuffix("\n").isprintable()
    assert json.loads(as_json.stdout)["health"]["healthy"] == (not code)


def test_status_lists_a_voter_that_the_file_lacks(tmp_path):
    file = tmp_path / "cluster.toml"
    with fake_cluster(file, answers_status("leader", 3, 1), answers_status("follower", 3, 1)):
        result = run(file, "status")

    first, *_, row, advice = result.stdout.splitlines()
    assert result.exit_code == 0 and "node 3 doesn't answer" in first
    assert row.split() == ["3", "unreachable"] and "`raftctl remove 3`" in advice


@pytest.mark.parametrize(
    ("other", "is_left_behind"),
    [
        ({"source": "pump:1"}, False),
        ({"source": "soil:2"}, False),
        ({"source": "pump:2", "trial": True}, False),
        ({"source": "pump:2"}, True),
        ({"source": "soil:2", "version": "9.0.0"}, True),
    ],
)
def test_a_rollback_among_boards_with_options_of_their_own(other, is_left_behind):
    fallen = {"deployed": "old", "gone_back": "new", "source": "pump:1"}
    nodes = statuses(ABLE | fallen, ABLE | {"deployed": "its own"} | other, ABLE)

    found = verdict.judge(nodes, {}, [], {}).problems

    assert found == [("node 1", "rolled_back")] * is_left_behind
