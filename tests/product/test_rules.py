"""Rules 5, 6 and 11 of manual/guarantees.md on whole boards, also across an upgrade."""

from dataclasses import replace

import pytest

from host_tools.client import NotCommitted, Refused, jobs
from host_tools.folders import FIRMWARE
from tests.product.generated.apps import App, Program, Step
from tests.product.generated.garden import Garden
from tests.product.harness import orders
from tests.product.harness.scenes import SIX, STEADY, running, said, until
from tests.product.test_schedules import blackout, call, lengths_s, periods, record, watering

QUEUE = """
    async def water(run):
        relay.on()
        await run.sleep(25 if run.job.key == b"drain" else 2)

    for name, at in ("dose", "6:00:08"), ("fill", "6:00:04"), ("drain", "6:00"):
        node.schedule(name, at=at, lock="pump", resume=True)(water)
"""


def started(pump):
    return [line.split("name=")[1].split()[0] for line in said(pump, " run_started ")]


def as_app(pump, method, *arguments):
    board = pump.boards[0]
    command = getattr(board.node.job_control("pump"), method)
    board.boot.loop.call_soon(board.node.beside, "test", command, *arguments)
    pump.simulation.run(3)
    assert not said(pump, " failure ")


def test_runs_on_one_lock_keep_their_order_through_an_outage(tmp_path):
    with running(tmp_path, QUEUE, 1, date=SIX - 8) as pump:
        pump.simulation.run(17)
        blackout(pump)
        until(pump, lambda: len(said(pump, "result=done")) == 3, 90)

        assert started(pump) == ["drain", "drain", "fill", "dose"]


def test_a_stop_ends_a_run_that_waits_and_no_later_one(tmp_path):
    with running(tmp_path, QUEUE, 1, date=SIX - 8) as pump:
        pump.simulation.run(15)
        call(pump, "stop_job", "fill")
        pump.simulation.run(30)
        assert started(pump) == ["drain", "dose"]
        assert [run.result for run in call(pump, "job_history", "fill")] == ["stopped"]

        assert call(pump, "run_job", "fill")


@pytest.mark.parametrize(
    "fault, result", [("blackout", "missed"), ("stop", "stopped"), ("pause", "stopped")]
)
def test_a_requested_run_that_never_starts_gets_a_result(tmp_path, fault, result):
    with running(tmp_path, QUEUE.replace("6:00:04", "18:00"), 1, date=SIX - 8) as pump:
        pump.simulation.run(12)
        board = pump.boards[0]
        board.boot.loop.call_soon(board.node.beside, "test", board.node.job_control("fill").run)
        pump.simulation.run(3)
        if fault == "blackout":
            blackout(pump)
        else:
            call(pump, f"{fault}_job", "fill")
        until(pump, lambda: len(said(pump, "result=done")) == 2, 120)
        pump.simulation.run(5)

        assert "fill" not in started(pump)
        assert [run.result for run in call(pump, "job_history", "fill")] == [result]


def test_a_request_that_meets_a_due_run_is_skipped_for_it(tmp_path):
    with running(tmp_path, QUEUE, 1, date=SIX - 8) as pump:
        pump.simulation.run(15)
        board = pump.boards[0]
        board.boot.loop.call_soon(board.node.beside, "test", board.node.job_control("fill").run)
        pump.simulation.run(40)

        assert started(pump) == ["drain", "fill", "dose"]
        done, skipped = call(pump, "job_history", "fill")
        assert (done.result, skipped.result) == ("done", "skipped") and "place" in skipped.reason


def test_a_time_that_is_moved_behind_its_run_is_skipped_with_that_reason(tmp_path):
    program = watering("at=lambda: settings.local('at', '6:00')", 1)
    with running(tmp_path, program, 1, date=SIX - 8) as pump:
        pump.simulation.run(12)
        call(pump, "put", "settings/at", "6:00:40")
        pump.simulation.run(2)
        blackout(pump)
        pump.simulation.run(40)

        skipped, done = call(pump, "job_history", "pump")
        assert "too soon" in skipped.reason and skipped.utc and done.seconds == 1
        assert len(periods(pump)) == 1


@pytest.mark.slow_variants
@pytest.mark.parametrize("program", [STEADY, watering("every_s=8", 7)], ids=["job", "schedule"])
def test_an_app_ends_its_own_pause_and_never_the_owners(tmp_path, program):
    with running(tmp_path, program, 1) as pump:
        until(pump, pump.holder)
        as_app(pump, "pause")
        assert not pump.simulation.run(10, pump.holder)
        as_app(pump, "unpause")
        until(pump, pump.holder, 10)

        call(pump, "pause_job", "pump", 70)
        count = len(periods(pump))
        for _ in range(11):
            as_app(pump, "pause", 1)
            as_app(pump, "unpause")

        assert not pump.simulation.run(3, pump.holder) and len(periods(pump)) == count
        until(pump, pump.holder, 12)


def test_a_full_store_takes_settings_and_a_pause_that_holds_through_an_outage(tmp_path):
    with running(tmp_path, STEADY, 1, True) as pump:
        until(pump, pump.holder)
        pump.simulation.run(2)
        for size in 1000, 100, 1:
            with pytest.raises(NotCommitted, match="full"), pump.computer.client() as client:
                for number in range(100):
                    client.put(f"{size}.{number}", bytes(size))
        for value in "9", "1000":  # A setting gets its key, and grows.
            call(pump, "put", "settings/run_s", value)
        with pytest.raises(NotCommitted), pump.computer.client() as client:
            for number in range(10):
                client.put(f"settings/other{number}", "1")
        call(pump, "pause_job", "pump")
        until(pump, lambda: not pump.holder(), 2)
        blackout(pump)

        assert not pump.simulation.run(30, pump.holder)
        assert call(pump, "unpause_job", "pump") and until(pump, pump.holder, 3)


@pytest.mark.slow
def test_a_long_pause_ends_on_time(tmp_path):
    with running(tmp_path, STEADY, 1) as pump:
        until(pump, pump.holder)
        call(pump, "pause_job", "pump", 400)
        pump.simulation.run(399)

        assert not pump.holder() and until(pump, pump.holder, 5)


def test_a_stop_without_a_holder_ends_no_run_that_is_due_later(tmp_path):
    program = watering("at='6:00, 6:00:20'", "60 if run.number == 1 else 1")
    with running(tmp_path, program, 1, date=SIX - 8, max_on_s=3) as pump:
        until(pump, lambda: said(pump, "result=cut"))
        call(pump, "stop_job", "pump")

        until(pump, lambda: said(pump, "result=done"), 60)


def test_requests_for_one_lock_keep_their_order_and_its_pause_stops_them(tmp_path):
    with running(tmp_path, QUEUE, 1, date=SIX + 600) as pump:
        pump.simulation.run(8)
        with pump.computer.client() as client:
            for name in "drain", "fill", "dose":
                orders.request_run(client, name)
                pump.simulation.run(4)
            pump.simulation.run(25)
            assert started(pump) == ["drain", "fill", "dose"]

            client.run_job("drain")
            client.pause_job("pump", 5)
            pump.simulation.run(3)
            assert not pump.holder() and jobs.runs(client, "drain")[0].result == "stopped"


def test_a_paused_lock_skips_runs_and_refuses_requests_with_that_reason(tmp_path):
    with running(tmp_path, QUEUE, 1, date=SIX - 8) as pump:
        until(pump, pump.holder)
        with pump.computer.client() as client:
            client.pause_job("pump")
            pump.simulation.run(10)
            for name, result, seconds in ("drain", "stopped", None), ("dose", "skipped", 0):
                (run,) = jobs.runs(client, name)
                assert (run.result, run.reason) == (result, "its lock was paused")
                assert run.seconds == seconds, "a run that loses its lock has no known length"
            assert all(job.skips_next for job in client.jobs() if job.name == "dose")
            with pytest.raises(Refused, match="shared lock is paused"):
                client.run_job("dose")

            client.unpause_job("pump")
            assert client.run_job("dose")


@pytest.mark.slow_variants
@pytest.mark.parametrize("has_holder", [True, False])
def test_a_pause_of_a_shared_lock_stops_a_run_even_if_no_holder_sees_it(tmp_path, has_holder):
    program = """
    @node.schedule("lawn", at="6:00", lock="pump", resume=True)
    async def lawn(run):
        relay.on()
        await run.sleep(100)
    """
    with running(tmp_path, program, 1, date=SIX - 8) as pump:
        until(pump, pump.holder)
        if not has_holder:
            blackout(pump)
            pump.simulation.run(4)
        with pump.computer.client() as client:
            client.pause_job("pump")
            client.unpause_job("pump")
            pump.simulation.run(25)

            assert not pump.holder() and jobs.runs(client, "lawn")[0].result == "stopped"
            assert client.run_job("lawn")
        pump.simulation.run(3)
        assert pump.holder()


def test_a_paused_lock_skips_the_next_run_only_if_it_lasts_until_then(tmp_path):
    with running(tmp_path, QUEUE, 1, date=SIX - 600) as pump:
        pump.simulation.run(8)
        with pump.computer.client() as client:
            for seconds in 30, 900:
                client.pause_job("pump", seconds)
                pump.simulation.run(3)
                (job,) = [job for job in client.jobs() if job.name == "dose"]
                assert (job.problem, job.skips_next) == ("paused", seconds > 600)


def test_a_schedule_that_keeps_failing_holds_up_no_other_on_its_lock(tmp_path):
    program = """
    async def water(run):
        await run.sleep(1 / (run.job.key == b"beds"))

    node.schedule("lawn", at="6:00, 6:00:05", lock="pump")(water)
    node.schedule("beds", at="6:00:08", lock="pump")(water)
    """
    with running(tmp_path, program, 1, date=SIX - 20) as pump:
        until(pump, lambda: said(pump, "name=beds number=1 result=done"), 33)


def test_a_pause_that_is_renewed_starts_again(tmp_path):
    with running(tmp_path, watering("every_s=2", 1), 1) as pump:
        until(pump, pump.holder)
        for _ in range(6):
            as_app(pump, "pause", 5)

        assert len(periods(pump)) == 1 and record(pump).result == "skipped"


@pytest.mark.slow
@pytest.mark.parametrize(
    "program",
    [STEADY, watering("every_s=9", 60), watering("every_s=9, lock='pump'", 60)],
    ids=["job", "schedule", "shared"],
)
def test_overruns_that_may_not_stop_the_job_rest_it_each_time(tmp_path, program):
    program = program.replace('schedule("pump", every_s=9, l', 'schedule("lawn", every_s=9, l')
    with running(tmp_path, program, 1, True, max_on_s=5, stop_on_overrun=False) as pump:
        until(pump, lambda: len(periods(pump)) == 3, 120)

        first, second, third = periods(pump)
        rests_ms = second.start - first.end, third.start - second.end
        assert all(20_000 <= ms <= 25_000 for ms in rests_ms)
        assert lengths_s(pump)[:2] == pytest.approx([5, 5], abs=0.2)


def test_a_client_board_has_the_settings_before_its_job_starts(tmp_path):
    program = """
    target = node.setting("target", 20)

    async def heat(number):
        print("target", target.value)

    if node.id > 10:
        node.exclusive("pump")(heat)
    """
    with running(tmp_path, program, 1, True) as pump:
        until(pump, lambda: said(pump, "target 20"))
        call(pump, "put", "settings/target", "5")
        pump.cut_power(pump.boards[1], 12_000)

        until(pump, lambda: said(pump, "target 5"))


@pytest.mark.slow
@pytest.mark.parametrize("times", [(), (30, 200)])
@pytest.mark.parametrize("pause", ["none", "whole", "only in the record"])
@pytest.mark.parametrize("is_rollback", [False, True])
def test_a_change_of_version_starts_nothing_twice_and_ends_no_pause(
    released, is_rollback, pause, times
):
    is_paused = pause != "none"
    program = replace(Program("p1", (Step("zone", (4,), (70,)),), 170, resume=True), times=times)
    app = App((program,), defaults={4: 70})
    before, after = (FIRMWARE, released) if is_rollback else (released, FIRMWARE)
    with Garden(1, app, 3, 0, firmware=before) as garden:
        garden.start()
        assert garden.run(60, garden.holder)
        garden.run(5)
        if is_paused:
            garden.command("p1", orders.pause)
        if pause == "only in the record":
            with garden.computer.client() as client:
                assert client.delete("_hold/p1")
        garden.deploy_in_turn(app, after)
        garden.run(290 - garden.now_s)

        assert not garden.judge()
        results = [run.result for run in garden.diary.runs["p1"]]
        assert results == (["stopped", "skipped"] if is_paused else ["done", "done"])
