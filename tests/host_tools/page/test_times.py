"""What the page says has happened, and will, on simulated boards. Judged by their pins."""

from contextlib import contextmanager

import pytest
from selenium.webdriver import Keys

from host_tools.client import NotCommitted
from tests.host_tools.page.deeds import play
from tests.host_tools.page.oracle import Oracle
from tests.host_tools.page.promises import Promises, minute_in, seconds_in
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
    with watching(STARTER, seed=seed, max_on_s=90) as (_, oracle):
        play(oracle, seed, 10, 30)
