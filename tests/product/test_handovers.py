"""A board that can't do its part costs no run, and the owner learns of it. Judged by the pins."""

import pytest

from host_tools.client import NotCommitted
from host_tools.ops.diagnosis import verdict
from host_tools.simulation import pins
from tests.product.harness.scenes import SIX, running, said, until

pytestmark = pytest.mark.slow


def call(pump, method, *arguments):
    with pump.computer.client() as client:
        return getattr(client, method)(*arguments)


def on_s(pump, pin=26):
    found = pins.periods({board.id: board.pins for board in pump.boards}, pin, 1)
    return [(one.start / 1000, min(one.end, pump.simulation.now) / 1000) for one in found]


def last_run(pump, name="pump"):
    until(pump, lambda: said(pump, f"run_ended name={name}"), 150)
    pump.simulation.run(1)
    return call(pump, "job_history", name)[0]


def cut_after(pump, seconds):
    until(pump, lambda: said(pump, "run_started"))
    pump.simulation.run(seconds)
    pump.cut_power(pump.boards[0], 1000)


def troubles(pump):
    statuses = call(pump, "statuses").values()
    return {trouble for status in statuses for _, trouble in status.get("troubles", ())}


def test_a_repeated_step_has_the_outputs_that_were_on_beside_it(tmp_path):
    program = """
    heater, doser = node.output(25, lock="pump"), node.output(27, lock="pump")

    @node.schedule("pump", every_s=900, resume=True)
    async def brew(run):
        relay.on(); await run.sleep(2, repeat=False)
        heater.on(); await run.sleep(5, repeat=True)
        doser.on(); await run.sleep(25)
    """
    with running(tmp_path, program, 1) as pump:
        cut_after(pump, 10)
        run = last_run(pump)

        starts = [on_s(pump, pin)[1][0] - on_s(pump)[1][0] for pin in (25, 27)]
        assert starts == pytest.approx([0, 5], abs=0.1)
        assert run.result == "done" and "resumed" in run.reason


def test_a_task_that_outlives_its_run_does_not_act_for_another_run(tmp_path):
    program = """
    async def later():
        await asyncio.sleep(4)
        relay.on()

    @node.schedule("pump", every_s=900)
    async def dose(run):
        asyncio.create_task(later())

    @node.schedule("light", every_s=900)
    async def light(run):
        await run.sleep(10)
    """
    with running(tmp_path, program, 1) as pump:
        assert last_run(pump, "light").result == "done" and not on_s(pump)


def test_a_client_board_with_an_overflowed_cache_obeys_a_stop(tmp_path):
    program = """
    settings = node.dict("settings")

    async def water(run):
        relay.on()
        await run.sleep(settings.local("seconds", 100))

    if node.id > 10:
        node.schedule("pump", every_s=900)(water)
    """
    with running(tmp_path, program, 1, True) as pump:
        client = until(pump, pump.holder)
        client.node.cache.store.max_bytes = 500
        call(pump, "put", "settings/note", "x" * 900)
        until(pump, lambda: not client.node.cache.is_current)
        assert pump.holder()
        call(pump, "stop_job", "pump")

        until(pump, lambda: not pump.holder(), 2)


def test_boards_that_give_way_at_once_leave_nearly_all_of_a_short_run(tmp_path):
    program = """
    @node.schedule("pump", every_s=900, resume=True)
    async def dose(run):
        if await node.counter("tries").add() < 3:
            raise GiveWay("no sensor")
        relay.on()
        await run.sleep(8)
    """
    with running(tmp_path, program) as pump:
        assert last_run(pump).result == "done"
        assert [end - start for start, end in on_s(pump)] == pytest.approx([6], abs=0.1)


@pytest.mark.parametrize("seconds, result, tries", [(10, "cut", 3), (60, "failed", 4)])
def test_a_run_that_no_board_can_prove_is_not_done(tmp_path, seconds, result, tries):
    program = f"""
    @node.schedule("pump", every_s=900, resume=True)
    async def water(run):
        relay.on()
        await run.sleep({seconds})
    """
    with running(tmp_path, program, proof=33) as pump:
        run = last_run(pump)

        assert (run.result, len(on_s(pump))) == (result, tries) and "no proof" in run.reason


def test_an_output_of_another_job_hides_no_stuck_contact(tmp_path):
    program = """
    fan = node.output(25, lock="fan")

    @node.exclusive("fan")
    async def blow(number):
        fan.on()
        await asyncio.sleep(900)
    """
    with running(tmp_path, program, 1, proof=33) as pump:
        until(pump, lambda: on_s(pump, 25))
        pump.boards[0].circuit.set_input(33, 1)
        pump.simulation.run(5)

        assert troubles(pump) == {"stuck"}


SHARING = """
    @node.schedule("lawn", every_s=900, lock="pump")
    async def lawn(run):
        await run.sleep(%d)
        raise OSError("the report has failed")

    @node.schedule("beds", at="6:00", late_s=10, lock="pump")
    async def beds(run):
        relay.on()
        await run.sleep(2)
"""


@pytest.mark.parametrize("seconds", [15, 33])
def test_a_program_that_fails_delays_no_other_on_its_pump(tmp_path, seconds):
    with running(tmp_path, SHARING % seconds, 1, date=SIX - 30) as pump:
        assert last_run(pump, "beds").result == "done"


def test_a_holder_that_cannot_plan_passes_the_lock_on(tmp_path):
    program = """
    intervals = [10]

    @node.schedule("pump", every_s=lambda: intervals[0])
    async def water(run):
        relay.on()
        await run.sleep(1)
        intervals.clear()
    """
    with running(tmp_path, program) as pump:
        until(pump, lambda: len(on_s(pump)) == 3, 35)
        pump.simulation.run(30)
        number = call(pump, "get", "pump").split()[0]
        pump.simulation.run(15)

        assert call(pump, "get", "pump").split()[0] == number, "once all have tried, it stays"


def test_a_run_on_request_does_not_stand_for_one_that_is_moved_into_the_past(tmp_path):
    program = """
    @node.schedule("pump", at=node.setting("at", "06:05"))
    async def water(run):
        relay.on()
        await run.sleep(1)
    """
    with running(tmp_path, program, 1, date=SIX - 20) as pump:
        pump.simulation.run(10)
        call(pump, "run_job", "pump")
        pump.simulation.run(15)
        call(pump, "put", "settings/at", "06:00")

        until(pump, lambda: len(on_s(pump)) == 2, 5)


def test_boards_that_die_in_their_turns_are_a_problem(tmp_path):
    program = """
    @node.exclusive("pump", rotate=True)
    async def duty(number):
        relay.on()
        await asyncio.sleep(100)
    """
    with running(tmp_path, program) as pump:
        for _ in range(10):
            pump.cut_power(until(pump, pump.holder), 500)
        pump.simulation.run(5)

        assert troubles(pump) == {"unstable"}

        for board in pump.boards:
            pump.cut_power(board, 500)
        pump.simulation.run(10)
        assert all(board.node.status().get("troubles") for board in pump.boards)
        pump.simulation.run(340)
        assert not troubles(pump)


@pytest.mark.parametrize("is_blackout", [False, True])
def test_power_cuts_add_up_across_restarts_and_one_is_forgotten(tmp_path, is_blackout):
    program = """
    @node.exclusive("pump")
    async def duty(number):
        relay.on()
        await asyncio.sleep(9999)
    """
    with running(tmp_path, program) as pump:

        def cut():
            holder = until(pump, pump.holder)
            for board in pump.boards if is_blackout else [holder]:
                pump.cut_power(board, 500 if is_blackout else 18_000)
            pump.simulation.run(25)

        cut()
        assert not troubles(pump) and call(pump, "get", "_hold/pump").strip().endswith(b",120]")
        pump.simulation.run(140)
        assert call(pump, "get", "_hold/pump").strip().endswith(b",0]")

        for _ in range(6):
            cut()
        assert troubles(pump) == {"unstable"}
        text = verdict.judge(call(pump, "statuses"), {}, [], {}).text
        assert "job pump has changed boards after restarts (board 1 by a power cut" in text


def test_the_length_of_a_parallel_run_that_was_cut_is_unknown(tmp_path):
    program = """
    @node.schedule("pump", every_s=900, resume=True)
    async def water(run):
        await asyncio.gather(run.sleep(40), run.sleep(60))
    """
    with running(tmp_path, program, 1) as pump:
        cut_after(pump, 5)
        run = last_run(pump)

        assert (run.result, run.seconds) == ("cut", None)


def test_a_request_ends_the_pause_of_a_board_that_has_failed(tmp_path):
    program = """
    @node.schedule("pump", every_s=900)
    async def water(run):
        await run.sleep(25)
        raise OSError("no sensor")
    """
    with running(tmp_path, program, 1) as pump:
        assert last_run(pump).result == "failed"
        call(pump, "run_job", "pump")

        until(pump, lambda: len(said(pump, "run_started")) == 2, 2)


def test_a_run_fails_with_its_reason_if_all_boards_give_way(tmp_path):
    program = """
    @node.schedule("pump", every_s=900, resume=True)
    async def water(run):
        raise GiveWay("no sensor")
    """
    with running(tmp_path, program) as pump:
        run = last_run(pump)

        assert run.result == "failed" and "no sensor" in run.reason
        assert len({line.split()[1] for line in said(pump, "run_started")}) == 3


def test_a_valve_that_has_closed_and_opened_again_lets_no_pump_start_early(tmp_path):
    program = """
    a, b = node.output(25, lock="pump"), node.output(27, lock="pump")

    @node.schedule("pump", every_s=900, resume=True)
    async def water(run):
        a.on(); await run.sleep(1, repeat=True); relay.on(); await run.sleep(1)
        b.on(); await run.sleep(3, repeat=True)
        a.off(); await run.sleep(1)
        a.on(); await run.sleep(25)
    """
    with running(tmp_path, program, 1) as pump:
        cut_after(pump, 8)
        last_run(pump)

        assert on_s(pump)[1][0] - on_s(pump, 27)[1][0] == pytest.approx(3, abs=0.1)


def test_a_shared_lock_that_a_full_store_refuses_makes_its_run_late(tmp_path):
    program = """
    @node.schedule("lawn", at="6:00", lock="pump")
    async def lawn(run):
        relay.on()
    """
    with running(tmp_path, program, 1, date=SIX - 30) as pump:
        pump.simulation.run(10)
        for size in 900, 60, 1:
            with pytest.raises(NotCommitted, match="full"), pump.computer.client() as client:
                for number in range(1000):
                    client.put(f"_step/{size}/{number}", "x" * size)  # It takes the jobs' room too.
        pump.simulation.run(115)

        assert troubles(pump) == {"late"}


def test_a_run_is_cut_if_a_lead_time_would_run_a_heater_alone(tmp_path):
    program = """
    heater, doser = node.output(25, lock="pump"), node.output(27, lock="pump")

    @node.schedule("pump", every_s=900, resume=True)
    async def brew(run):
        relay.on(); doser.on(); await run.sleep(1)
        heater.on(); await run.sleep(3, repeat=True)
        doser.off(); await run.sleep(30)
    """
    with running(tmp_path, program, 1) as pump:
        cut_after(pump, 8)

        assert last_run(pump).result == "cut" and len(on_s(pump, 25)) == 1


@pytest.mark.parametrize("options", ["rotate=True", "lock='shared'"])
def test_the_only_able_board_gets_each_run(tmp_path, options):
    program = f"""
    @node.schedule("pump", every_s=25, resume=True, {options})
    async def water(run):
        if node.id < 10:
            raise GiveWay("no sensor")
        await run.sleep(5)
    """
    with running(tmp_path, program, 2, True) as pump:
        until(pump, lambda: len(said(pump, "run_ended")) == 3, 90)

        assert len(said(pump, "result=done")) == 3
