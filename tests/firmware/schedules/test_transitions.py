"""What the holder does at the start and at the end of a run."""

import pytest

from raft.app.job_control.control import runs
from raft.app.schedules.transitions import announce, finish_run, report, start_run
from tests.firmware.schedules.bench import leading, record_of, run_of


@pytest.mark.parametrize("fault, is_cut", [(7, False), (8, True), (b"another", None)])
def test_a_run_starts_only_if_that_was_recorded_in_time(node, fault, is_cut):
    schedule, record = leading(node, late_s=0), record_of(result="running")
    schedule.view.observe(record, 0)
    node.faults[b"_jobs/a"] = [fault]

    node.finish(start_run(schedule, None, record))

    assert (schedule.view.run and bool(schedule.view.run.life.reason)) == is_cut


@pytest.mark.parametrize(
    "result, rotate, is_lost, kept",
    [
        ("done", False, False, "lock"),
        ("done", True, False, ""),
        ("skipped", True, False, "lock"),
        ("failed", False, False, "pause"),
        ("cut", False, True, "lock pause"),
    ],
)
def test_what_a_board_keeps_after_a_run(node, result, rotate, is_lost, kept):
    schedule = leading(node, rotate=rotate)
    run = run_of(schedule, result=result, error=OSError() if result == "failed" else None)
    schedule.job.pause_s = 5
    if is_lost:
        run.taking.lose("")

    node.finish(finish_run(schedule, run))

    found = {"lock": schedule.is_leading, "pause": schedule.job.pause_s}
    assert [name for name in found if found[name]] == kept.split()
    assert ("run_cut" in node.events) == (result == "cut")


def test_missed_runs_are_announced(node):
    announce(leading(node), record_of(), record_of(missed=2))

    assert node.events == ["run_missed"]


@pytest.mark.parametrize("number, reason", [(1, "dry"), (2, "")])
def test_a_run_explains_only_its_own_entry(node, number, reason):
    schedule = leading(node)
    schedule.record, schedule.view.run = record_of(number=number), run_of(schedule, shortfall="dry")

    node.finish(report(schedule, schedule.record))

    assert runs(node[b"_runs/a"], None)[0]["reason"] == reason
