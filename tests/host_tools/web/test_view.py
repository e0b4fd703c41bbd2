"""`raftctl view` in a real browser, with real nodes."""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.support.ui import Select

from host_tools.raftlib import FIRMWARE
from tests.host_tools.web.browser import Browser, opened
from tests.host_tools.web.viewed import viewed

pytestmark = pytest.mark.slow

SLOW = "5"  # so that there is time to see, and none to wait


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("view")


@pytest.fixture(scope="module")
def browser(folder: Path) -> Iterator[Browser]:
    """At the page of a view with five nodes of its own."""
    with opened() as browser, viewed(folder, "--slow", SLOW) as address:
        browser.driver.get(address)
        yield browser
        assert browser.errors() == []


def test_the_browsers_command_line_has_no_secret(tmp_path: Path, monkeypatch) -> None:
    opener, words = tmp_path / "browser", tmp_path / "words"
    opener.write_text(f'#!/bin/sh\necho "$@" > {words}.new && mv {words}.new {words}\n')
    opener.chmod(0o700)
    with opened() as browser:
        monkeypatch.setenv("BROWSER", str(opener))
        monkeypatch.setenv("HOME", str(tmp_path))
        with viewed(tmp_path, "--nodes", "1", "--slow", "1", "--browser") as address:
            browser.wait(words.exists)
            (file,) = tmp_path.glob("raftctl-view-*")
            assert words.read_text().strip() == file.as_uri() and not file.stat().st_mode & 0o77

            browser.driver.get(file.as_uri())

            assert browser.leader() == 1 and browser.driver.current_url == address
    assert not file.exists()


def test_the_ring_shows_the_leader_that_status_names(browser: Browser, folder: Path) -> None:
    file = next(folder.glob("raft-view-*/cluster.toml"))

    def named() -> int:
        command = [sys.executable, "-m", "host_tools.cli", "status", "--json", "--cluster", file]
        done = subprocess.run(command, cwd=FIRMWARE.parent, capture_output=True, text=True)
        return int(json.loads(done.stdout)["leader"] or 0)

    leader = browser.wait(lambda: (found := browser.leader()) == named() and found)

    assert browser.wait(lambda: browser.text("#headline").startswith(f"Node {leader} leads"))
    assert len(browser.all(".node")) == 5


def test_a_kill_by_click_shows_an_election_and_the_time_before_stays(browser: Browser) -> None:
    killed = browser.choose(".node.leader")

    browser.press("Kill")

    browser.one(f".node.down[data-node='{killed}']")
    successor = browser.wait(lambda: (found := browser.leader()) == last_elected(browser) and found)
    assert successor != killed
    assert "hears no leader for" in browser.text("#events")

    back = browser.button("◂")
    before = f".node.leader[data-node='{killed}']"
    browser.wait(lambda: back.click() or browser.frame() or browser.all(before))
    browser.press("Live")
    browser.one(f".node.leader[data-node='{successor}']")
    browser.press("Start")
    browser.one(f".node.follower[data-node='{killed}']")


def test_a_write_is_seen_in_all_logs_and_stays_text(browser: Browser) -> None:
    text = "<img src=x onerror=alert(1)>"
    browser.one(".node.leader")
    browser.one("#value").clear()
    browser.one("#value").send_keys(text)

    browser.press("Write")

    browser.wait(lambda: text in browser.text("#values"))
    browser.wait(lambda: len(browser.all(f"#logs .committed[title*='{text}']")) == 5)
    assert browser.all("#values img") == []


def test_a_click_counts_although_the_log_grows_under_it(browser: Browser) -> None:
    node = browser.choose(".node.follower:not(.chosen)")
    facts = browser.text("#chosen dl")
    hand = ActionChains(browser.driver)

    hand.click_and_hold(browser.button("Kill")).send_keys("c").perform()
    browser.wait(lambda: browser.text("#chosen dl") != facts)
    hand.release().perform()

    browser.one(f".node.down[data-node='{node}']")
    browser.press("Start")
    browser.one(f".node.follower[data-node='{node}']")


def test_a_line_that_is_drawn_cuts_the_links_that_it_crosses(browser: Browser) -> None:
    browser.one(".node.leader")
    ring = browser.one("#ring")
    width = ring.size["width"]

    # From the left of the ring to its right, below the node at the top
    line = ActionChains(browser.driver).move_to_element_with_offset(ring, -width // 3, -75)
    line.click_and_hold().move_by_offset(width * 2 // 3, 0).release().perform()

    browser.wait(lambda: len(browser.all(".link.cut")) == 4)
    browser.press("Mend all links")
    browser.wait(lambda: not browser.all(".link.cut"))


def test_a_deed_returns_a_paused_picture_to_the_present(browser):
    node = browser.choose(".node.follower:not(.chosen)")
    browser.one("#play").click()
    browser.wait(lambda: "ago" in browser.text("#clock"))

    browser.press("Kill")

    browser.one(f".node.down[data-node='{node}']")
    ActionChains(browser.driver).send_keys(" ").perform()  # It pauses, and presses no button.
    browser.wait(lambda: "ago" in browser.text("#clock"))
    assert "Start" in browser.text("#chosen")
    browser.press("Start")
    browser.one(f".node.follower[data-node='{node}']")


def test_a_write_on_a_leader_that_is_cut_off_stays_there(tmp_path):
    with opened(1366, 768) as browser, viewed(tmp_path, "--nodes", "3", "--slow", SLOW) as address:
        browser.driver.get(address)
        browser.one("#logs .committed[title*='a client begins']")
        browser.wait(lambda: len(browser.all("#logs .committed[title*='capacities']")) == 3)
        Select(browser.one("#slow")).select_by_value("100")  # A cut-off leader soon gives way.
        old = browser.choose(".node.leader")
        for name, text in ("#key", "temperature"), ("#value", "21.5"):
            browser.one(name).clear()
            browser.one(name).send_keys(text)
        for i in 0, 1:
            browser.wait(lambda i=i: browser.all("#chosen .links button")[i].click() or True)
            browser.wait(lambda i=i: len(browser.all(".link.cut")) == i + 1)

        browser.press("Write here")

        cell = browser.one(f"#logs [data-node='{old}'] .open[title*='21.5'] b")
        assert cell.get_property("scrollWidth") <= cell.get_property("clientWidth")
        Select(browser.one("#slow")).select_by_value(SLOW)
        browser.wait(lambda: browser.leader() != old and browser.all(".node.chosen:not(.leader)"))
        assert len(browser.all("#logs [title*='21.5']")) == 1


def test_housekeeping_is_narrow_and_all_logs_fit_a_laptop(browser: Browser) -> None:
    cells = """return [...document.querySelectorAll("#logs [data-node='1'] .cell:has(b)")]
        .map((cell) => [cell.innerText.split("\\n")[0], cell.title, cell.offsetWidth])"""
    browser.use_laptop()
    try:
        browser.one("#logs [data-node='1'] .cell.narrow")
        found = browser.wait(lambda: browser.driver.execute_script(cells))
        last, footer = browser.all("#logs .row")[-1].rect, browser.one("footer").rect
    finally:
        browser.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})

    terms = [title.split(", ")[1].partition(":")[0] for text, title, _ in found if text == "no-op"]
    assert len(terms) == len({*terms})
    assert all(width < 20 for _, title, width in found if "capacit" in title and "table" in title)
    assert last["y"] + last["height"] <= footer["y"]


def test_a_page_that_is_left_open_forgets_the_oldest(browser: Browser) -> None:
    script = """
        const [done] = arguments;
        import("view/model.js").then(({ Run }) => {
          const run = new Run(400000);
          for (let i = 1; i <= 200000; i++) {
            run.take([
              ...i % 5000 ? [] : [["b", i]],
              ["s", i, 1, { role: "leader", term: 1, commit: i, last: i }],
              ["e", i, i, 1, `put k ${i}`, 2],
              ["l", i, 1, i, [1, 1], false],
            ]);
          }
          const commits = [run.end, run.begin + 9, run.end].map(
            (time) => run.at(time).nodes.get(1).commit);
          done([run.isCut, run.records.length, run.texts.size, run.begin + 9, ...commits]);
        });
    """
    browser.driver.set_script_timeout(60)
    is_cut, records, texts, early, *commits = browser.driver.execute_async_script(script)

    assert is_cut and records <= 400_000 and texts < 200_000 and early > 10
    assert commits == [200_000, early, 200_000]


def test_a_run_is_kept_as_a_page_that_plays_by_itself(tmp_path: Path) -> None:
    file = tmp_path / "run.html"
    with opened(width=500, height=800) as browser:
        with viewed(tmp_path, "--nodes", "3", "--slow", "2", "--record", str(file)) as address:
            browser.driver.get(address)
            leader = browser.leader()
            browser.press("Write")
            browser.wait(lambda: "lamp on" in browser.text("#values"))
            assert not is_wider(browser)
            assert browser.errors() == []
        browser.wait(lambda: browser.text("#headline") == "The view has ended")
        saving = {"behavior": "allow", "downloadPath": str(tmp_path / "kept")}
        browser.driver.execute_cdp_cmd("Browser.setDownloadBehavior", saving)
        browser.press("Keep this run")
        browser.wait((tmp_path / "kept" / "run.html").exists)
        browser.driver.get("about:blank")
        browser.errors()  # that nobody answers any more

        for page in file, tmp_path / "kept" / "run.html":
            browser.driver.get(page.as_uri())

            browser.wait(lambda: browser.leader() == leader)
            browser.wait(lambda: "lamp on" in browser.text("#values"))
            assert browser.errors() == []


def last_elected(browser: Browser) -> int:
    """By the list of events, which has the newest at its top."""
    return int(re.findall(r"Node (\d) leads in term", browser.text("#events"))[0])


def is_wider(browser: Browser) -> bool:
    """Whether one has to scroll sideways."""
    script = "return document.documentElement.scrollWidth > innerWidth"
    return bool(browser.driver.execute_script(script))
