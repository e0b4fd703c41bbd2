"""Compares each sentence of the page with the pins, the plugs and the stored values."""

import re
import threading
import time
from collections import defaultdict
from contextlib import suppress

from host_tools.client import Client, ClusterError
from host_tools.client.reports import schedules
from tests.host_tools.page.sites import BOARDS

POLL_S = 5  # the page's 3 s, and the time that it allows for a reply (FRESH_MS of reports.js)
START_S = 5  # in which a board that has started may not answer yet
DEFAULTS = {"every_s": "45", "run_s": "30"}
# In one call, so that all texts are of one moment
READ = """
const text = (selector, root = document) => root.querySelector(selector)?.textContent ?? "";
const each = (selector, entry) =>
  Object.fromEntries([...document.querySelectorAll(selector)].map(entry));
return {
  verdict: text("#verdict"), banner: text("#stale"), badge: text(".job .pill"),
  activity: text(".job .activity"), next: text(".job .next"), outcome: text(".job .outcome"),
  first: text(".job li"), boards: each(".board", (one) => [one.dataset.board, one.textContent]),
  settings: each(".setting", (one) => [one.querySelector("label").title,
    [one.querySelector("input").value, text(".note", one), text(".outcome", one)]]),
};
"""


def _running_on(text):
    return {int(board) for board in re.findall(r"(?:running|stopping) on board (\d)", text)}


class Oracle:
    """longest_s: by type of contradiction. shown: the page's texts at the latest `check`."""

    def __init__(self, site):
        self.site, self.shown, self.checks = site, {}, 0
        self.longest_s = defaultdict(float)
        self._since, self._stored, self._is_over = {}, {}, False
        self._reader = threading.Thread(target=self._read_store)

    def __enter__(self):
        self._reader.start()
        return self

    def __exit__(self, *exc_info):
        self._is_over = True
        self._reader.join()
        longest = {type_: round(seconds, 1) for type_, seconds in self.longest_s.items()}
        print(f"{self.checks} checks; the longest contradictions, in s: {longest}")

    def _read_store(self):
        with Client(self.site.file, 1) as client:
            while not self._is_over:
                stored = {}
                with suppress(ClusterError):
                    for name, default in DEFAULTS.items():
                        stored[name] = (client.get(f"settings/{name}") or default.encode()).decode()
                    stored["record"] = schedules.record(client.get("_jobs/pump"))
                self._stored = stored
                time.sleep(0.3)

    def check(self):
        """Parts of the page must always agree, and agree with the facts within a poll."""
        shown = self.shown = self.site.browser.driver.execute_script(READ)
        running = _running_on(shown["badge"])
        on = {int(board) for board, line in shown["boards"].items() if line.endswith(": on")}
        assert running == _running_on(shown["first"]), shown
        assert ("interrupted" in shown["badge"]) == (": interrupted" in shown["first"]), shown
        assert on <= running, shown
        for board in running:
            assert f"board {board} doesn't answer" not in shown["verdict"].lower(), shown
            assert "doesn't" not in shown["boards"][str(board)], shown
        assert "`" not in shown["banner"] + shown["outcome"], shown

        now = time.monotonic()
        self._since = {one: self._since.get(one, now) for one in self._contradictions(shown)}
        self.checks += 1
        for (type_, detail), since in self._since.items():
            self.longest_s[type_] = max(self.longest_s[type_], now - since)
            assert now - since <= POLL_S, (type_, detail, shown)

    def _contradictions(self, shown):
        site, stored, pumping = self.site, self._stored, self.site.pumping()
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
            if board in site.off and re.search("leader|follower", line):
                yield "has a role without power", board
        for name, (value, note, _) in shown["settings"].items():
            if not note and stored.get(name, value) != value:
                yield "wrong setting", (name, value)
        if record := stored.get("record"):
            if shown["next"].startswith("Next run" if record.paused_s else "Paused"):
                yield "wrong pause", bool(record.paused_s)

    def until(self, condition):
        """condition: of the page's texts."""
        end = time.monotonic() + 60
        while self.check() or not condition(self.shown):
            assert time.monotonic() < end, self.shown
            time.sleep(0.2)
        return self.shown

    def watch(self, seconds):
        end = time.monotonic() + seconds
        self.until(lambda _: time.monotonic() >= end)
