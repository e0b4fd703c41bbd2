"""Compares each sentence of the page with the pins, the plugs and the stored values."""

import re
from collections import defaultdict
from contextlib import ExitStack

from host_tools.client.reports import schedules
from tests.host_tools.page.sites import BOARDS

POLL_S = 5  # the page's 3 s, and the time that it allows for a reply (FRESH_MS of reports.js)
START_S = 5  # in which a board that has started may not answer yet
DEFAULTS = {"every_s": b"45", "run_s": b"30"}
RECORD = "_jobs/pump"
# In one call, so that all texts are of one moment
READ = """
const text = (selector, root = document) => root.querySelector(selector)?.textContent ?? "";
const each = (selector, entry) =>
  Object.fromEntries([...document.querySelectorAll(selector)].map(entry));
return {
  verdict: text("#verdict"), banner: text("#stale"), badge: text(".job .pill"),
  activity: text(".job .activity"), next: text(".job .next"), outcome: text(".job .outcome"),
  first: text(".job li"), boards: each(".board", (one) => [one.dataset.board, one.textContent]),
  runs: [...document.querySelectorAll(".job li")].map((one) => [+one.dataset.run, one.textContent]),
  skip: text(".job .skip"), reading: text(".reading"),
  has_runs: !document.querySelector(".job .buttons button")?.hidden,
  settings: each(".setting", (one) => [one.querySelector("label").title,
    [one.querySelector("input, textarea").value, text(".note", one), text(".outcome", one)]]),
};
"""


def _running_on(text):
    return {int(board) for board in re.findall(r"(?:running|stopping) on board (\d)", text)}


class Oracle:
    """longest_s: by type of contradiction. shown: the page's texts at the latest `check`.

    promises: None, or the promises.Promises that each check feeds too.
    """

    def __init__(self, site):
        self.site, self.shown, self.checks, self.promises = site, {}, 0, None
        self.longest_s = defaultdict(float)
        self._since, self._stack = {}, ExitStack()

    def __enter__(self):
        keys = [RECORD, *(f"settings/{name}" for name in DEFAULTS)]
        self._read_store = self._stack.enter_context(self.site.reading_store(keys))
        return self

    def __exit__(self, *exc_info):
        self._stack.close()
        longest = {type_: round(seconds, 1) for type_, seconds in self.longest_s.items()}
        print(f"{self.checks} checks; the longest contradictions, in s: {longest}")

    def _stored(self):
        """Empty while the store can't be read."""
        if not (values := self._read_store()):
            return {}
        stored = {name: values[f"settings/{name}"] or DEFAULTS[name] for name in DEFAULTS}
        return {name: value.decode() for name, value in stored.items()} | {
            "record": schedules.record(values[RECORD])
        }

    def check(self):
        """Parts of the page must always agree, and agree with the facts within a poll."""
        shown = self.shown = self.site.browser.driver.execute_script(READ)
        running = _running_on(shown["badge"])
        on = {int(board) for board, line in shown["boards"].items() if line.endswith(": on")}
        assert running == _running_on(shown["first"]) or not shown["has_runs"], shown
        assert ("interrupted" in shown["badge"]) == (": interrupted" in shown["first"]), shown
        assert on <= running, shown
        for board in running:
            assert f"board {board} doesn't answer" not in shown["verdict"].lower(), shown
            assert "doesn't" not in shown["boards"][str(board)], shown
        assert "`" not in shown["banner"] + shown["outcome"], shown

        now, stored = self.site.now(), self._stored()
        if self.promises:
            self.promises.check(shown, stored.get("record"))
        contradictions = self._contradictions(shown, stored)
        self._since = {one: self._since.get(one, now) for one in contradictions}
        self.checks += 1
        for (type_, detail), since in self._since.items():
            self.longest_s[type_] = max(self.longest_s[type_], now - since)
            assert now - since <= POLL_S, (type_, detail, shown)

    def _contradictions(self, shown, stored):
        site, pumping = self.site, self.site.pumping()
        verdict, badge = shown["verdict"].lower(), shown["badge"]
        yield from (("runs without a pin", board) for board in _running_on(badge) - pumping)
        if badge in ("idle", "paused", "run stopped", "not running", "interrupted"):
            yield from (("rests with a pin on", board) for board in pumping)
        if shown["outcome"] in ("The run is stopped.", "It doesn't run now."):
            yield from (("stopped with a pin on", board) for board in pumping)
        if verdict.startswith("healthy"):
            yield from (("healthy without a board", board) for board in site.off | site.cut)
        for board in BOARDS:
            line = shown["boards"].get(str(board), "")
            if line.endswith(": off" if board in pumping else ": on"):
                yield "wrong pin", (board, board in pumping)
            is_up = site.up_s(board) > START_S
            if is_up and ("doesn't answer" in line or f"board {board} doesn't answer" in verdict):
                yield "silent though it runs", board
            if board in site.off and re.search("leader|follower|out of this page", line):
                yield "has a role without power", board
        for name, (value, note, _) in shown["settings"].items():
            if not note and stored.get(name, value) != value:
                yield "wrong setting", (name, value)
        if record := stored.get("record"):
            if shown["next"].startswith("Next run" if record.paused_s else "Paused"):
                yield "wrong pause", bool(record.paused_s)

    def until(self, condition, seconds=60):
        """condition: of the page's texts."""
        end = self.site.now() + seconds
        while self.check() or not condition(self.shown):
            assert self.site.now() < end, self.shown
            self.site.wait()
        return self.shown

    def watch(self, seconds):
        end = self.site.now() + seconds
        self.until(lambda _: self.site.now() >= end, seconds + 60)
