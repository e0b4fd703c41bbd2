"""What the page says has happened, and will, on simulated boards. Judged by their pins."""

import random
import re
from contextlib import contextmanager

import pytest
from selenium.webdriver import Keys

from host_tools.cli.commands import jobs as jobs_command
from host_tools.client import NotCommitted
from tests.host_tools.page.deeds import play
from tests.host_tools.page.oracle import Oracle
from tests.host_tools.page.promises import WARNING, Promises, minute_in, seconds_in
from tests.host_tools.page.simulated import STARTER, simulated
from tests.host_tools.page.sites import BOARDS
from tests.host_tools.web.browser import opened
from tests.product.harness.observers import relay_periods
from tests.product.harness.scenes import SIX

pytestmark = pytest.mark.slow

WATERING = """
@node.schedule("pump", %s)
async def pump(run):
    relay.on()
    await run.sleep(%d)
"""
RARELY = WATERING % ("every_s=3000, resume=True", 60)
FOR_EVER = """
@node.exclusive("pump")
async def pump(number):
    relay.on()
    await asyncio.sleep(9999)
"""
# A wait outside of steps, a rest before each step, and two steps that are alike
IN_STEPS = """
@node.schedule("pump", every_s=3000)
async def pump(run):
    await asyncio.sleep(12)
    for seconds in 20, 20, 30:
        relay.on()
        await run.sleep(seconds)
        relay.off()
"""


@pytest.fixture(scope="module")
def browser():
    with opened() as made:
        yield made


@pytest.fixture
def watching(browser, tmp_path):
    @contextmanager
    def watch(app, after_s=5, **options):
        with simulated(browser, tmp_path, app, **options) as site, Oracle(site) as oracle:
            site.simulation.run(after_s)
            site.open()
            oracle.until(lambda shown: shown["badge"] and not shown["banner"])
            yield site, oracle

    return watch


def unplug_all_but(site, board):
    for other in BOARDS:
        site.plug(other, other == board)


@pytest.mark.parametrize("after_s", [0.3, 1.5])
@pytest.mark.parametrize("is_first", [False, True])
def test_an_outage_just_after_a_start_does_not_move_that_start(watching, after_s, is_first):
    with watching(RARELY, 0 if is_first else 80) as (site, oracle):
        if not is_first:
            site.click("Run now")
            site.wait(0)
            site.wait(0.01)
        assert site.simulation.run(5, site.pumping)
        (board,), started = site.pumping(), site.now()
        site.simulation.run(after_s)
        unplug_all_but(site, board)
        site.simulation.run(120)
        site.restore()
        site.simulation.run(90)

        site.open()
        line = oracle.until(lambda shown: ": done after" in shown["first"])["first"]

        assert line.startswith("At least")
        assert 60 < seconds_in(line.partition(":")[0]) < site.now() - started
        with site.pump.computer.client() as client:
            assert client.job_history("pump")[0].age_s is client.jobs()[0].last_age_s is None


@pytest.mark.parametrize("resume", [True, False])
def test_without_a_majority_the_page_says_whether_the_run_goes_on(watching, resume):
    with watching(WATERING % (f"every_s=3000, resume={resume}", 60)) as (site, oracle):
        start = oracle.until(lambda shown: "Today" in shown["first"])["first"].partition(": ")[0]
        oracle.promises = Promises(site)
        unplug_all_but(site, *site.pumping())
        oracle.until(lambda shown: shown["badge"] == "interrupted")
        oracle.watch(10)

        announced = "goes on by itself" if resume else "won't be continued"
        assert announced in oracle.shown["activity"] and "Cut its power" in oracle.shown["next"]
        site.restore()
        oracle.promises.void()
        shown = oracle.until(lambda shown: shown["badge"].startswith(("running", "idle")))
        assert bool(site.pumping()) == resume and shown["first"].startswith(start)


def test_a_stop_after_overruns_has_one_name_and_keeps_its_cause_in_sight(watching):
    with watching(WATERING % ("every_s=20", 60), 400, max_on_s=5) as (site, oracle):
        node = site.pump.boards[0].node
        site.pump.boards[0].boot.loop.call_soon(node.beside, "app", node.job_control("pump").pause)
        shown = oracle.until(lambda shown: shown["runs"][1:])

        assert site.record().number > 12 and shown["badge"] == "stopped"
        assert "pause" not in site.browser.text(".job").lower()
        skipped, *cut = [line for _, line in shown["runs"]]
        assert "was stopped" in skipped and ["safety limit" in line for line in cut] == [True] * 2

        site.click("End the stop")
        shown = oracle.until(lambda shown: shown["badge"] != "stopped")
        assert (shown["badge"], shown["outcome"]) == ("paused", "The stop is over.")


def listed(site, capsys):
    """The output of `raftctl jobs`."""
    capsys.readouterr()
    with site.pump.computer.client() as client:
        jobs_command._list(client, False)
    return capsys.readouterr().out


@pytest.mark.parametrize("app", [FOR_EVER, WATERING % ("every_s=30", 25)], ids=["job", "schedule"])
def test_the_start_after_a_first_overrun_is_announced(watching, capsys, app):
    with watching(app, max_on_s=15) as (site, oracle):
        oracle.until(lambda shown: shown["badge"].startswith("running"))
        assert "by itself" not in oracle.shown["next"] + listed(site, capsys)
        oracle.until(lambda shown: shown["badge"] in ("idle", "not running"))

        output = listed(site, capsys)
        assert "may start by itself" in output and "traceback" not in output
        assert not site.pumping()
        oracle.until(lambda shown: site.pumping() or "may start by itself" not in shown["next"])
        assert site.pumping() or oracle.shown["badge"].startswith("running")

        oracle.until(lambda shown: shown["badge"] == "stopped")
        assert "by itself" not in oracle.shown["next"] + listed(site, capsys)


def test_a_requested_run_that_waits_for_a_rest_is_announced(watching):
    with watching(WATERING % ("every_s=3000", 5), 45, min_off_s=40) as (site, oracle):
        oracle.until(lambda shown: ": done" in shown["first"] and ", in " in shown["next"])

        site.click("Run now")

        oracle.until(lambda shown: "may start by itself" in shown["next"], 10)
        assert "Next run" not in oracle.shown["next"] and not site.pumping()
        assert site.simulation.run(45, site.pumping)


def pause(site, seconds):
    with site.pump.computer.client() as client:
        client.pause_job("pump", seconds)


def until_it_starts(oracle, seconds):
    """Without a deed, so that all that the page says from now on has to come true."""
    promises = oracle.promises = Promises(oracle.site)
    oracle.until(lambda _: promises.kept["quiet"], seconds)


@pytest.mark.parametrize("app", [FOR_EVER, WATERING % ("every_s=20", 5)], ids=["job", "schedule"])
def test_a_pause_is_never_said_to_last_longer_than_it_does(watching, capsys, app):
    with watching(app, 10) as (site, oracle):
        pause(site, 240)
        site.simulation.run(110)
        assert "paused for at least another 1m5" in listed(site, capsys)
        site.open()
        oracle.until(lambda shown: shown["next"].endswith(" at least."))
        oracle.promises = Promises(site)
        oracle.watch(15)
        site.simulation.run(50)
        oracle.watch(15)

        assert WARNING in oracle.shown["next"] and oracle.shown["badge"] == "paused"
        output = listed(site, capsys)
        assert WARNING in output and "another" not in output
        oracle.until(lambda _: oracle.promises.kept["quiet"], 90)


def test_the_end_of_a_pause_brings_no_warning_if_no_run_is_near(watching, capsys):
    with watching(WATERING % ("every_s=3000", 5), 20) as (site, oracle):
        pause(site, 40)

        shown = oracle.until(lambda shown: "No run starts before" in shown["next"])

        assert WARNING not in shown["next"] + listed(site, capsys)


def test_a_pause_runs_out_while_the_page_reaches_no_board(watching):
    with watching(WATERING % ("every_s=20", 5), 10, serving=[1]) as (site, oracle):
        pause(site, 100)
        oracle.until(lambda shown: shown["next"].startswith("Paused until"))
        site.plug(1, False)

        oracle.until(lambda shown: re.match("When last known.* at least.$", shown["next"]))
        until_it_starts(oracle, 130)


@pytest.mark.parametrize(
    ("app", "words", "warns"),
    [
        (FOR_EVER, "It may be running now", True),
        (WATERING % ("every_s=86400", 5), "No run starts before tomorrow", False),
        (WATERING % ("every_s=60", 5), "can't read the board that counts it down", True),
        (WATERING % ('at="06:00"', 5), "by the boards' clock.", False),
    ],
    ids=["job", "interval", "short interval", "daily"],
)
def test_the_page_says_what_it_lacks_of_a_holder_without_a_page(watching, app, words, warns):
    with watching(app, 20, serving=[1], date=SIX - 4000) as (site, oracle):
        site.plug(1, False)
        site.simulation.run(30)
        site.restore()
        site.simulation.run(10)
        site.open()

        shown = oracle.until(lambda shown: words in shown["next"])

        assert (WARNING in shown["next"]) == warns


@pytest.mark.parametrize("ahead_s", [-180, 180])
def test_a_countdown_follows_the_clock_of_the_boards(watching, ahead_s):
    with watching(WATERING % ('at="06:00"', 5), 30, date=SIX - 70) as (site, oracle):
        site.ahead_s = ahead_s
        site.open()
        shown = oracle.until(lambda shown: "by the boards' clock, in" in shown["next"])

        assert 0 <= SIX - site.utc() - seconds_in(shown["next"].partition(", in")[2]) < 5


@pytest.mark.parametrize("button", ["Stop", "Pause"])
def test_a_stop_or_pause_that_an_outage_has_lost_stays_on_the_card(watching, button):
    with watching(WATERING % ("every_s=3000, resume=True", 200), 20) as (site, oracle):
        unplug_all_but(site, 1)
        oracle.watch(16)
        site.click(button)
        lost = f"Your {button.lower()} wasn't stored"
        oracle.until(lambda shown: lost in shown["outcome"])
        oracle.watch(10)
        site.restore()
        oracle.until(lambda _: site.pumping())
        oracle.watch(20)
        assert lost in oracle.shown["outcome"]

        with site.pump.computer.client() as client:
            client.stop_job("pump") if button == "Stop" else client.pause_job("pump", 3600)
        oracle.until(lambda shown: not shown["outcome"], 10)


def test_the_warning_of_a_job_with_an_invalid_setting_names_its_condition(watching, capsys):
    with watching(WATERING % ("every_s=lambda: None", 5), 20) as (site, oracle):
        oracle.until(lambda shown: shown["next"].count("Once that setting is allowed, the job may"))

        assert f"once its setting is valid, it {WARNING}" in listed(site, capsys)


def test_the_time_left_is_that_of_the_step(watching):
    with watching(IN_STEPS, 15, min_off_s=12) as (site, oracle):
        for _ in range(3):
            assert site.simulation.run(60, site.pumping)
            oracle.watch(8)
            end_s = site.now() + seconds_in(oracle.shown["activity"])

            assert site.simulation.run(60, lambda: not site.pumping())
            assert site.now() == pytest.approx(end_s, abs=3)


def test_a_board_whose_state_waits_for_a_leader_is_not_silent(watching):
    with watching(WATERING % ("every_s=3000", 5), 70) as (site, oracle):
        unplug_all_but(site, 1)
        for _ in range(50):
            site.wait(0.2)
            oracle.check()
            assert "No board" not in oracle.shown["verdict"]
            assert "doesn't answer" not in oracle.shown["boards"]["1"]


def test_a_time_that_is_moved_to_later_today_says_why_it_is_skipped(watching):
    app = WATERING % ('at=node.setting("at", "06:00")', 2)
    with watching(app, 60, date=SIX - 40) as (site, oracle):
        oracle.until(lambda shown: ": done" in shown["first"])

        site.owner.control("at").send_keys(Keys.CONTROL, "a", Keys.NULL, "06:02", Keys.ENTER)
        shown = oracle.until(lambda shown: shown["skip"] and "6:02" in shown["next"])

        assert shown["skip"].startswith("The run of today 6:02") and "too soon" in shown["skip"]
        assert shown["next"].startswith("Next run tomorrow")
        assert shown["settings"]["at"][2] == f"Saved. {shown['skip']}"
        with site.pump.computer.client() as client:
            assert client.jobs()[0].skips_utc == SIX + 120
        assert not site.simulation.run(120, site.pumping)
        oracle.until(lambda shown: ": skipped" in shown["first"] and not shown["skip"])


def test_a_sound_sensor_keeps_its_last_value_in_an_outage(watching):
    app = 'node.reading("air", measure=lambda: 21.5, unit="°C", max_age_s=20)\n' + RARELY
    with watching(app) as (site, oracle):
        oracle.until(lambda shown: shown["reading"] == "Air21.5 °C")
        unplug_all_but(site, 1)
        site.simulation.run(30)
        oracle.until(lambda shown: "Too few" in shown["banner"])
        oracle.watch(4)

        assert oracle.shown["reading"] == "Airlast known21.5 °C"
        site.open()
        assert oracle.until(lambda shown: shown["reading"])["reading"] == "Airunknown"


def test_a_full_store_is_not_healthy(watching):
    with watching(RARELY) as (site, oracle), site.pump.computer.client() as client:
        oracle.until(lambda shown: shown["verdict"].startswith("Healthy"))
        with pytest.raises(NotCommitted, match="full"):
            for number in range(1000):
                client.put(f"filler/{number}", bytes(100))

        oracle.until(lambda shown: "settings and data is full" in shown["verdict"])

        for key in client.keys("filler/")[:10]:
            client.delete(key)
        oracle.until(lambda shown: shown["verdict"].startswith("Healthy"))


def test_times_near_a_full_minute_stand_still(watching):
    with watching(WATERING % ("every_s=600", 2)) as (site, oracle):
        first_ms = relay_periods(site.pump.boards, 0)[0].start
        site.simulation.timeline.start_utc = SIX - first_ms / 1000 + 0.5
        site.open()
        oracle.until(lambda shown: ", in " in shown["next"] and "Today" in shown["first"])
        times = set()
        for _ in range(40):
            oracle.watch(0.5)
            times.add((minute_in(oracle.shown["next"]), minute_in(oracle.shown["first"])))

        assert len(times) == 1


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_times_and_announcements_come_true(watching, seed):
    with watching(STARTER, seed=seed, max_on_s=90) as (site, oracle):
        play(oracle, seed, 10, 30, pauses_s=(40, 70, 100, 130))

        # A page that is opened late in a pause finds a count that is most of a minute old.
        pause(site, 120)
        site.simulation.run(random.Random(seed).uniform(40, 55))
        site.open()
        oracle.promises = None
        oracle.until(lambda shown: shown["badge"] == "paused")
        until_it_starts(oracle, 150)
