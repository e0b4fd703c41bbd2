"""The client's commands for jobs on simulated boards; tests and `simulate` with turns and proof."""

import re

import pytest

from host_tools.cli.commands import jobs as command
from host_tools.client import NotCommitted, Refused
from host_tools.ops.diagnosis import health, jobs, survey
from host_tools.testing import Project
from host_tools.testing.simulate.schedule import Options, Run
from raft.app.schedules.ledger import Record
from tests.support.project import manual_apps, projects

PUMP = """
relay = node.output(26, "pump", %s)
@node.schedule("pump", every_s=3600, resume=True, rotate=True)
async def water(run):
    %s
    relay.on()
    await run.sleep(8)
"""
SHARING = """
relay = node.output(26, "pump")
@node.schedule("lawn", at="06:00", lock="pump")
async def lawn(run):
    relay.on()
    await run.sleep(30)
@node.schedule("beds", at="06:00:10", lock="pump")
async def beds(run):
    relay.on()
    await run.sleep(5)
"""
ODD_RUNS = 'run.number % 2 or run.skip("wet soil")'
REQUESTING = """
@node.task
async def button():
    job = node.job_control("pump")
    while not [run for run in await job.history() if run["result"] == "done"]:
        await asyncio.sleep(0.1)
    await job.run()
"""


def duplex():
    return manual_apps.DUPLEX.replace("node.run()", "")


@pytest.mark.slow
def test_jumps_follow_turns_skips_and_a_pause(tmp_path):
    with Project(projects.make(tmp_path, PUMP % ("", ODD_RUNS))) as project:
        project.jump(hours=4.5)
        assert [run.result for run in project.runs()] == ["done", "skipped"] * 2 + ["done"]
        assert len({run.boards[0] for run in project.runs()[::2]}) == 3

        project._client.pause_job("pump", 2 * 3600)
        assert project.jump_to_run().number == 8
        assert [run.boards for run in project.runs()[5:7]] == [[], []]


@pytest.mark.slow
def test_a_client_tries_a_board_and_stops_and_pauses(tmp_path):
    with Project(projects.make(tmp_path, PUMP % ("", ""))) as project:
        client, (first,) = project._client, project.jump_to_run().boards
        assert client.stop_job("pump") == 1
        project.wait_for(lambda: not project.driving(26), 2)
        assert client.run_job("pump", on=first) == (2, first)

        client.pause_job("pump")
        with pytest.raises(Refused, match="paused"):
            client.run_job("pump")
        project.run(2)
        assert client.stop_job("pump") is None
        (job,), runs = client.jobs(), client.job_history("pump")
        assert (job.paused_s, job.result) == (None, "stopped") and job.last_age_s < 15
        assert [(run.number, run.board) for run in runs] == [(2, first), (1, first)]
        assert "paused until" in next(jobs.summaries(client.statuses())).line
        assert client.unpause_job("pump") and not client.unpause_job("pump")

        project.boards[first].cut_power()
        for board, reason in (first, "doesn't answer"), (9, "has no board 9"):
            with pytest.raises(Refused, match=reason):
                client.run_job("pump", on=board)


def test_a_shared_lock_is_free_or_makes_a_request_wait(tmp_path):
    with Project(projects.make(tmp_path, SHARING, 1)) as project:
        client = project._client
        project.run(10)
        assert {job.name: job.is_free for job in client.jobs()}["pump"]
        with pytest.raises(Refused, match="exclusive job or a lock"):
            client.stop_job("pump")

        client.run_job("lawn")
        with pytest.raises(NotCommitted, match="busy"):
            client.run_job("beds", wait_s=4)
        project.run(40)
        assert not project.runs("beds")


def test_a_shared_lock_is_free_once_it_has_expired_on_a_dead_board(tmp_path, capsys):
    with Project(projects.make(tmp_path, SHARING)) as project:
        client = project._client
        project.run(10)
        client.run_job("beds")
        project.wait_for(lambda: project.driving(26))
        project.driving(26)[0].cut_power()
        assert not {job.name: job.is_free for job in client.jobs()}["pump"]

        project.run(15)
        command._list(client, False)

        assert "no board reports" not in capsys.readouterr().out
        lines = [one.line for one in health.job_summaries(survey.take(client, 1))]
        assert "job pump: its lock is free" in lines


def test_two_pumps_alternate_and_a_dead_one_is_left_out(tmp_path):
    def draw_water():
        """Until a pump has delivered for three seconds. That of board 2 is dead."""
        delivered = []
        while len(delivered) < 30:
            assert project.now < 300
            working = [board.id for board in project.driving(26) if board.id != 2]
            set_inputs(1, working)
            delivered += working
            project.run(0.1)
        set_inputs(0, [])
        project.run(5)
        return delivered[-1]

    def set_inputs(low_pressure, working):
        for board in project.boards.values():
            board.set_input(32, low_pressure)
            board.set_input(33, board.id in working)

    with Project(projects.make(tmp_path, duplex())) as project:
        pumps = [draw_water() for _ in range(6)]

        assert {*pumps} == {1, 3} and pumps[:2] * 3 == pumps
        assert len(project._observer.periods(26, 1, {2})) <= 2, "it is tried ever more seldom"
        troubles = health.troubles(survey.take(project._client, 1))
        (trouble,) = [one for one in troubles if one.type == "no_proof"]
        assert trouble.where == "job duty on node 2" and "relay" in trouble.remedy


@pytest.mark.slow
@pytest.mark.parametrize(
    "app, warning",
    [
        (SHARING, ""),
        (duplex(), "follows the output"),
        (PUMP % ("proof=33", ODD_RUNS), "follows the output"),
        (PUMP % ("proof=lambda: 1 / 0", ""), "neither raises"),
        (PUMP % ("", "") + REQUESTING, ""),
    ],
    ids=["sharing", "duplex", "proof", "bad proof", "request"],
)
def test_simulate_finds_nothing_in_a_sound_app(tmp_path, app, warning):
    outcome = Run(Options(projects.make(tmp_path, app, 1), 2), 1, False).complete()

    assert not outcome.findings and outcome.driven == {(26, 1): True}
    assert warning in " ".join(outcome.warnings.values())
    assert ("no_proof of pin 26" in outcome.warnings) == ("1 / 0" in app)


TOP_OFF = """
relay = node.output(26, "pump", max_on_s=10)
@node.exclusive("pump")
async def top_off(number):
    relay.on()
    %s
    await asyncio.sleep(3600)
"""


def test_simulate_finds_nothing_in_a_paused_exclusive_job(tmp_path):
    app = TOP_OFF % 'await node.job_control("pump").pause()'

    assert not Run(Options(projects.make(tmp_path, app, 1), 2), 1, False).complete().findings


@pytest.mark.slow
@pytest.mark.parametrize("job", ['exclusive("pump")', 'schedule("pump", every_s=30)'])
def test_simulate_finds_only_the_overrun_in_a_job_that_rests(tmp_path, job):
    app = (TOP_OFF % "").replace('exclusive("pump")', job)
    outcome = Run(Options(projects.make(tmp_path, app), 8), 1, False).complete()

    assert {finding.type for finding in outcome.findings} <= {"stuck"}


def test_the_pause_of_an_exclusive_job_is_shown(tmp_path, capsys):
    with Project(projects.make(tmp_path, TOP_OFF % "", 1)) as project:
        client = project._client
        project.wait_for(lambda: project.driving(26))
        client.pause_job("pump")
        project.run(3)
        command._list(client, False)
        (summary,) = health.job_summaries(survey.take(client, 1))

        assert "paused until" in summary.line and not summary.remedy
        table = capsys.readouterr().out
        assert re.search("not scheduled +paused", table) and "no board" not in table


def test_an_exclusive_job_that_was_a_schedule_can_be_paused(tmp_path):
    with Project(projects.make(tmp_path, TOP_OFF % "", 1)) as project:
        project.wait_for(lambda: project.driving(26))
        client, leftover = project._client, Record(None).encoded()
        client.put("_jobs/pump", leftover)
        with pytest.raises(Refused, match="a pause stops any job"):
            client.stop_job("pump")
        client.pause_job("pump", 60)
        project.run(3)

        assert not project.driving(26) and client.get("_jobs/pump") == leftover


def test_a_waiting_run_is_stopped_and_listed(tmp_path):
    with Project(projects.make(tmp_path, SHARING, 1)) as project:
        project.jump_to_run("lawn")
        project.run(15)
        assert "waiting run of beds is stopped" in command._stop(project._client, "beds")[1]
        project.run(25)

        assert [(run.result, run.boards) for run in project.runs("beds")] == [("stopped", [])]


def test_each_time_that_a_pause_skips_is_listed(tmp_path):
    with Project(projects.make(tmp_path, SHARING, 1)) as project:
        project.run(15)
        project._client.pause_job("lawn")
        project._jumps.advance_date(3 * 86400)
        project.run(5)

        assert [run.result for run in project.runs("lawn")] == ["skipped"] * 3
        history = project._client.job_history("lawn")
        assert [(run.number, run.result) for run in history] == [(n, "skipped") for n in (3, 2, 1)]


STOPPING = """
@node.task
async def button():
    await asyncio.sleep(20)
    await node.job_control("beds").stop()
"""


def test_a_request_that_is_stopped_is_not_made_again(tmp_path):
    with Project(projects.make(tmp_path, SHARING + STOPPING, 1)) as project:
        project.run(10)
        project._client.run_job("lawn")
        with pytest.raises(Refused, match="stopped before"):
            project._client.run_job("beds", wait_s=60)
