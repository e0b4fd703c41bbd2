"""The page while boards fail, in the view and on virtual boards. Judged by pins and the store."""

import json
import re
import time
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from tests.host_tools.cli.running import LONG, run
from tests.host_tools.page import sites
from tests.host_tools.page.deeds import play
from tests.host_tools.page.oracle import Oracle
from tests.host_tools.page.sites import BOARDS

pytestmark = pytest.mark.slow

DAILY = """\
from raft import Node

node = Node.from_config()
at = node.setting("at", "03:00, 04:00")

@node.schedule("pump", at=at)
async def pump(run):
    await run.sleep(2.6)

node.run()
"""
SHARING = """\
from raft import Node

node = Node.from_config()
relay = node.output(26, lock="pump", max_on_s=90, min_off_s=600)

@node.schedule("lawn", at="03:00", lock="pump")
async def lawn(run):
    relay.on()
    await run.sleep(60)

node.run()
"""


@pytest.fixture(scope="module", params=["in_view", "on_boards"])
def any_site(request, tmp_path_factory):
    with getattr(sites, request.param)(tmp_path_factory.mktemp("site")) as site:
        yield site


@pytest.fixture
def oracle(any_site):
    """All boards are up, the settings are 3600 and 60, and no run is going on."""
    site = any_site
    site.restore()
    site.open()
    with Oracle(site) as made:
        made.until(lambda shown: shown["settings"] and not shown["banner"])
        for name, value in ("every_s", "3600"), ("run_s", "60"):
            made.until(lambda _, n=name, v=value: is_saved(site, n, v))
        made.until(lambda shown: is_idle(site, shown))
        yield made


def in_view_only(test):
    return pytest.mark.parametrize("any_site", ["in_view"], indirect=True)(test)


def is_saved(site, name, value):
    is_shown = site.owner.control(name).get_property("value") == value
    return is_shown or site.owner.enter(name, value) == "Saved."


def is_idle(site, shown):
    if shown["badge"] in ("idle", "run stopped"):
        return not site.pumping() and " min" in shown["next"]
    if not shown["outcome"].endswith("…"):
        site.click("End the pause" if shown["badge"] == "paused" else "Stop")
    return False


def start_a_run(oracle):
    """Returns its board."""
    oracle.until(lambda _: oracle.site.click("Run now"))
    oracle.until(lambda _: oracle.site.pumping())
    (board,) = oracle.site.pumping()
    return board


def shows_run(board):
    return lambda shown: shown["badge"] == f"running on board {board}"


def pull_the_plug_of_the_run(oracle):
    first = start_a_run(oracle)
    oracle.until(shows_run(first))
    oracle.site.plug(first, False)
    return first, oracle.until(lambda shown: shown["badge"] == "interrupted")


def test_a_run_whose_board_dies_is_interrupted_until_another_takes_over(oracle):
    site = oracle.site
    first, _ = pull_the_plug_of_the_run(oracle)
    takeover = f"Board {first} doesn't answer. Another board takes over, unless it is too late"
    oracle.until(lambda shown: shown["activity"].startswith(takeover))

    oracle.until(lambda _: site.pumping())

    oracle.until(shows_run(*site.pumping()))


def test_without_a_majority_the_run_is_interrupted_and_stays_so_until_a_pin_is_on(oracle):
    site = oracle.site
    pull_the_plug_of_the_run(oracle)
    oracle.until(lambda _: site.pumping())
    (second,) = site.pumping()
    oracle.until(shows_run(second))

    site.plug(second, False)
    shown = oracle.until(lambda shown: "too few boards are left" in shown["verdict"])
    oracle.watch(5)

    assert "The run goes on by itself" in oracle.shown["activity"], shown
    assert oracle.shown["banner"].startswith("Too few boards are in touch")
    assert [value for value, *_ in oracle.shown["settings"].values()] == ["3600", "60"]
    assert site.browser.one("#verdict").value_of_css_property("opacity") == "1"
    site.restore()
    # The run is cut if its last board hadn't saved its place yet.
    oracle.until(
        lambda shown: (
            "running" in shown["badge"] and site.pumping() or "cut short" in shown["first"]
        )
    )


def test_a_board_that_starts_alone_shows_no_defaults_for_saved_values(oracle):
    site = oracle.site
    oracle.until(lambda _: is_saved(site, "run_s", "30"))
    oracle.watch(2)
    site.plug(3, False)  # It keeps the default.
    oracle.until(lambda _: is_saved(site, "run_s", "60"))
    for board in BOARDS:
        site.plug(board, False)
    site.plug(3, True)

    site.open(3)
    shown = oracle.until(lambda shown: shown["settings"] and shown["badge"])

    unknown = ["", "The stored value isn't known now.", ""]
    assert shown["settings"]["every_s"] in (["3600", "Last known value.", ""], unknown)
    assert shown["settings"]["run_s"] == unknown and shown["badge"] == "unknown"


@in_view_only
def test_without_any_plug_no_board_answers(oracle):
    for board in BOARDS:
        oracle.site.plug(board, False)

    oracle.until(lambda shown: shown["verdict"].startswith("No board answers."))
    oracle.watch(4)

    assert oracle.shown["verdict"].startswith("No board answers.")
    assert all("doesn't answer" in line for line in oracle.shown["boards"].values())


@in_view_only
def test_a_value_that_could_not_be_saved_goes_and_so_does_its_message(oracle):
    site = oracle.site
    site.plug(1, False)
    site.plug(2, False)
    oracle.until(lambda shown: shown["banner"])

    outcome = site.owner.enter("run_s", "5")
    site.restore()

    assert outcome == "Refused: too few boards are in touch with each other. Nothing has changed."
    oracle.until(lambda shown: not shown["banner"])
    oracle.watch(3)
    assert oracle.shown["settings"]["run_s"] == ["60", "", ""]


@in_view_only
def test_a_stop_of_a_board_that_is_cut_off_shows_in_the_history_and_in_raftctl(oracle):
    site = oracle.site
    board = start_a_run(oracle)
    oracle.until(lambda shown: shows_run(board)(shown) and "Time" not in shown["first"])
    site.sever(board)

    site.browser.press("Stop")
    shown = oracle.until(lambda shown: shown["badge"] == "run stopped")

    assert f": stopped on board {board}" in shown["first"] and not site.pumping()
    last = json.loads(run(site.file, "jobs", "pump", "--json", *LONG).stdout)[0]
    assert last["result"] == "stopped"


@in_view_only
def test_a_stop_just_after_the_start_says_that_it_has_stopped_the_run(oracle):
    start_a_run(oracle)

    oracle.site.browser.press("Stop")
    shown = oracle.until(lambda shown: shown["outcome"].endswith("."))

    assert shown["outcome"] == "The run is stopped."
    oracle.until(lambda shown: ": stopped after" in shown["first"])


@in_view_only
def test_raftctl_calls_a_run_interrupted_while_no_board_reports_it(oracle):
    site = oracle.site
    board = start_a_run(oracle)
    assert f"running on board {board}" in run(site.file, "jobs", *LONG).stdout

    site.plug(board, False)

    assert f"interrupted on board {board}" in run(site.file, "jobs", *LONG).stdout


@pytest.mark.parametrize("seed", [1, 2])
def test_no_sentence_contradicts_the_facts_for_longer_than_a_poll(oracle, seed):
    play(oracle, seed, 20, 9)


def test_the_first_run_has_a_time_and_the_next_one_counts_down(tmp_path):
    with sites.in_view(tmp_path) as site, Oracle(site) as oracle:
        site.open()
        shown = oracle.until(lambda shown: "Today" in shown["first"] and ", in" in shown["next"])
        assert re.match(r"Today \d+:\d\d.*: running on board", shown["first"])

        texts = set()
        for _ in range(8):
            oracle.watch(0.5)
            texts.add(oracle.shown["next"])
        assert len(texts) >= 4


def test_a_daily_run_shows_its_own_minute_and_a_time_names_its_zone(tmp_path):
    with sites.in_view(tmp_path, DAILY, '[clock]\ntimezone = "Asia/Tokyo"\n') as site:
        owner, zone = site.owner, {"timezoneId": "America/New_York"}
        site.browser.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", zone)
        site.open()
        owner.sees(".setting", "in Asia/Tokyo time")
        assert owner.enter("at", "25:00").startswith(
            "Refused: it must be times from 00:00 to 23:59"
        )
        assert owner.enter("at", ", ".join(f"0{hour}:15" for hour in range(8))) == "Saved."
        field = owner.control("at")
        assert field.get_property("scrollHeight") <= field.get_property("clientHeight") + 1

        assert run(site.file, "time", "--set", *LONG).exit_code == 0
        due = (datetime.now(ZoneInfo("Asia/Tokyo")) + timedelta(seconds=65)).replace(second=0)
        assert owner.enter("at", f"{due:%H:%M}") == "Saved."
        time.sleep(max(0, due.timestamp() - time.time()))

        local = due.astimezone(ZoneInfo(zone["timezoneId"]))
        line = site.browser.text(".job li.done:first-child")
        assert re.match(rf"\w+ {local.hour % 12 or 12}:{local:%M}\s{local:%p %Z}: done", line), line

        assert owner.enter("at", f"{due + timedelta(hours=1):%H:%M}").startswith("Saved.")
        owner.sees(".job .skip", "would follow the last run too soon")


def test_a_shared_lock_is_free_or_waits_or_is_paused_and_its_schedule_says_so(tmp_path):
    lawn, pump = ".job:first-child", ".job:last-child"
    with sites.in_view(tmp_path, SHARING) as site:
        owner = site.owner
        site.open()
        owner.sees(f"{pump} .pill", "free")
        assert "No board" not in site.browser.text(pump)
        owner.sees(f"{lawn} .pill", "idle")

        site.click("Run now")  # The pump has to rest first.
        owner.sees(f"{pump} .pill", "waiting")
        assert not site.browser.all(".pill.on") and not site.pumping()
        owner.sees(f"{lawn} .outcome", "Refused: its output is in use or has to rest")
        assert "--" not in site.browser.text(lawn)

        owner.sees(f"{pump} .pill", "free")
        site.click("Run now")
        owner.sees(lawn, "A run waits for its output")
        site.click("Stop")
        owner.sees(f"{lawn} .outcome", "The waiting run is cancelled.")

        run(site.file, "jobs", "--pause", "pump", "--for", "2d", *LONG)
        owner.sees(lawn, "Its runs are skipped")
        assert site.browser.text(f"{lawn} .next") == "No run starts until that has ended."
