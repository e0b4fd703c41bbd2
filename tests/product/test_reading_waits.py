"""Which jobs wait for a reading after a start, and for how long."""

import pytest

from tests.product.harness.scenes import SIX, running, said, until

EXCLUSIVE = 'exclusive("pump")'
HOURLY = 'schedule("pump", every_s=3600)'
DAILY = 'schedule("pump", at="6:00")'


def app(job, sample="None", max_age_s=600):
    """sample: an expression, which may use the board's uptime `up_s` and the true time `now_s`."""
    return f"""
    def measure():
        up_s, now_s = node.events.uptime() // 1000, (node.utc() or {SIX}) - {SIX}
        return {sample}

    air = node.reading("air", max_age_s={max_age_s}, measure=measure)

    @node.{job}
    async def look(run):
        print("it sees", air.value)
    """


def first_run(pump, within_s):
    return until(pump, lambda: said(pump, "it sees"), within_s)[0].split()[-1]


def blink(pump, seconds):
    for board in pump.boards:
        pump.cut_power(board, 1000 * seconds)
    pump.simulation.run(seconds)


def test_an_exclusive_job_does_not_wait(tmp_path):
    with running(tmp_path, app(EXCLUSIVE), 1) as pump:
        assert first_run(pump, 5) == "None"


@pytest.mark.parametrize(
    "sample",
    ["7 if up_s > 45 else None", "7 // (up_s > 45)", "7 if up_s > 45 else 1e10"],
)
def test_a_run_waits_for_a_sensor_that_starts_slowly(tmp_path, sample):
    with running(tmp_path, app(HOURLY, sample), 1) as pump:
        assert first_run(pump, 60) == "7"


def test_a_sensor_that_blocks_does_not_prolong_the_wait(tmp_path):
    with running(tmp_path, app(HOURLY, "time.sleep(0.75)", 20), 1) as pump:
        assert first_run(pump, 32) == "None"


@pytest.mark.slow
@pytest.mark.parametrize("board", [1, 11])
@pytest.mark.parametrize("bad", ["1 / 0", "1e10", "'wet'"])
def test_a_run_waits_no_longer_than_max_age_s_for_a_sensor_that_fails(tmp_path, board, bad):
    sample = f"{bad} if node.id == {board} else None"
    with running(tmp_path, app(HOURLY, sample, 20), 1, True) as pump:
        assert first_run(pump, 35) == "None"


@pytest.mark.slow
def test_a_run_does_not_wait_for_a_sensor_that_was_dead_before_the_outage(tmp_path):
    program = app(DAILY, "5 if now_s < -90 else None", 60)
    with running(tmp_path, program, 1, date=SIX - 110) as pump:
        pump.simulation.run(100)
        blink(pump, 10)

        assert first_run(pump, 20) == "None"


@pytest.mark.slow
def test_a_run_waits_again_for_a_sensor_that_has_recovered(tmp_path):
    program = app(DAILY, "5 if now_s > -30 and up_s > 35 else None", 60)
    with running(tmp_path, program, 1, date=SIX - 110) as pump:
        pump.simulation.run(100)
        blink(pump, 10)

        assert first_run(pump, 50) == "5"


@pytest.mark.slow
def test_a_run_waits_for_the_spare_if_the_source_has_died_in_the_outage(tmp_path):
    sample = "5 // (now_s < -5) if node.id == 1 else 6 if up_s > 18 else None"
    with running(tmp_path, app(DAILY, sample), 1, True, date=SIX - 40) as pump:
        pump.simulation.run(30)
        blink(pump, 10)

        assert first_run(pump, 75) == "6"


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    ("arguments", "runs"),
    [
        ('at="6:00", late_s=0', 1),
        ('at="6:00", late_s=40', 1),
        ('at="6:00", late_s=40, lock="pump"', 1),
        ('at="6:00, 6:01"', 2),
        ("every_s=30", 3),
        ("every_s=5", 19),
    ],
)
def test_no_run_is_lost_to_the_wait(tmp_path, arguments, runs):
    program = app(f'schedule("dose", {arguments})')
    with running(tmp_path, program, 1, date=SIX - 20, min_off_s=12) as pump:
        pump.simulation.run(100)

        assert len(said(pump, "it sees")) >= runs and not said(pump, "run_missed")


def test_a_waiting_run_keeps_nobody_from_a_shared_lock(tmp_path):
    others = """
    @node.schedule("urgent", at="6:00:10", late_s=30, lock="pump")
    async def urgent(run):
        print("the urgent run starts")

    @node.task
    async def button():
        await asyncio.sleep(25)
        async with node.lock("pump"):
            print("the button works")
    """
    program = app('schedule("dose", at="6:00", lock="pump")') + others
    with running(tmp_path, program, 1, date=SIX - 20) as pump:
        until(pump, lambda: said(pump, "the button works"), 30)
        until(pump, lambda: said(pump, "the urgent run starts"), 40)


@pytest.mark.slow_variants
@pytest.mark.parametrize(("sample", "seen"), [("5 if up_s > 25 else None", "5"), ("None", "None")])
def test_an_interrupted_run_waits_but_is_resumed_in_time(tmp_path, sample, seen):
    program = app(
        'schedule("pump", at="6:00", resume=True, late_s=60)', f"5 if now_s < -5 else {sample}"
    )
    with running(tmp_path, program + "    await run.sleep(30)", 1, date=SIX - 20) as pump:
        first_run(pump, 30)
        blink(pump, 2)

        until(pump, lambda: said(pump, "result=done"), 100)
        assert said(pump, "it sees")[1].endswith(seen)


@pytest.mark.slow_variants
@pytest.mark.parametrize(("warm_up_s", "seen"), [(15, "5"), (99, "None")])
def test_an_interrupted_run_waits_for_half_of_the_time_that_is_left(tmp_path, warm_up_s, seen):
    job = 'schedule("pump", at="6:00, 6:02", resume=True)'
    program = app(job, f"5 if now_s < -5 or up_s > {warm_up_s} else None")
    with running(tmp_path, program + "    await run.sleep(80)", 1, date=SIX - 20) as pump:
        pump.simulation.run(80)
        blink(pump, 2)

        assert until(pump, lambda: said(pump, "it sees")[1:], 35)[0].endswith(seen)
