"""Rotation, history, stop and pause, and what the verdict says of each. Judged by the pins."""

from itertools import pairwise

import pytest

from host_tools.client.reports import schedules
from host_tools.ops.diagnosis import verdict
from host_tools.raftlib import control
from tests.product.harness import orders
from tests.product.harness.observers import relay_periods
from tests.product.harness.scenes import SIX, running, said, until

pytestmark = pytest.mark.slow
KEY = b"_jobs/pump"


def watering(options, body="await run.sleep(2)", head=""):
    return f"""{head}
    @node.schedule("pump", {options})
    async def water(run):
        relay.on()
        {body}
    """


def periods(pump):
    return relay_periods(pump.boards, 0)


def call(pump, method, *arguments):
    with pump.computer.client() as client:
        return getattr(client, method)(*arguments)


def command(pump, function, *arguments):
    with pump.computer.client() as client:
        function(client, "pump", *arguments)


def history(pump):
    return control.runs(call(pump, "get", "_runs/pump"), call(pump, "get", "pump"))


def judged(pump):
    return verdict.judge(call(pump, "statuses"), {}, [], {KEY: call(pump, "get", KEY) or b""})


def ended(pump, count, seconds=120):
    until(pump, lambda: len(said(pump, " run_ended ")) >= count, seconds)


@pytest.mark.parametrize("nodes, has_client", [(3, False), (2, True)])
def test_runs_go_round_the_boards_and_a_dead_one_delays_none(tmp_path, nodes, has_client):
    with running(tmp_path, watering("every_s=25, rotate=True"), nodes, has_client) as pump:
        ended(pump, 4)
        boards = [period.board for period in periods(pump)]
        assert len(set(boards[:3])) == 3 and boards[3] == boards[0]

        dead = max(pump.boards, key=lambda board: (board.id > 10, board.id == boards[1]))
        dead.cut_power()
        ended(pump, 7)
        later = periods(pump)[3:]
        assert all(a.board != b.board for a, b in pairwise(later[1:]))
        assert max(b.start - a.start for a, b in pairwise(later)) < 26500


def test_an_exclusive_job_passes_its_turn_without_a_pause(tmp_path):
    program = """
    @node.exclusive("pump", rotate=True)
    async def duty(number):
        relay.on()
        await asyncio.sleep(3)
    """
    with running(tmp_path, program) as pump:
        until(pump, lambda: len(periods(pump)) == 10, 60)

        assert all(len({one.board for one in periods(pump)[n : n + 3]}) == 3 for n in range(8))
        assert max(b.start - a.end for a, b in pairwise(periods(pump))) < 1500
        assert judged(pump).healthy


def test_a_request_can_name_each_board(tmp_path):
    with running(tmp_path, watering("every_s=9000")) as pump:
        ended(pump, 1)
        for count, board in enumerate((3, 1, 2, 2), 2):
            command(pump, orders.request_run, board)
            ended(pump, count, 15)

        assert [period.board for period in periods(pump)[1:]] == [3, 1, 2, 2]


@pytest.mark.parametrize("resume", [False, True])
@pytest.mark.parametrize("wait", ["run.sleep(600)", "asyncio.Event().wait()"])
def test_a_stop_ends_a_run_within_two_seconds_and_for_good(tmp_path, resume, wait):
    with running(tmp_path, watering(f"every_s=900, resume={resume}", f"await {wait}"), 1) as pump:
        until(pump, pump.holder)
        pump.simulation.run(3)
        command(pump, orders.stop)
        until(pump, lambda: not pump.holder(), 2)
        pump.simulation.run(2)
        assert judged(pump).healthy and not said(pump, "lock_lost")
        pump.cut_power(pump.boards[0], 1000)
        pump.simulation.run(20)

        (run,) = history(pump)
        assert len(periods(pump)) == 1 and (run["result"], run["seconds"]) == ("stopped", 4)


@pytest.mark.parametrize("when", ["every_s=30", "at='6:00, 6:00:30, 6:01, 6:01:30, 6:02'"])
def test_a_pause_outlives_a_restart_and_makes_nothing_up(tmp_path, when):
    with running(tmp_path, watering(when), 1, date=SIX - 8) as pump:
        ended(pump, 1)
        command(pump, orders.pause, 55)
        pump.simulation.run(2)
        pump.cut_power(pump.boards[0], 1000)
        pump.simulation.run(45)
        assert judged(pump).healthy and len(periods(pump)) == 1
        ended(pump, 2)

        results = [run["result"] for run in history(pump)]
        assert results[1:] in (["skipped", "done"], ["skipped", "skipped", "done"])
        assert schedules.record(call(pump, "get", KEY)).missed == 0


def test_the_history_has_each_result_with_its_reason_and_keeps_ten(tmp_path):
    body = 'run.number % 3 == 2 and run.skip("wet soil"); await run.sleep(2); 1 / (run.number - 12)'
    with running(tmp_path, watering("every_s=6", body), 1) as pump:
        ended(pump, 12)
        pump.simulation.run(1)
        assert history(pump)[0]["age_s"] is None, "the lock is free"
        call(pump, "lock", "pump", "another", 10)
        runs = history(pump)

        assert [run["number"] for run in runs] == [*range(12, 2, -1)]
        assert [(run["result"], run["seconds"], run["reason"][:8]) for run in runs[:3]] == [
            ("failed", 2, "ZeroDivi"), ("skipped", 0, "wet soil"), ("done", 2, ""),
        ]  # fmt: skip
        assert runs[-1]["age_s"] - runs[0]["age_s"] == pytest.approx(54, abs=3)


def test_an_app_reads_and_commands_its_schedule(tmp_path):
    head = """
    @node.task
    async def owner():
        job = node.job_control("pump")
        while not relay.value():
            await asyncio.sleep(0.5)
        await job.pause()
        print("paused", (await job.state())["paused_s"])
        await job.unpause()
        await asyncio.sleep(3)
        await job.run()
        await asyncio.sleep(4)
        print("results", *[run["result"] for run in await job.history()])
    """
    with running(tmp_path, watering("every_s=900", "await run.sleep(60)", head), 1) as pump:
        assert until(pump, lambda: said(pump, "results")) == ["results running stopped"]
        assert said(pump, "paused None")


@pytest.mark.parametrize("wait", ["run.sleep(1)", "run.sleep(10); await run.sleep(11)"])
def test_a_run_that_waits_for_ever_is_a_problem_long_before_the_next_is_due(tmp_path, wait):
    body = f"await run.sleep(2)\n        while run.number == 2: await {wait}"
    with running(tmp_path, watering("every_s=86400", body), 1) as pump:
        ended(pump, 1)
        command(pump, orders.request_run)
        pump.simulation.run(290)
        assert judged(pump).healthy
        pump.simulation.run(45)

        assert judged(pump).problems == [("job pump", "overdue")]


@pytest.mark.parametrize("seed", range(1, 5))
def test_each_stop_is_reported_once_whoever_records_it(tmp_path, seed):
    with running(tmp_path, watering("every_s=900", "await run.sleep(60)"), 1, seed=seed) as pump:
        until(pump, pump.holder)
        pump.simulation.run(seed / 4)

        command(pump, orders.stop)
        pump.simulation.run(4)

        (line,) = said(pump, " run_ended ")
        assert "number=1 result=stopped" in line


@pytest.mark.parametrize("seconds", [0.6, 1.6, 2.7])
@pytest.mark.parametrize("early_s", [20, 20.3, 20.7])
def test_the_history_has_no_start_before_its_time(tmp_path, seconds, early_s):
    program = watering("at='6:00'", f"await run.sleep({seconds})")
    with running(tmp_path, program, 1, date=SIX - early_s) as pump:
        ended(pump, 1)
        pump.simulation.run(1)

        assert SIX <= history(pump)[0]["utc"] <= SIX + 1


def test_a_run_is_interrupted_until_a_board_reports_it_again(tmp_path):
    with running(tmp_path, watering("every_s=900, resume=True", "await run.sleep(90)")) as pump:

        def shown():
            (job,), (run,) = call(pump, "jobs"), call(pump, "job_history", "pump")
            assert run.is_interrupted == job.is_interrupted
            return job.shown_result

        first = until(pump, pump.holder)
        pump.simulation.run(2)
        assert shown() == "running"

        pump.cut_power(first, 1000)
        assert call(pump, "jobs")[0].shown_result == "interrupted"
        pump.simulation.run(2)
        assert not pump.holder() and shown() == "interrupted"

        until(pump, pump.holder)
        assert shown() == "running"


def test_a_job_that_keeps_losing_its_lock_is_a_problem(tmp_path):
    program = """
    @node.exclusive("pump")
    async def duty(number):
        time.sleep(5.5)
        await asyncio.sleep(600)
    """
    with running(tmp_path, program, 1) as pump:
        until(pump, lambda: len(said(pump, "lock_lost")) == 5, 90)

        assert pump.boards[0].node.status()["troubles"] == [("pump", "unstable")]
        pump.simulation.run(120)
        text = verdict.judge({1: pump.boards[0].node.status()}, {}, [], {}).text
        assert "job pump keeps changing boards" in text, "its start explains that no more"


SHARING = """
    @node.schedule("lawn", every_s=%d, lock="pump")
    async def lawn(run):
        %s

    @node.schedule("beds", at="6:00", late_s=%d, lock="pump")
    async def beds(run):
        relay.on()
        await run.sleep(2)
"""


@pytest.mark.parametrize(
    "program, min_off_s, result",
    [
        (SHARING % (10, "await run.sleep(10)", 15), 0, "done"),  # it is never overtaken
        (SHARING % (900, "await asyncio.Event().wait()", 15), 0, "missed"),
        (SHARING % (900, "pass", 0), 12, "done"),  # its rest is over when it is due
    ],
    ids=["busy", "hung", "resting"],
)
def test_a_program_gets_the_shared_pump_or_is_missed_in_time(tmp_path, program, min_off_s, result):
    with running(tmp_path, program, 1, date=SIX - 35, min_off_s=min_off_s) as pump:
        pump.simulation.run(58)

        assert schedules.record(call(pump, "get", "_jobs/beds")).result == result


def test_a_board_whose_run_has_failed_sits_out_and_comes_back(tmp_path):
    body = "1 / (run.number - 1); await run.sleep(1)"
    with running(tmp_path, watering("every_s=12, rotate=True", body)) as pump:
        ended(pump, 6)
        boards = [run["board"] for run in history(pump)][::-1]

        assert boards[0] not in boards[1:3] and boards[0] in boards[3:]
        assert judged(pump).healthy


def test_a_stopped_run_may_clean_up(tmp_path):
    body = "try: await run.sleep(600)\n        finally: await asyncio.sleep(5)"
    with running(tmp_path, watering("every_s=900", body), 1) as pump:
        until(pump, pump.holder)
        pump.simulation.run(5)
        command(pump, orders.stop)
        pump.simulation.run(10)

        assert judged(pump).healthy and history(pump)[0]["seconds"] == 6


PROVED = """
    flow = machine.Pin(33, machine.Pin.IN)
    a, b = (node.output(pin, lock="pump", proof=%s) for pin in (25, 27))

    @node.schedule("pump", every_s=900)
    async def water(run):
        for valve in (a, a, a, b):
            valve.on()
            await run.sleep(%d)
            valve.off()
            await run.sleep(0.5)
"""


def test_short_pulses_without_proof_add_up_and_a_flow_by_hand_hides_nothing(tmp_path):
    with running(tmp_path, PROVED % ("flow", 2), 1) as pump:
        pump.boards[0].circuit.set_input(33, 0)
        ended(pump, 1)
        assert history(pump)[0]["result"] == "failed"
        for level in 1, 0:
            pump.boards[0].circuit.set_input(33, level)
            pump.simulation.run(6)

        assert ("job pump on node 1", "no_proof") in judged(pump).problems


def test_a_stuck_contact_is_no_problem_once_it_has_opened(tmp_path):
    with running(tmp_path, PROVED % ("flow", 2), 1) as pump:
        pump.boards[0].circuit.set_input(33, 1)
        until(pump, lambda: said(pump, "fault=stuck"), 60)

        pump.boards[0].circuit.set_input(33, 0)

        until(pump, lambda: said(pump, "fault=none"), 1)


def test_zones_may_share_a_sensor(tmp_path):
    with running(tmp_path, PROVED % ("lambda: a.value() or b.value()", 5), 1) as pump:
        ended(pump, 1)

        assert said(pump, "result=done") and not said(pump, " proof ")


def test_a_run_in_a_pause_is_not_made_up_if_the_time_was_unknown(tmp_path):
    with running(tmp_path, watering("at='6:00'"), 1, date=SIX - 20) as pump:
        pump.simulation.run(8)
        command(pump, orders.pause)
        pump.simulation.time_server.is_on = False
        pump.cut_power(pump.boards[0], 1000)
        pump.simulation.run(20)
        command(pump, orders.unpause)
        pump.simulation.time_server.is_on = True
        until(pump, lambda: len(said(pump, "clock_set")) == 2, 90)
        pump.simulation.run(15)

        assert not periods(pump) and judged(pump).healthy


@pytest.mark.parametrize("off", [0, 2, 3])
def test_an_age_is_only_a_lower_bound_after_an_outage(tmp_path, off):
    head = """
    @node.task
    async def owner():
        while True:
            await asyncio.sleep(30)
            if node.local_age_s() < 5:
                run = (await node.job_control("pump").history())[0]
                print("ages", node.id, run["age_s"], run["min_age_s"])
    """
    with running(tmp_path, watering("every_s=86400", head=head), 3) as pump:
        ended(pump, 1)
        pump.simulation.run(20)
        for board in pump.boards[:off]:
            board.cut_power()
        pump.simulation.run(120)
        for board in pump.boards[:off]:
            board.restore_power()
        pump.simulation.run(65)

        _, age_s, min_age_s = said(pump, f"ages {pump.boards[-1].id} ")[-1].split()[-3:]
        assert age_s == ("None" if off else min_age_s)
        assert (45 < int(min_age_s) < 100) if off else (170 < int(min_age_s) < 215)
        with pump.computer.client() as client:
            (run,), (job,) = client.job_history("pump"), client.jobs()
        assert run.age_s == (None if off else run.min_age_s) and run.min_age_s >= int(min_age_s)
        assert (job.last_age_s is None) == bool(off) and job.last_min_age_s >= run.min_age_s


@pytest.mark.parametrize("off", [False, True])
def test_a_client_board_that_stays_on_knows_of_the_nodes_outage(tmp_path, off):
    app = """
    if node.id < 10:
        @node.schedule("pump", every_s=86400)
        async def pump(run):
            relay.on()
            await run.sleep(5)
    else:
        @node.task
        async def display():
            await asyncio.sleep(200)
            print("age", (await node.job_control("pump").history())[0]["age_s"])
    """
    with running(tmp_path, app, 1, has_client=True) as pump:
        pump.simulation.run(30)
        if off:
            pump.boards[0].cut_power()
        pump.simulation.run(120)
        if off:
            pump.boards[0].restore_power()

        age = until(pump, lambda: said(pump, "age "), 90)[0].split()[-1]
        assert age == "None" if off else 185 < int(age) < 202


def test_a_run_that_an_outage_has_cut_at_its_start_gets_no_age(tmp_path):
    with running(tmp_path, watering("every_s=86400"), 1) as pump:
        until(pump, pump.holder)
        pump.simulation.run(0.8)
        pump.boards[0].cut_power()
        pump.simulation.run(600)
        pump.boards[0].restore_power()
        pump.simulation.run(40)

        with pump.computer.client() as client:
            for _ in range(6):
                (run,) = client.job_history("pump")
                assert run.result == "cut" and run.age_s is None and run.min_age_s < 60
                pump.simulation.run(0.5)


@pytest.mark.parametrize("ttl_s", [10, 40, 120])
def test_no_age_is_false_after_a_blackout_between_two_renewals(tmp_path, ttl_s):
    app = watering(f"every_s=86400, ttl_s={ttl_s}", "await run.sleep(1.5)")
    with running(tmp_path, app, 1) as pump:
        until(pump, pump.holder, 200)
        pump.simulation.run(ttl_s / 5)
        pump.boards[0].cut_power()
        pump.simulation.run(3600)
        pump.boards[0].restore_power()
        pump.simulation.run(3)

        with pump.computer.client() as client:
            for turn in range(60):
                client.put("other", str(turn))
                assert client.job_history("pump")[-1].age_s is None
                pump.simulation.run(ttl_s / 20)
