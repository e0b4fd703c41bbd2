"""Scheduled jobs on simulated boards, judged by their pins."""

from itertools import pairwise
from random import Random

import pytest

from host_tools.client import NotCommitted
from host_tools.client.reports import schedules
from host_tools.simulation import pins
from tests.product.harness.mutants import edited
from tests.product.harness.observers import relay_periods
from tests.product.harness.scenes import SIX, running, said, set_date, until

KEY = b"_jobs/pump"
BOARDS = pytest.mark.parametrize("nodes, has_client", [(3, False), (1, True)])


def watering(arguments, seconds=5, only_client=False):
    return f"""
    settings = node.dict("settings")

    async def water(run):
        relay.on()
        await run.sleep({seconds})

    if node.id > {10 * only_client}:
        node.schedule("pump", {arguments})(water)
    """


def periods(pump):
    return relay_periods(pump.boards, 0)


def lengths_s(pump):
    return [(period.end - period.start) / 1000 for period in periods(pump)]


def intervals_s(pump):
    return [(b.start - a.start) / 1000 for a, b in pairwise(periods(pump))]


def call(pump, method, *arguments):
    with pump.computer.client() as client:
        return getattr(client, method)(*arguments)


def record(pump):
    return schedules.record(call(pump, "get", KEY))


def ended(pump, count=1, seconds=90):
    until(pump, lambda: len(said(pump, " run_ended ")) >= count, seconds)
    return record(pump)


def blackout(pump, seconds=1):
    for board in pump.boards:
        pump.cut_power(board, 1000 * seconds)


@pytest.mark.slow_variants
@BOARDS
def test_an_interval_is_kept_through_outages_of_the_router(tmp_path, nodes, has_client):
    with running(tmp_path, watering("every_s=50", 5, has_client), nodes, has_client) as pump:
        ended(pump)
        for _ in range(2):
            for board in pump.boards:
                board.lose_link(6000)
            pump.simulation.run(18)

        assert ended(pump, 2).result == "done" and said(pump, "lock_lost")
        assert lengths_s(pump) == pytest.approx([5, 5], abs=0.1)
        assert 50 <= intervals_s(pump)[0] < 52


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_stalls_and_faults_of_the_chip_repeat_nothing_of_a_run(tmp_path, seed):
    with running(tmp_path, watering("every_s=900, resume=True", 60), seed=seed) as pump:
        until(pump, pump.holder)
        for fault in Random(seed).sample(("stall", "stop_clock", "deafen", "reset", "update"), 3):
            pump.simulation.run(2)
            pump.inflict(fault, pump.holder(), 9000)
            until(pump, lambda: not pump.holder())
            until(pump, pump.holder, 120)

        assert ended(pump).result == "done" and 30 <= sum(lengths_s(pump)) <= 60


@pytest.mark.parametrize("seconds", ["'5'", "b'5'", "None", "[5]", "float('nan')", "1e12"])
def test_a_sleep_that_is_no_number_fails_the_run_and_opens_the_relay(tmp_path, seconds):
    with running(tmp_path, watering("every_s=900", seconds), 1) as pump:
        assert ended(pump).result == "failed" and sum(lengths_s(pump)) < 0.1
        assert said(pump, "run.sleep()_takes_")


@pytest.mark.slow
def test_a_blackout_delays_an_interval_by_at_most_a_minute(tmp_path):
    with running(tmp_path, watering("every_s=150"), 1) as pump:
        pump.simulation.run(135)
        blackout(pump)
        ended(pump, 2)

        assert 150 < intervals_s(pump)[0] < 170


def test_a_first_run_before_the_cluster_has_an_epoch_delays_no_other(tmp_path):
    review = "if self.review_in and"
    stored = f"self._node.own_kv.get({bytes([len(KEY)]) + KEY})"
    after_a_run = f"{review} b'done' in ({stored} or b'') and"
    with running(tmp_path, watering("every_s=10"), 1) as pump:
        pump.boards[0].edit = edited([("raft.node.capacity.capacities", review, after_a_run)])
        until(pump, pump.holder)
        assert not record(pump).epoch

        assert ended(pump, 2).epoch and intervals_s(pump)[0] < 10.5


def test_an_interval_follows_its_setting(tmp_path):
    with running(tmp_path, watering("every_s=lambda: settings.local('s', 10)", 1), 1) as pump:
        for count, seconds in enumerate(("20", "5"), 1):
            ended(pump, count)
            call(pump, "put", "settings/s", seconds)
        ended(pump, 3)

        assert intervals_s(pump) == pytest.approx([20.5, 5], abs=0.6)


@pytest.mark.slow
def test_a_run_that_is_cut_is_recorded_and_not_repeated(tmp_path):
    with running(tmp_path, watering("at='6:00'", 30), date=SIX - 10) as pump:
        holder = until(pump, pump.holder)
        assert 0 <= pump.simulation.timeline.utc() - SIX < 2
        holder.cut_power()
        found = ended(pump)
        pump.simulation.run(5)

        assert (found.result, found.cuts, found.due, found.next_due) == ("cut", 1, SIX, SIX + 86400)
        assert len(periods(pump)) == 1


@pytest.mark.slow
def test_a_resumed_run_repeats_no_zone_not_even_for_an_instant(tmp_path):
    program = """
    valves = [node.output(25, lock="pump"), relay, node.output(27, lock="pump")]

    @node.schedule("pump", at="06:00", resume=True)
    async def water(run):
        for valve, seconds in zip(valves, (5, 25, 5)):
            valve.on()
            await run.sleep(seconds)
            valve.off()
    """
    with running(tmp_path, program, date=SIX - 10) as pump:
        holder = until(pump, pump.holder)
        pump.simulation.run(7)
        holder.cut_power()

        assert ended(pump).result == "done"
        assert len(lengths_s(pump)) == 2 and 15 <= sum(lengths_s(pump)) <= 25
        for pin in 25, 27:
            (period,) = pins.periods({b.id: b.pins for b in pump.boards}, pin, 1)
            assert period.end - period.start == pytest.approx(5000, abs=100)


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "late_s, seconds, result", [(3000, 20, "done"), (4000, 20, "cut"), (60, 8, "cut")]
)
def test_a_run_is_resumed_within_its_window_if_some_is_left(tmp_path, late_s, seconds, result):
    with running(tmp_path, watering("at='6:00', resume=True", seconds), 1, date=SIX - 8) as pump:
        until(pump, pump.holder)
        pump.simulation.run(0.5)
        blackout(pump)
        set_date(pump, SIX + late_s)

        assert ended(pump).result == result
        assert len(periods(pump)) == 1 + (result == "done")


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "late_s, runs, missed", [(3500, 1, 0), (3700, 0, 1), (40 * 86400 + 60, 1, 40)]
)
def test_only_the_latest_run_is_made_up_within_its_window(tmp_path, late_s, runs, missed):
    with running(tmp_path, watering("at='6:00'", 1), 1, date=SIX - 100) as pump:
        pump.simulation.run(6)
        blackout(pump)
        set_date(pump, SIX + late_s)
        pump.simulation.run(20)

        assert (len(periods(pump)), record(pump).missed) == (runs, missed)
        assert record(pump).result == ("done" if runs else "missed")


def test_a_bad_setting_is_reported_and_runs_nothing(tmp_path):
    program = watering("at=lambda: settings.local('start', '06:00')", 1)
    with running(tmp_path, program, 1, date=SIX - 10) as pump:
        pump.simulation.run(5)
        call(pump, "put", "settings/start", "25:00")
        pump.simulation.run(10)
        assert record(pump).problem == "setting"
        assert len(said(pump, "schedule_stopped name=pump reason=at='25:00'")) == 1

        call(pump, "put", "settings/start", "06:00:12")
        found = ended(pump)
        assert (found.due, found.problem, found.missed, found.number) == (SIX + 12, "", 0, 1)


@pytest.mark.slow
def test_a_run_that_fails_is_not_repeated_and_another_board_does_the_next(tmp_path):
    with running(tmp_path, watering("every_s=15", "2 / (run.number - 1)")) as pump:
        first, second = ended(pump), ended(pump, 2)

        assert (first.result, second.result, second.cuts) == ("failed", "done", 1)
        assert first.board != second.board and intervals_s(pump)[0] >= 15


def test_a_run_waits_until_its_load_has_rested(tmp_path):
    with running(tmp_path, watering("at='6:00'"), 1, date=SIX - 8, min_off_s=20) as pump:
        assert ended(pump).result == "done"
        assert lengths_s(pump) == pytest.approx([5], abs=0.1) and periods(pump)[0].start > 20_000


def test_a_run_that_never_ends_is_reported(tmp_path):
    with running(tmp_path, watering("every_s=2", 1000), 1) as pump:
        pump.simulation.run(70)

        assert record(pump).problem == "overdue"


def test_a_requested_run_needs_no_time_of_day(tmp_path):
    with running(tmp_path, watering("at='6:00'"), 1) as pump:
        pump.simulation.run(5)
        call(pump, "put", KEY, schedules.requesting(call(pump, "get", KEY)))
        found = ended(pump)

        assert (found.number, found.result, found.problem) == (1, "done", "time")
        assert found.order_code() == 0


def test_a_request_from_before_an_outage_is_dropped(tmp_path):
    with running(tmp_path, watering("at='6:00'"), 1) as pump:
        pump.simulation.run(5)
        blackout(pump)
        call(pump, "put", KEY, schedules.requesting(call(pump, "get", KEY)))
        pump.simulation.run(15)

        assert not periods(pump) and not record(pump).order_code()


def test_a_full_store_stops_no_schedule_not_even_at_its_100000th_run(tmp_path):
    with running(tmp_path, watering("every_s=10", 1), 1) as pump:
        ended(pump)
        value = call(pump, "get", KEY)
        call(pump, "put", KEY, value.replace(b',1,"done"', b',99999,"done"')[: len(value)])
        for size in 1000, 100, 1:
            with pytest.raises(NotCommitted, match="is full"), pump.computer.client() as client:
                for number in range(100):
                    client.put(f"{size}.{number}", bytes(size))

        assert ended(pump, 2).number == 100000


@pytest.mark.parametrize("value", ["on", "[]", "[" * 900, '{"a": 1}'], ids=len)
def test_a_record_that_was_overwritten_starts_no_run_early(tmp_path, value):
    with running(tmp_path, watering("every_s=10", 1), 1) as pump:
        ended(pump)
        pump.boards[0].node.own_kv.mirror(KEY, value.encode())  # A leader refuses that.

        assert ended(pump, 2).result == "done" and intervals_s(pump)[0] >= 10


@pytest.mark.slow
@pytest.mark.parametrize("when", ["at='6:00'", "every_s=18"])
def test_recovery_from_a_board_that_missed_a_run_does_not_repeat_it(tmp_path, when):
    with running(tmp_path, watering(when, 1), date=SIX - 20) as pump:
        pump.simulation.run(8)
        survivor, *others = pump.boards
        pump.simulation.network.cuts |= {(other.host, survivor.host) for other in others}
        count = len(periods(pump)) + 1
        until(pump, lambda: len(said(pump, " run_ended ")) == count)
        for board in others:
            board.cut_power()
        pump.simulation.run(3)
        call(pump, "recover", survivor.id, [survivor.id])
        pump.simulation.run(15)

        assert survivor.node.status()["jobs"]["pump"][0] == "running"
        assert len(periods(pump)) == count


@pytest.mark.parametrize(
    "arguments, advice",
    [
        ("", "either"), ("at='6:00', every_s=5", "either"), ("every_s=5, days='mon'", "either"),
        ("at='6'", "06:00"), ("every_s=0", "seconds"), ("every_s=5, late_s='1'", "seconds"),
        ("every_s=5, ttl_s=3", "at least 10"),
        ("every_s=5); node.schedule('pump', every_s=9", "two schedules"),
    ],
)  # fmt: skip
def test_bad_arguments_are_refused_at_the_start(tmp_path, arguments, advice):
    with running(tmp_path, watering(arguments), 1) as pump:
        assert advice in until(pump, lambda: said(pump, "ValueError: "))[0]
