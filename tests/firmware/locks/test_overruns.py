"""What a job's holds make of its overruns."""

from types import SimpleNamespace

import pytest

from raft.app.job_control.control import order_holds
from raft.app.locks.hold_format import FOR_EVER_S, NO_HOLDS, OWNER_S, SIZE, STOPPED_S, encoded_holds
from raft.app.locks.job import Job, job_of
from raft.app.locks.overruns import counting_h, set_counting_h, stopping_pin
from raft.requests import NotCommitted, Unknown
from raft.state.padded import fields_in
from tests.firmware.locks.bench import Output, having, hold_value, holds_of

KEY = b"_hold/a"
HOUR_S = 3600


def state(node):
    """Return the hours for which the stored first overrun counts, and the stopping pin."""
    holds = fields_in(node[KEY], NO_HOLDS)
    return counting_h(holds), stopping_pin(holds[OWNER_S])


def overrun(node, job):
    job.overrun = [having(Output(job), number=26)]
    node.run(5)


def skip(node, job, seconds):
    job.skipped_ms += 1000 * seconds
    node.run(2)


@pytest.mark.parametrize(
    "later_s, after", [(0, (0, 26)), (168 * HOUR_S - 20, (0, 26)), (168 * HOUR_S, (168, None))]
)
def test_a_second_overrun_stops_the_job_only_within_seven_days(node, later_s, after):
    job = job_of(node, b"a")
    overrun(node, job)
    assert state(node) == (168, None)

    skip(node, job, later_s)
    overrun(node, job)

    assert state(node) == after and not job.overrun


def test_the_seven_days_cost_one_write_an_hour_and_leave_nothing_behind(node):
    job = job_of(node, b"a")
    overrun(node, job)

    for _ in range(4 * 170):
        skip(node, job, HOUR_S // 4)

    assert len(node.sent) == 1 + 168 and node[KEY] == hold_value()


def test_a_write_with_an_unknown_outcome_counts_once(node):
    job = job_of(node, b"a")
    node.faults[KEY] = [Unknown("no reply")]
    job.overrun = [Output(job)]
    node.run(0.5)
    node[KEY] = hold_value(OWNER_SERIAL=1000, COUNTING_H=868)  # That write has had its effect.

    node.run(3)

    assert state(node) == (168, None) and not job.overrun


def test_a_board_takes_no_lock_until_its_overrun_is_stored(node):
    job = Job(node, b"a")
    job.overrun, node.faults[KEY] = [Output(job)], [NotCommitted("no leader")]

    assert [bool(node.finish(job.is_held_back())) for _ in range(2)] == [True, False]


@pytest.mark.parametrize("lock, pin", [("own", None), ("shared", None), ("of a block", 0)])
def test_a_stop_waits_only_for_the_record_of_a_run_that_it_has_cut(node, lock, pin):
    node[KEY] = hold_value(OWNER_SERIAL=1000)
    jobs = {name: Job(node, b"a") for name in ("own", "shared", "of a block")}
    job, shared = jobs["own"], SimpleNamespace(job=jobs["shared"])
    job.schedule = SimpleNamespace(view=SimpleNamespace(run=True), shared=shared)
    job.overrun = [Output(jobs[lock])]

    node.finish(job.read_holds(0))
    assert state(node)[1] == pin
    job.schedule.view.run = None
    node.finish(job.read_holds(0))

    assert state(node) == (0, 0)


@pytest.mark.parametrize("row", range(1, 9))
def test_a_row_of_the_release_counts_for_seven_days_and_stays_its_row(node, row):
    node[KEY] = hold_value(OWNER_SERIAL=1000 * row + 7, SERIES_S=3600, COUNTING_H=600)
    job = job_of(node, b"a")
    node.run(2)
    assert state(node) == (168, None) and not node.sent

    skip(node, job, HOUR_S)

    assert node[KEY] == hold_value(OWNER_SERIAL=1000 * row + 7, COUNTING_H=867)


@pytest.mark.parametrize("is_owner", [False, True])
@pytest.mark.parametrize("pause_s", [None, 0, 60, FOR_EVER_S])
def test_only_the_owners_unpause_clears_a_first_overrun(pause_s, is_owner):
    holds = holds_of(OWNER_SERIAL=999)
    set_counting_h(holds, 100)

    order_holds(holds, pause_s, is_owner)

    assert counting_h(holds) == (0 if is_owner and pause_s == 0 else 100)


@pytest.mark.parametrize("pause_s, owner_s", [(0, 0), (60, STOPPED_S + 26)])
def test_an_order_for_a_stopped_job_leaves_the_apps_pause(pause_s, owner_s):
    holds = holds_of(OWNER_S=STOPPED_S + 26, APP_S=500)

    order_holds(holds, pause_s, True)

    assert holds == holds_of(OWNER_S=owner_s, APP_S=500)


def test_the_longest_holds_keep_their_size():
    holds = holds_of(
        OWNER_SERIAL=8999, OWNER_S=STOPPED_S + 48, APP_S=FOR_EVER_S, REST_S=4200, STOP=1,
        APP_SERIAL=999, LOCK_ID=9_999_999, UNSTABLE_S=780,
    )  # fmt: skip
    set_counting_h(holds, 168)

    assert len(encoded_holds(holds)) == SIZE
