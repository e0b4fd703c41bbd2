"""An app's commands for a job."""

import pytest

from raft.app.job_control.controller import Control
from raft.app.locks.hold_format import FOR_EVER_S
from raft.app.schedules.ledger import FOREIGN, Record
from raft.requests import NotCommitted
from tests.firmware.locks.bench import FULL, OUTAGE, assert_has, having, hold_value
from tests.firmware.schedules.bench import record_of

RUNNING, ASKED = {"result": "running"}, {"is_requested": True}


def give(node, command, *arguments):
    return node.finish(getattr(Control(node, b"a"), command)(*arguments))


@pytest.mark.parametrize(
    "before, command, after, holds",
    [
        ({}, ["run", 2], ASKED | {"wanted": 2}, None),
        (RUNNING, ["stop"], {"result": "stopped"}, {"STOP": 1}),
        (ASKED, ["stop"], {"is_requested": False, "result": "stopped", "number": 2}, {"STOP": 1}),
        (RUNNING, ["pause", 5.5], {"result": "stopped", "paused_s": 5}, {"APP_S": 5}),
        ({}, ["pause"], {"paused_s": FOR_EVER_S}, {"APP_S": FOR_EVER_S}),
        ({"paused_s": 9}, ["unpause"], {"paused_s": 9}, {"OWNER_S": 9}),
        (RUNNING, ["unpause"], RUNNING, {}),
    ],
)
def test_what_a_command_stores(node, before, command, after, holds):
    node[b"_jobs/a"] = record_of(**before).encoded()

    give(node, *command)

    assert_has(Record(node[b"_jobs/a"]), **after)
    assert node.holds() == holds and (b"_jobs/a" in node.sent) == (before != after)


@pytest.mark.parametrize(
    "store, command, reason",
    [
        ({}, ["run", "2"], "id of a board"),
        ({}, ["run", 256], "id of a board"),
        ({}, ["pause", "5"], "a second to a year"),
        ({}, ["pause", 0], "a second to a year"),
        ({b"_jobs/a": record_of(**RUNNING).encoded()}, ["run"], "hasn't ended"),
        ({b"_jobs/a": record_of(paused_s=9).encoded()}, ["run"], "is paused"),
        *(({b"_jobs/a": None}, [name], "no board") for name in ("run", "pause", "state")),
        ({b"_jobs/a": None, b"_hold/a": hold_value()}, ["stop"], "no board"),
    ],
)
def test_a_command_is_refused(node, store, command, reason):
    for key, value in ({b"_jobs/a": record_of().encoded()} | store).items():
        node[key] = value

    with pytest.raises(ValueError, match=reason):
        give(node, *command)


@pytest.mark.parametrize("lock", [b"1 2-077 9", b"1 laptop 9", b"text"])
@pytest.mark.parametrize("value, jobs", [(hold_value(), None), (None, {b"a": None})])
def test_a_job_that_is_no_schedule_can_be_paused(node, lock, value, jobs):
    node[b"a"], node[b"_hold/a"], node.known_jobs = lock, value, jobs

    give(node, "pause")

    state = give(node, "state")
    assert [state[name] for name in ("paused_s", "result", "board", "next_utc")] == [None] * 4


def test_the_owner_replaces_a_pause_that_the_app_has_stored_meanwhile(node):
    node[b"_jobs/a"] = record_of().encoded()
    node.faults[b"_hold/a"] = [hold_value(APP_S=99, REST_S=3)]
    node.faults[b"_jobs/a"] = [record_of(next_due=77).encoded()]

    node.finish(having(Control(node, b"a"), is_owner=True).pause(5))

    assert node.holds() == {"OWNER_S": 5, "REST_S": 3}
    expected = {"paused_s": 5, "result": "done", "board": 1, "next_utc": 77}
    assert give(node, "state").items() >= expected.items()


@pytest.mark.parametrize(
    "record, holds, error",
    [
        (record_of(), None, OUTAGE),
        (record_of(), None, FULL),
        (record_of(), hold_value(), FULL),
        (None, None, FULL),
    ],
)
def test_a_pause_that_was_not_stored_raises(node, record, holds, error):
    node[b"_jobs/a"], node[b"_hold/a"] = record and record.encoded(), holds
    node.known_jobs, node.faults[b"_hold/a"] = {b"a": None}, [error]

    with pytest.raises(NotCommitted):
        give(node, "pause")


def test_only_a_value_that_is_no_record_counts_as_foreign():
    assert [Record(one).epoch for one in (None, b"x", record_of().encoded())] == [0, FOREIGN, 7]
