"""Pages that play a run without a server, in a real browser."""

import re

import pytest

from host_tools.scenarios import Scenario, recording
from host_tools.ui.web import history, page
from host_tools.ui.web.scenario_report import as_page
from tests.host_tools.web.browser import opened

pytestmark = pytest.mark.slow

HOUR_MS = 3_600_000
PART_MS = int(1000 * history.PART_S)
# Each kind of message that the ring can draw, and the legend's symbols, as shape and colour
SYMBOLS = """
    const [done] = arguments;
    Promise.all([import("view/words.js"), import("view/ring.js")]).then(([words, ring]) => {
      const kinds = Object.keys(words.KINDS).flatMap((kind) => [0, 1].map((index) =>
        words.kindOf({ kind: Number(kind), index, entries: index ? [1] : [] })));
      done(kinds.map((kind) => [`sign ${kind} t1`, ring.shapeOf(kind)]));
    });
"""


@pytest.fixture(scope="module")
def browser():
    with opened() as browser:
        browser.use_laptop()
        yield browser
        assert browser.errors() == []


@pytest.fixture
def show(browser, tmp_path):
    def show(text, file=tmp_path / "page.html"):
        file.write_text(text, encoding="utf-8")
        browser.driver.get(file.as_uri())
        browser.one(".node")

    return show


def an_hour():
    """Of one node, with a write in each part, as the page of `--record`."""
    kept = history.History()
    for at in range(0, HOUR_MS, PART_MS):
        if at:
            kept.begin_part()
            kept.add(history.text_of([["b", at]]))
        state = {"role": "leader", "term": 1}
        kept.add(history.text_of([["s", at, 1, state], ["k", at, "ms", str(at), 1]]))
    return page.made("run", kept.packed())


def test_an_hour_is_kept_from_its_start_with_its_values(browser, show):
    show(an_hour())

    browser.wait(lambda: browser.text("#values").startswith("ms 0 "))
    assert not browser.one("#missing").text


def test_a_run_that_is_too_long_says_how_much_is_missing(browser, show, monkeypatch):
    monkeypatch.setattr(history, "MAX_RECORDS", 3 * 59)
    show(an_hour())

    browser.wait(lambda: "its first 40 min are missing" in browser.text("#missing"))


def test_a_scenario_that_is_too_long_says_so_too(browser, show, monkeypatch):
    monkeypatch.setattr(recording, "MAX_RECORDS", 200)
    s = Scenario(3)
    s.elect(1)
    s.run(2000)
    show(as_page("long", s.recording.records()))

    browser.go_to(s.recording.records()[-1][1])

    browser.wait(lambda: "are missing" in browser.text("#missing"))
    assert not browser.all(".letter.waiting")


def test_a_failed_tests_page_shows_the_failure_and_tells_waiting_from_lost(browser, show):
    s = Scenario(3)
    s.elect(1)
    s.write(1, "x=1")
    s.lose(1, 2)
    failure = "assert <img src=x> == <!--RUN-->"
    show(as_page("test_mine", s.recording.records(), failure=failure))
    assert (browser.text("#title"), browser.text("#failure")) == ("test_mine", failure)

    browser.go_to(s.recording.records()[-1][1])

    assert browser.one(".letter.lost").accessible_name.endswith("entry 2 to node 2.")
    assert browser.one(".letter.waiting").accessible_name.endswith("entry 2 to node 3.")
    browser.one(".letter.waiting").click()
    browser.wait(lambda: "ends before it is delivered" in browser.text("#chosen"))


def test_non_voters_and_removed_nodes_are_marked_in_the_ring_and_the_logs(browser, show):
    s = Scenario(5)
    s.elect(1)
    for node, role in (6, "learner"), (5, "out"):
        s.change(1, node, role)
        s.run(1000)
    s.wipe(4)
    show(as_page("members", s.recording.records()))

    browser.go_to(s.recording.records()[-1][1])

    marks = ["may not vote", "removed", "non-voter"]
    browser.wait(lambda: [one.text for one in browser.all(".row small")] == ["", "", "", *marks])
    assert [one.text for one in browser.all(".node:is(.non-voter, .outside) .role")] == marks


def test_the_legend_has_each_message_and_each_style_of_a_node_a_link_and_an_entry(browser, show):
    show(an_hour())
    legend = {
        (one.get_attribute("class"), one.find_element("tag name", "path").get_attribute("d"))
        for one in browser.all("#kinds .sign")
    }

    assert {*map(tuple, browser.driver.execute_async_script(SYMBOLS))} <= legend
    styles = {*re.findall(r"\.(?:cell|figure)\.[\w-]+", page.TEXTS["page.css"]), ".cut-symbol"}
    alike = {".figure.precandidate", ".figure.silent"}  # as a candidate, and as one that is down
    assert {style for style in styles if not browser.all(f"#kinds {style}")} == alike
