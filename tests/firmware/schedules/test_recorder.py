"""What the history says after the holder has recorded some results."""

import pytest

from raft.app.job_control.control import USUAL_REASONS, runs
from raft.app.schedules import transitions
from raft.app.schedules.history import SIZE
from raft.app.schedules.ledger import ALL_DONE_S
from tests.firmware.schedules.bench import leading, record_of, run_of

UTC = 1_800_000_000
RUNNING, CUT = {"result": "running"}, {"result": "cut"}


def note(node, schedule, fields, run=None):
    schedule.record = record_of(**fields)
    schedule.view.run = None if run is None else run_of(schedule, **run)
    node.finish(transitions.report(schedule, schedule.record))
    return runs(node[b"_runs/a"], b"1 1-0 30")


@pytest.mark.parametrize(
    "updates, expected",
    [
        ([({}, {})], [{"seconds": 0, "reason": "", "utc": UTC, "age_s": 20, "board": 1}]),
        ([({}, {"done_s": 4})], [{"reason": "it was resumed at 4 s", "utc": None}]),
        ([(CUT, {"done_s": 4})], [{"seconds": 4, "reason": USUAL_REASONS["cut"]}]),
        ([(CUT, {"done_s": ALL_DONE_S})], [{"seconds": None, "utc": None}]),
        ([(CUT, None)], [{"seconds": None, "utc": None, "age_s": None}]),
        ([({}, None)], [{"result": "done", "seconds": None}]),
        ([(CUT, {"shortfall": "ä" * 30})], [{"seconds": 0, "reason": "ä" * 22}]),
        ([({"result": "failed"}, {"error": OSError()})], [{"reason": "OSError()"}]),
        ([(RUNNING, {"shortfall": "late"})], [{"result": "running", "seconds": None}]),
        ([(RUNNING, {}), ({}, {"done_s": 4}), ({}, None)], [{"seconds": 4, "utc": UTC}]),
        ([(RUNNING, {}), ({"number": 2}, {})], [{"number": 2}, {"result": "unknown"}]),
        ([({"result": "skipped", "board": 0, "remark": "soon"}, None)],
         [{"reason": "soon", "board": None, "utc": UTC}]),
        ([({"result": "missed", "missed": 1}, None), ({"missed": 3, "number": 2}, {})],
         [{"number": 2, "count": 1}, {"result": "missed", "number": None, "count": 2}]),
    ],
)  # fmt: skip
def test_the_entries(node, updates, expected):
    schedule, node.about["clock"] = leading(node), [UTC]

    for fields, run in updates:
        found = note(node, schedule, fields, run)

    assert [run | part for run, part in zip(found, expected, strict=True)] == found
    assert runs(node[b"_runs/a"], None)[0]["age_s"] is None


@pytest.mark.parametrize("value", [None, b"\1" * 20, b"\3" * SIZE], ids=["none", "short", "newer"])
def test_a_value_that_is_no_history_is_replaced(node, value):
    node[b"_runs/a"] = value

    assert runs(value, None) == [] and len(note(node, leading(node), {})) == 1


@pytest.mark.parametrize("fields, writes", [(RUNNING, 10), ({}, 30)])
def test_a_burst_of_writes_is_limited(node, fields, writes):
    schedule = leading(node)

    for number in range(1, 33):
        note(node, schedule, fields | {"number": number})

    assert node.sent.count(b"_runs/a") == writes


@pytest.mark.parametrize("source", ["flash", "query", "leader"])
def test_the_history_is_read_from_where_it_is(node, source):
    schedule = leading(node)
    note(node, schedule, {})
    if source == "flash":  # A query would copy it into the heap.
        schedule.job.taking.look = lambda: node.get(b"a")
    elif source == "query":
        node.own_kv.view_of = lambda head: None
    else:
        node.become_client()
        node.own_kv.view_of = None

    assert len(note(node, schedule, {"number": 2})) == 2
