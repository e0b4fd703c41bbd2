"""Sources that give a wrong time, and restarts that must keep the right one."""

import pytest

from host_tools.client.reports import schedules
from host_tools.ops.diagnosis import verdict
from tests.product.harness.observers import relay_periods
from tests.product.harness.scenes import SIX, running, said, set_date, until

DAY_S = 86400
HOURLY = '["%d:00" % hour for hour in range(24)]'


def dosing(at="'6:00'"):
    return f"""
    @node.schedule("pump", at={at})
    async def dose(run):
        relay.on()
        await run.sleep(1)
    """


def error_s(pump, board=0):
    return round(pump.boards[board].node.utc() - pump.simulation.timeline.utc())


def read_chip(pump, error_s, times=1, board=0):
    """The chip runs, and is read every 12 s."""
    board = pump.boards[board]
    for _ in range(times):
        utc = int(pump.simulation.timeline.utc()) + error_s
        board.boot.loop.call_soon(board.node.set_time, utc)
        pump.simulation.run(12)


def judged(pump):
    with pump.computer.client() as client:
        return verdict.judge(client.statuses(), {}, [], {})


def record(pump):
    with pump.computer.client() as client:
        return schedules.record(client.get("_jobs/pump"))


def doses(pump):
    return len(relay_periods(pump.boards, 0))


def start_without_server(pump, utc):
    set_date(pump, utc)
    pump.simulation.run(3)


def test_a_chip_never_makes_the_time_of_sntp_jump_and_the_verdict_names_both(tmp_path):
    with running(tmp_path, dosing(), 1, date=SIX + 600) as pump:
        pump.simulation.run(6)
        read_chip(pump, 12 * 3600, 3)
        assert abs(error_s(pump)) < 2
        assert "the time from app on node 1 and that from sntp disagree" in judged(pump).text

        read_chip(pump, 0)
        assert judged(pump).healthy


def test_a_chip_that_has_stopped_a_minute_ago_changes_no_time(tmp_path):
    with running(tmp_path, dosing(), 1) as pump:
        start_without_server(pump, SIX + 600)
        read_chip(pump, 0, 2)
        for passed_s in 0, 12, 24:
            read_chip(pump, -60 - passed_s)

        assert abs(error_s(pump)) < 2


@pytest.mark.slow
def test_a_second_chip_does_not_overrule_the_first(tmp_path):
    with running(tmp_path, dosing()) as pump:
        start_without_server(pump, SIX + 600)
        read_chip(pump, 0, 2)
        read_chip(pump, 3600, 2, board=1)

        assert max(abs(error_s(pump, board)) for board in range(3)) < 3
        assert not judged(pump).healthy


@pytest.mark.slow
def test_a_server_that_was_wrong_at_first_corrects_the_time_and_hides_no_miss(tmp_path):
    with running(tmp_path, dosing(), 1, date=SIX + 7200) as pump:
        server = pump.simulation.time_server
        server.error_s = -5 * DAY_S
        pump.simulation.run(8)
        server.error_s = 0
        pump.inflict("update", pump.boards[0], 0)
        until(pump, lambda: said(pump, "clock_doubted"))
        assert error_s(pump) == pytest.approx(-5 * DAY_S, abs=3)

        until(pump, lambda: len(said(pump, "source=sntp step_s=43")) > 1, 150)
        pump.simulation.run(3)
        found = record(pump)
        assert (doses(pump), found.missed, found.next_due) == (0, 5, SIX + DAY_S)


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "wrong_s, missed",
    [(3650 * DAY_S - 30, 3649), (-DAY_S - 30, 0), (12 * 3600, 0), (-3 * DAY_S + 900, 2)],
)
def test_a_jump_and_its_correction_neither_double_nor_mute_a_dose(tmp_path, wrong_s, missed):
    with running(tmp_path, dosing(), 1) as pump:
        start_without_server(pump, SIX - 10)
        read_chip(pump, 0)
        read_chip(pump, wrong_s, 3)
        assert error_s(pump) == pytest.approx(wrong_s, abs=2)
        read_chip(pump, 0, 2)

        found = record(pump)
        assert (doses(pump), found.missed, found.next_due) == (1, missed, SIX + DAY_S)


def test_a_first_time_that_was_ahead_mutes_no_hourly_dose_after_a_blackout(tmp_path):
    with running(tmp_path, dosing(HOURLY), 1) as pump:
        start_without_server(pump, SIX - 10)
        read_chip(pump, 12 * 3600, 2)
        pump.cut_power(pump.boards[0], 1000)
        pump.simulation.run(4)
        read_chip(pump, 0)
        assert record(pump).problem == "time", "one reading is earlier than the last known time"
        read_chip(pump, 0)

        assert (doses(pump), record(pump).next_due) == (1, SIX + 3600)


@pytest.mark.parametrize("fault, is_kept", [("update", True), ("cut_power", False)])
def test_only_an_orderly_restart_keeps_the_time(tmp_path, fault, is_kept):
    with running(tmp_path, dosing(), 1, date=SIX + 600) as pump:
        board = pump.boards[0]
        pump.simulation.run(8)
        pump.simulation.time_server.is_on = False
        if not is_kept:  # the time is saved, and then the power fails
            board.interrupt()
            pump.simulation.run(2)
        pump.inflict(fault, board, 3000)
        pump.simulation.run(10)

        assert abs(error_s(pump)) < 2 if is_kept else board.node.utc() is None


@pytest.mark.slow
def test_a_first_time_from_a_stopped_chip_is_withdrawn_and_yields_to_another_chip(tmp_path):
    with running(tmp_path, dosing()) as pump:
        start_without_server(pump, SIX + 9 * 3600)
        board = pump.boards[0]
        for _ in range(4):
            board.boot.loop.call_soon(board.node.set_time, SIX - 30)
            pump.simulation.run(12)
        assert [board.node.utc() for board in pump.boards] == [None] * 3
        assert "from app on node 1" in judged(pump).text

        read_chip(pump, 0, board=1)
        assert abs(error_s(pump, 2)) < 3 and not doses(pump)


@pytest.mark.slow
def test_a_sole_reading_that_is_doubted_is_given_to_no_app_and_holds_in_the_end(tmp_path):
    with running(tmp_path, dosing(), 1) as pump:
        start_without_server(pump, SIX + 600)
        read_chip(pump, 3600)
        pump.cut_power(pump.boards[0], 1000)
        pump.simulation.run(4)
        read_chip(pump, 0)
        assert pump.boards[0].node.local_time() is None
        pump.simulation.run(175)

        assert abs(error_s(pump)) < 2


def blackout_until(pump, utc):
    pump.cut_power(pump.boards[0], 1000)
    set_date(pump, utc)
    pump.simulation.run(4)


@pytest.mark.slow_variants
@pytest.mark.parametrize("wrong_s", [-39 * 3600, 26 * 3600])
def test_a_wrong_first_time_after_a_blackout_doubles_no_dose_and_is_on_record(tmp_path, wrong_s):
    with running(tmp_path, dosing(), 1) as pump:
        start_without_server(pump, SIX - 10)
        read_chip(pump, 0)
        blackout_until(pump, SIX + 20 * 3600)
        read_chip(pump, wrong_s, 2)
        assert record(pump).missed == (wrong_s > 0)
        read_chip(pump, 0, 2)

        found = record(pump)
        assert (doses(pump), found.result, found.missed) == (1, "missed", 1)
        # After a jump forward the last run may just have been, so rule 2 skips the next one.
        assert found.next_due == SIX + (DAY_S if wrong_s > 0 else 2 * DAY_S)
        with pump.computer.client() as client:
            assert [run.result for run in client.job_history("pump")] == ["missed", "done"]


@pytest.mark.slow
@pytest.mark.parametrize("wrong_s, readings", [(3600, 4), (3650 * DAY_S, 16)])
def test_a_server_that_starts_late_soon_overrules_a_wrong_chip(tmp_path, wrong_s, readings):
    with running(tmp_path, dosing(), 1, date=SIX - 10) as pump:
        pump.simulation.run(15)
        pump.simulation.time_server.is_on = False
        blackout_until(pump, SIX + 300)
        read_chip(pump, wrong_s, readings)
        pump.simulation.time_server.is_on = True
        read_chip(pump, wrong_s, 25)

        assert abs(error_s(pump)) < 2 and (doses(pump), record(pump).missed) == (1, 0)


def test_a_small_jump_after_a_run_on_request_mutes_no_run(tmp_path):
    with running(tmp_path, dosing(), 1) as pump:
        start_without_server(pump, SIX + 13 * 3600)
        read_chip(pump, -240)
        with pump.computer.client() as client:
            client.run_job("pump")
        read_chip(pump, 0, 2)

        assert abs(error_s(pump)) < 2 and record(pump).next_due == SIX + DAY_S


@pytest.mark.slow_variants
@pytest.mark.parametrize("wrong_s", [-DAY_S, DAY_S])
def test_a_chip_with_a_wrong_date_may_be_corrected_after_a_blackout(tmp_path, wrong_s):
    with running(tmp_path, dosing(), 1) as pump:
        start_without_server(pump, SIX - 10)
        read_chip(pump, wrong_s)
        blackout_until(pump, SIX + 20)
        read_chip(pump, wrong_s, 2)
        read_chip(pump, 0, 2)

        assert (doses(pump), record(pump).next_due) == (1, SIX + DAY_S)


def test_an_app_gets_no_time_from_a_chip_that_waits_for_the_server(tmp_path):
    with running(tmp_path, dosing(), 1, date=SIX + 600) as pump:
        pump.simulation.run(10)
        pump.simulation.time_server.is_on = False
        blackout_until(pump, SIX + 620)
        read_chip(pump, -7 * 3600)
        board, utc = pump.boards[0], int(pump.simulation.timeline.utc())
        board.boot.loop.call_soon(board.node.set_time, utc - 7 * 3600)

        assert not pump.simulation.run(3, board.node.utc)


@pytest.mark.slow
def test_a_server_corrects_a_chip_that_has_paused_in_an_outage_and_repeats_no_run(tmp_path):
    with running(tmp_path, dosing(), 1, date=SIX - 10) as pump:
        pump.simulation.run(15)
        pump.simulation.time_server.is_on = False
        blackout_until(pump, SIX + 20 * 3600)
        read_chip(pump, -19 * 3600, 2)
        pump.simulation.time_server.is_on = True
        until(pump, lambda: abs(error_s(pump)) < 2, 400)
        pump.simulation.run(3)

        # By the chip, the last run was an hour ago, so rule 2 skips the one in four hours.
        assert (doses(pump), record(pump).next_due) == (1, SIX + 2 * DAY_S)


@pytest.mark.slow_variants
@pytest.mark.parametrize("server_late_s", [0, 10])
def test_a_stopped_chip_gives_a_new_cluster_with_a_server_no_time(tmp_path, server_late_s):
    program = f"""{dosing()}
    @node.task
    async def read_chip():
        while True:
            node.set_time({SIX - 12 * DAY_S})
            await asyncio.sleep(20)
    """
    with running(tmp_path, program, 1, date=SIX - 50) as pump:
        pump.simulation.time_server.is_on = False
        pump.simulation.run(server_late_s)
        pump.simulation.time_server.is_on = True
        pump.simulation.run(60)

        assert (doses(pump), record(pump).missed) == (1, 0)


@pytest.mark.parametrize(("readings", "within_s"), [(2, 20), (1, 45)])
def test_a_chip_gives_a_new_cluster_the_time_if_its_server_is_silent(tmp_path, readings, within_s):
    with running(tmp_path, dosing(), 1, date=SIX - within_s) as pump:
        pump.simulation.time_server.is_on = False
        pump.simulation.run(3)
        read_chip(pump, 0, readings)
        pump.simulation.run(within_s)

        assert doses(pump) == 1
