"""Dates, jumps and runs in a `Project`, and what `raftctl simulate` finds in schedules."""

import re
from datetime import timedelta

import pytest

from host_tools.testing import Project
from host_tools.testing.simulate import report
from host_tools.testing.simulate.schedule import Options, Run
from host_tools.testing.simulate.summary import Summary
from tests.benchmarks import redundancy
from tests.support.project import projects

BERLIN = '\n[clock]\ntimezone = "Europe/Berlin"\n'
SERVER = 'server = "time.example"\n'
DAILY, HOURLY = "at='06:00'", "every_s=3600"
RESUME = ", resume=True"


def pump(when, wait="await run.sleep(5)", output=""):
    return f"""
settings = node.dict("settings")
relay = node.output(26, "pump", {output})
@node.schedule("pump", {when})
async def water(run):
    relay.on()
    {wait}
"""


def minute(run):
    """Rounded, since a board's clock may be a second off."""
    return f"{run.date + timedelta(seconds=30):%a %H:%M}"


def simulate(folder, app, minutes=2, seed=1, faults=True, bug=None, nodes=1):
    """bug: (old, new) for the source of the firmware's schedules."""
    projects.make(folder, app, nodes)
    run, summary, planted = Run(Options(folder, minutes), seed, faults), Summary(faults), []

    def plant(name, text):
        if bug and name.startswith("raft.app.schedules") and bug[0] in text:
            planted.append(name)
            return text.replace(*bug)
        return text

    for board in run.project._simulation.boards.values():
        board.edit = plant
    summary.add(run.complete())
    assert planted or not bug
    return summary


def messages(summary):
    return "\n".join(f"{one.type}: {one.message}" for one, _ in summary.findings.values())


@pytest.mark.slow_variants
@pytest.mark.parametrize("server", ["", SERVER], ids=["no server", "server"])
def test_days_across_a_change_of_the_clocks_take_seconds(tmp_path, server):
    projects.make(tmp_path, pump("at='02:30'"), more=BERLIN + server)
    with Project(tmp_path, date="2026-03-28") as project:
        project.jump(days=3)

        assert [*map(minute, project.runs())] == ["Sat 02:30", "Sun 03:30", "Mon 02:30"]
        assert {(run.result, round(run.seconds)) for run in project.runs("pump")} == {("done", 5)}
        assert project.date.isoformat() == "2026-03-31T01:00:00+02:00" and project.now < 120


@pytest.mark.slow
def test_a_run_is_listed_with_the_board_that_resumed_it(tmp_path):
    with Project(projects.make(tmp_path, pump(HOURLY + RESUME, "await run.sleep(20)"))) as project:
        run = project.jump_to_run()
        (first,) = project.driving(26)
        first.cut_power()
        project.run(1)
        assert run.result == "cut"

        assert minute(project.jump_to_run()) == "Thu 01:00"
        assert run.result == "done" and run.boards[0] == first.id != run.boards[1]


def test_a_run_is_missed_in_a_jump_without_power(tmp_path):
    with Project(projects.make(tmp_path, pump(DAILY), 1)) as project:
        project.jump(hours=5)
        project.boards[1].cut_power()
        project.jump(hours=3)
        with pytest.raises(AssertionError, match="no run can start"):
            project.jump_to_run()
        project.boards[1].restore_power()

        assert minute(project.jump_to_run()) == "Fri 06:00"
        assert [run.result for run in project.runs()] == ["missed", "running"]


def test_a_jump_follows_a_setting_ends_a_rest_and_passes_a_short_interval(tmp_path):
    app = pump("at=lambda: settings.local('at', '18:00')", output="min_off_s=600")
    app += "@node.schedule('log', every_s=3)\nasync def log(run):\n    pass"
    with Project(projects.make(tmp_path, app, 1)) as project:
        project.run(20)
        project.set("settings/at", "07:15")

        assert minute(project.jump_to_run("pump")) == "Thu 07:15" and project.driving(26)
        assert {run.result for run in project.runs("log")} == {"done"}
        for method in project.runs, project.jump_to_run:
            with pytest.raises(ValueError, match="no schedule is named 'pmup'"):
                method("pmup")


def test_an_apps_own_time_is_not_overruled(tmp_path):
    app = pump(DAILY, "print(node.local_time()[:4])")
    app += "if node.id == 1:\n    node.set_time((2031, 5, 6, 1, 0, 0))"
    with Project(projects.make(tmp_path, app)) as project:
        (board,) = project.jump_to_run().boards

        assert "(2031, 5, 6, 6)" in project.boards[board].lines


@pytest.mark.slow
@pytest.mark.parametrize("when", [DAILY, HOURLY + RESUME])
def test_a_sound_schedule_has_its_runs_counted_and_no_finding(tmp_path, when):
    summary = simulate(tmp_path, pump(when), minutes=4, nodes=3)

    counts = report.as_json(summary, [])["runs"]["pump"]["faults"]
    assert counts["done"] and counts["cut"]
    assert [*report.lines(summary)][-1] == "Nothing found."


def test_a_seed_lasts_until_the_first_run_has_ended(tmp_path):
    app = pump(DAILY + RESUME, "await asyncio.sleep(90)")
    summary = simulate(tmp_path, app, minutes=1, faults=False)

    assert summary.runs["pump"][False]["done"] == 1
    assert summary.warnings() == ["pump can resume only the time that it spends in run.sleep()"]


def test_runs_that_are_cut_without_a_fault_get_a_warning_with_the_reason(tmp_path):
    beside = "node.fan.on(); relay.off(); relay.on(); await run.sleep(2)"
    app = pump(HOURLY, beside, output="min_off_s=10")
    app = app.replace("@node.schedule", "node.fan = node.output(27, 'pump')\n@node.schedule", 1)
    summary = simulate(tmp_path, app, minutes=1, faults=False)

    assert "cut without any fault: min_off_s or interlock_s kept pin 26 off" in "".join(
        summary.warnings()
    )


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "when, wait, expected",
    [
        ("at=lambda: 'dawn'", "pass", "setting: pump runs nothing.*'dawn'"),
        ("every_s=5", "while True: await run.sleep(9)", "lost: run 1 .* two intervals"),
        (
            HOURLY,
            "await run.sleep(5); await node.dict('_jobs').delete('pump')",
            "doubled: .* a second time",
        ),
    ],
)
def test_a_mistake_in_the_app_is_found(tmp_path, when, wait, expected):
    assert re.search(expected, messages(simulate(tmp_path, pump(when, wait), 1, faults=False)))


BUGS = {
    "doubled: .* after the run before": (HOURLY, "1000 * every_s", "500 * every_s"),
    "doubled: .* same time": (
        DAILY,
        "record.epoch = view.epoch\n            return False",
        "record.next_due = record.due if record.result == 'cut' else record.next_due\n"
        "            return record.result == 'cut'",
    ),
    "doubled: .* repeats": (
        DAILY + RESUME,
        "record.booked_s - schedule.timing.ahead_s",
        "min(1, record.booked_s - schedule.timing.ahead_s)",
    ),
    "lost: .* recorded as done": (DAILY, 'record, "cut")', 'record, "done")'),
    "lost: .* as missed": (
        DAILY,
        "not (0 < record.next_due <=",
        "not (now - 3 < record.next_due <=",
    ),
    "lost: .* was due": (HOURLY, "return wait_ms <= 0", "return not record.number"),
}


@pytest.mark.slow
@pytest.mark.parametrize("expected", BUGS)
def test_a_bug_that_is_planted_in_the_firmware_is_found(tmp_path, expected):
    when, *bug = BUGS[expected]
    app = pump(when, "await run.sleep(20)")
    seeds = (simulate(tmp_path / str(seed), app, 3, seed, bug=bug) for seed in range(1, 13))

    assert any(re.search(expected, messages(summary)) for summary in seeds)


@pytest.mark.slow_variants
@pytest.mark.parametrize("boards, expected", [(1, "missed"), (3, "done")])
def test_the_benchmark_judges_a_run_after_a_board_has_died(tmp_path, boards, expected):
    folder = redundancy.make_project(tmp_path, boards)

    assert redundancy.result_of(redundancy.pumped_s(folder, 1, [(-5, "cut_power", 1)])) == expected


def test_the_benchmark_counts_no_time_of_a_dead_relay(tmp_path):
    folder = redundancy.make_project(tmp_path, 1, redundancy.WITH_PROOF)

    assert redundancy.pumped_s(folder, 1, [(20, redundancy.KILL_RELAY, 1)]) == pytest.approx(
        20, 0.1
    )
