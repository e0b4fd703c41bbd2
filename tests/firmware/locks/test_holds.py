"""How boards count down and change a job's holds."""

import pytest

from raft.app.locks.hold_format import FOR_EVER_S
from raft.app.locks.holds import rest_after_overrun
from raft.app.locks.job import Job, job_of
from tests.firmware.locks.bench import having, hold_value


@pytest.mark.parametrize(
    "first, after_5_s, seconds, left",
    [
        ({"OWNER_S": 100}, {}, 59, {"OWNER_S": 100}),
        ({"OWNER_S": 100}, {}, 62, {"OWNER_S": 40}),
        ({"OWNER_S": FOR_EVER_S, "APP_S": 8}, {}, 10, {"OWNER_S": FOR_EVER_S}),
        ({"OWNER_S": 8, "APP_S": 8}, {"OWNER_SERIAL": 1}, 10, {"OWNER_S": 5}),
        ({"OWNER_S": 8, "APP_S": 8}, {"APP_SERIAL": 1}, 10, {"APP_S": 5}),
        ({"REST_S": 8, "APP_S": 8}, {"APP_SERIAL": 1}, 10, {"APP_S": 5}),
        ({"REST_S": 8}, {"REST_S": 9}, 10, {"REST_S": 9}),
    ],
)
def test_each_hold_has_its_own_end(node, first, after_5_s, seconds, left):
    node[b"_hold/a"] = hold_value(**first)
    node.put_later(b"_hold/a", {5: hold_value(**first | after_5_s)})
    job_of(node, b"a")

    node.run(seconds)

    assert node.holds() == left


@pytest.mark.parametrize(
    "fields, value, paused_s, holds",
    [
        ({}, None, 0, {}),
        ({"state": "waiting"}, None, 0, None),
        ({}, hold_value(), 9, {"OWNER_S": 9}),
        ({"review_at_s": 99}, hold_value(), 9, {}),
        ({}, hold_value(APP_S=5), 9, {"APP_S": 5}),
        ({}, hold_value(STOP=1), 0, {"STOP": 1}),
    ],
)
def test_a_new_holder_reserves_the_key_and_adopts_a_pause(node, fields, value, paused_s, holds):
    node[b"_hold/a"] = value

    node.finish(having(Job(node, b"a"), **{"state": "running"} | fields).read_holds(paused_s))

    assert node.holds() == holds


@pytest.mark.parametrize("stored_s, rest_s", [(0, 7), (20, 21)])
def test_a_rest_is_longer_than_the_one_that_it_replaces(node, stored_s, rest_s):
    node.faults[b"_hold/a"] = [hold_value(REST_S=stored_s)]

    node.finish(rest_after_overrun(Job(node, b"a"), 3, 4))

    assert node.holds() == {"REST_S": rest_s}
