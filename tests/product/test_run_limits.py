"""Runs and jobs that used to keep a load on for too long, or off for ever. Judged by the pins."""

import pytest

from host_tools.client.reports import schedules
from host_tools.simulation import pins
from tests.product.harness.observers import relay_periods
from tests.product.harness.scenes import SIX, STEADY, running, said, set_date, until

pytestmark = pytest.mark.slow


def lengths_s(pump):
    now = pump.simulation.now
    return [(min(one.end, now) - one.start) / 1000 for one in relay_periods(pump.boards, 0)]


def call(pump, method, *arguments):
    with pump.computer.client() as client:
        return getattr(client, method)(*arguments)


def record(pump, name="pump"):
    return schedules.record(call(pump, "get", "_jobs/" + name))


def resumable(body, every_s=900):
    return f"""
    @node.schedule("pump", every_s={every_s}, resume=True)
    async def water(run):
        relay.on()
        {body}
    """


def test_a_run_that_has_overrun_is_not_resumed(tmp_path):
    with running(tmp_path, resumable("await run.sleep(600)"), 1, max_on_s=25) as pump:
        pump.simulation.run(80)

        assert lengths_s(pump) == pytest.approx([25], abs=0.2) and record(pump).result == "cut"


@pytest.mark.parametrize("max_on_s", [7, 25])
def test_the_status_gives_an_overrun_as_the_reason_of_the_failure(tmp_path, max_on_s):
    with running(tmp_path, resumable("await run.sleep(600)"), 1, max_on_s=max_on_s) as pump:
        until(pump, lambda: said(pump, "result=cut") and said(pump, "gave_way"), 60)

        state, _, reason, *_ = pump.boards[0].node.status()["jobs"]["pump"]
        assert state == "failed" and "longer than max_on_s" in reason


def test_a_run_that_hangs_holds_up_no_later_one(tmp_path):
    body = "await run.sleep(2); run.number == 1 and await asyncio.Event().wait()"
    with running(tmp_path, resumable(body, 90), 1, max_on_s=15) as pump:
        until(pump, lambda: said(pump, "number=2 result=done"), 150)

        assert len(lengths_s(pump)) == 2 and record(pump).cuts == 1


def test_a_run_with_parallel_sleeps_is_cut_and_not_resumed(tmp_path):
    body = "await asyncio.gather(run.sleep(15), run.sleep(30))"
    with running(tmp_path, resumable(body), 1) as pump:
        until(pump, pump.holder)
        pump.simulation.run(12)
        pump.cut_power(pump.holder(), 1000)
        until(pump, lambda: said(pump, "result=cut"), 60)
        pump.simulation.run(15)

        assert sum(lengths_s(pump)) < 12.5


def test_runs_that_share_a_lock_follow_each_other(tmp_path):
    program = """
    async def water(run):
        async with node.lock("pump"):
            relay.on()
            await run.sleep(6)

    node.schedule("lawn", every_s=900)(water)
    node.schedule("beds", every_s=900)(water)
    """
    with running(tmp_path, program) as pump:
        until(pump, lambda: len(said(pump, "result=done")) == 2)

        assert lengths_s(pump) == pytest.approx([6, 6], abs=0.1)


@pytest.mark.parametrize(
    "before, after, late_s, runs, missed",
    [
        ("6:00", "5:45", 3600, 1, 0),
        ("6:00", "5:45", 60, 0, 1),
        ("5:00", "5:45", 3600, 0, 0),  # its next run is tomorrow's
        ("6:00", "7:00", 3600, 0, 0),
    ],
)
def test_a_run_that_is_moved_into_the_past_happens_or_is_missed(
    tmp_path, before, after, late_s, runs, missed
):
    program = f"""
    settings = node.dict("settings")

    @node.schedule("pump", at=lambda: settings.local("at", "{before}"), late_s={late_s})
    async def water(run):
        relay.on()
        await run.sleep(1)
    """
    with running(tmp_path, program, 1, date=SIX - 600) as pump:
        pump.simulation.run(12)
        call(pump, "put", "settings/at", after)
        pump.simulation.run(8)

        assert (len(lengths_s(pump)), record(pump).missed) == (runs, missed)


def test_a_day_that_has_had_a_run_gets_none_for_a_time_that_is_moved_into_the_past(tmp_path):
    program = """
    settings = node.dict("settings")

    @node.schedule("pump", at=lambda: settings.local("at", "6:00, 18:00"))
    async def water(run):
        relay.on()
        await run.sleep(1)
    """
    with running(tmp_path, program, 1, date=SIX - 12) as pump:
        pump.simulation.run(25)
        call(pump, "put", "settings/at", "6:00:05, 18:00:05")
        pump.simulation.run(8)

        assert (len(lengths_s(pump)), record(pump).missed) == (1, 0)


@pytest.mark.parametrize("after, runs", [("5:40, 5:45", 1), ("5:40", 0)])
def test_a_missed_run_counts_once_and_hides_no_move(tmp_path, after, runs):
    program = """
    settings = node.dict("settings")

    @node.schedule("pump", at=lambda: settings.local("at", "5:40, 6:00"), late_s=400)
    async def water(run):
        relay.on()
        await run.sleep(1)
    """
    with running(tmp_path, program, 1, date=SIX - 1800) as pump:
        pump.simulation.run(12)
        pump.cut_power(pump.boards[0], 1000)
        set_date(pump, SIX - 600)
        until(pump, lambda: said(pump, "run_missed"), 60)
        call(pump, "put", "settings/at", after)
        pump.simulation.run(8)

        assert (len(lengths_s(pump)), record(pump).missed) == (runs, 1)


@pytest.mark.parametrize("delay_s", [0, 2])
def test_a_board_that_keeps_giving_way_holds_no_healthy_one_back(tmp_path, delay_s):
    program = f"""
    import raft.app.locks.backoff
    from raft import loader

    loader.ON_DEMAND = loader.ON_DEMAND.replace("raft.app.locks.backoff ", "")  # so the edit stays
    assert raft.app.locks.backoff.REST_S < raft.app.locks.backoff.MAX_DECLINED_S
    raft.app.locks.backoff.REST_S, raft.app.locks.backoff.MAX_DECLINED_S = 3, 4
    tries = []

    @node.exclusive("pump")
    async def heat(number):
        tries.append(number)
        if node.id > 10:
            await asyncio.sleep({delay_s})
            raise GiveWay("no sensor")
        if len(tries) <= 5:
            raise OSError("bad setting")
        relay.on()
        await asyncio.sleep(3600)
    """
    with running(tmp_path, program, 1, True) as pump:
        until(pump, lambda: said(pump, "retry_s=16"), 90)

        assert until(pump, pump.holder, 2 * 16 + 5).id == 1  # The pause may restart once.


def test_a_client_board_forgets_the_ttl_of_an_earlier_holder(tmp_path):
    with running(tmp_path, "if node.id > 10:" + STEADY.replace("\n", "\n    "), 1, True) as pump:
        client = pump.boards[-1]
        client.cut_power()
        pump.simulation.run(3)
        assert call(pump, "lock", "pump", "repair", 600)[0]
        client.restore_power()
        pump.simulation.run(6)

        with pump.computer.client() as other:  # it takes over at once, and then dies
            assert other.unlock("pump", "repair") and other.lock("pump", "other", 10)[0]

        assert until(pump, pump.holder, 25) is client


def on_s(pump, pin):
    found = pins.periods({board.id: board.pins for board in pump.boards}, pin, 1)
    return [(one.start / 1000, min(one.end, pump.simulation.now) / 1000) for one in found]


def interrupted(pump, after_s):
    """Cut the power that long after the run's start. Returns the record once the run has ended."""
    until(pump, lambda: said(pump, "run_started"))
    pump.simulation.run(after_s)
    pump.cut_power(pump.boards[0], 1000)
    until(pump, lambda: said(pump, "run_ended"), 150)
    return record(pump)


TWO_VALVES = """
    a, b = node.output(25, lock="pump"), node.output(27, lock="pump")

    @node.schedule("pump", every_s=900, resume=True)
    async def water(run):
        a.on()
        %s
"""


@pytest.mark.parametrize(
    "lead, wait, result, relay_s",
    [
        ("run.sleep(40)", "run.sleep(40)", "cut", 0),  # too long for a lead time without a mark
        ("run.sleep(25, repeat=False)", "run.sleep(40)", "done", 40),
        ("run.sleep(25, repeat=True)", "run.sleep(40)", "done", 40),
        ("run.sleep(25)", "run.sleep(40)", "cut", 26),
        ("run.sleep(25)", "asyncio.sleep(40)", "cut", 0),
    ],
)
def test_a_run_that_a_lead_time_has_shortened_is_not_done(tmp_path, lead, wait, result, relay_s):
    with running(tmp_path, TWO_VALVES % f"await {lead}; relay.on(); await {wait}", 1) as pump:
        assert interrupted(pump, 5.5).result == result
        assert sum(lengths_s(pump)) == pytest.approx(relay_s, abs=1.5)


def test_a_lead_time_is_repeated_after_the_valve_before_it_has_closed(tmp_path):
    body = (
        "await run.sleep(3, repeat=True); relay.on(); await run.sleep(2); "
        "b.on(); await run.sleep(4, repeat=True); a.off(); await run.sleep(40)"
    )
    with running(tmp_path, TWO_VALVES % body, 1) as pump:
        assert interrupted(pump, 15).result == "done"
        assert on_s(pump, 26)[1][0] - on_s(pump, 27)[1][0] == pytest.approx(4, abs=0.1)


def test_a_lead_time_of_several_outputs_needs_a_mark(tmp_path):
    body = (
        "relay.on(); await run.sleep(25); b.on(); await run.sleep(5); a.off(); await run.sleep(5)"
    )
    with running(tmp_path, TWO_VALVES % body, 1) as pump:
        assert interrupted(pump, 8).result == "cut"
        assert not on_s(pump, 27) and said(pump, "needs_repeat=True")
