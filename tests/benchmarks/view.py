"""`raftctl view` of nine nodes at full speed that get 200 writes a second, in a real browser.

`python -m tests.benchmarks.view 3600` takes an hour. It tells whether anything grows: the server
and the page each keep a bounded number of records.
"""

import json
import os
import random
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from host_tools.client import Client
from host_tools.local.load import Load
from tests.host_tools.web.viewed import started

NODES = 9
WRITES = 200  # a second
WRITERS = 10
WARM_UP_S = 20
SECONDS = 120
LOOKS = 60  # while it lasts, at how much memory is in use
RUN_S = 600  # of a run that is kept: its size is told for so long
VALUE = b"v" * 8
KEYS = 100

# From now on, the page notes how many ms lie between its frames, outside of its heap.
FRAMES = """
    window.took = new Float32Array(arguments[0]);
    window.frames = 0;
    let last = performance.now();
    requestAnimationFrame(function next() {
      const now = performance.now();
      took[frames++] = now - last;
      last = now;
      requestAnimationFrame(next);
    });
"""


class Writer(Load):
    """Writes its share of WRITES at a steady rate, and catches up after a slow write."""

    def __init__(self, cluster_file: Path) -> None:
        super().__init__(cluster_file, 0.0, 60.0)
        self._due = time.monotonic()

    def step(self, client: Client) -> None:
        self._due += WRITERS / WRITES
        time.sleep(max(0.0, self._due - time.monotonic()))
        client.put(f"key-{random.randrange(KEYS)}", VALUE)


def count(writers: list[Writer]) -> int:
    return sum(len(writer.took_s) for writer in writers)


class Look:
    """What there is to see of the server with that process id, and of its page, at one time."""

    def __init__(self, process: int, browser) -> None:
        fields = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
        self.at = time.monotonic()
        self.cpu_s = sum(map(int, fields[11:13])) / os.sysconf("SC_CLK_TCK")
        self.server_mb = int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 1e6
        browser.driver.execute_cdp_cmd("HeapProfiler.collectGarbage", {})
        heap = browser.driver.execute_cdp_cmd("Runtime.getHeapUsage", {})
        self.page_mb = heap["usedSize"] / 1e6
        told = browser.driver.execute_cdp_cmd("Performance.getMetrics", {})["metrics"]
        self.page_cpu_s = next(one["value"] for one in told if one["name"] == "ThreadTime")


def run_mb(browser, folder: Path) -> float:
    """Of a page that keeps the run."""
    saving = {"behavior": "allow", "downloadPath": str(folder)}
    browser.driver.execute_cdp_cmd("Browser.setDownloadBehavior", saving)
    browser.press("Keep this run")
    browser.wait((folder / "run.html").exists)
    return (folder / "run.html").stat().st_size / 1e6


def measure(seconds: int = SECONDS) -> dict[str, float]:
    try:
        return _measure(seconds)
    except pytest.skip.Exception:  # there is no browser
        return {}


def _measure(seconds: int) -> dict[str, float]:
    from tests.host_tools.web.browser import opened  # `make test` doesn't install Selenium.

    with tempfile.TemporaryDirectory(prefix="raft-bench-") as name, opened() as browser:
        folder = Path(name)
        options = ("--nodes", str(NODES), "--slow", "1")
        with started(folder, *options) as (process, address):
            browser.driver.execute_cdp_cmd("Performance.enable", {"timeDomain": "threadTicks"})
            browser.driver.get(address)
            browser.one(".node.leader")
            cluster_file = next(folder.glob("raft-view-*/cluster.toml"))
            with ExitStack() as stack:
                writers = [stack.enter_context(Writer(cluster_file)) for _ in range(WRITERS)]
                time.sleep(WARM_UP_S)
                run_was, written = run_mb(browser, folder / "first"), count(writers)
                looks = [Look(process, browser)]
                browser.driver.execute_script(FRAMES, seconds * 200)
                run_grew = 0.0
                for number in range(1, LOOKS + 1):
                    time.sleep(max(0, looks[0].at + seconds * number / LOOKS - time.monotonic()))
                    looks.append(Look(process, browser))
                    past = looks[-1].at - looks[0].at
                    if not run_grew and past >= min(RUN_S, seconds):
                        run_grew = (run_mb(browser, folder / "second") - run_was) / past
                took = sorted(browser.driver.execute_script("return [...took.slice(0, frames)]"))
                written = count(writers) - written
    before, after = looks[0], looks[-1]
    past = after.at - before.at
    last, earlier = looks[-LOOKS // 3 :], looks[-2 * LOOKS // 3 : -LOOKS // 3]
    return {
        "view.writes_per_second": written / past,
        "view.frames_per_second": 1000 * len(took) / sum(took),
        "view.frame_p95_ms": took[len(took) * 95 // 100],
        "view.frame_cpu_ms": 1000 * (after.page_cpu_s - before.page_cpu_s) / len(took),
        "view.server_cores": (after.cpu_s - before.cpu_s) / past,
        "view.server_mb": most(last, "server_mb"),
        "view.server_growth": most(last, "server_mb") / most(earlier, "server_mb"),
        "view.page_mb": most(last, "page_mb"),
        "view.page_growth": most(last, "page_mb") / most(earlier, "page_mb"),
        "view.run_mb_per_10_minutes": 600 * run_grew,
    }


def most(looks: list[Look], name: str) -> float:
    return max(getattr(look, name) for look in looks)


if __name__ == "__main__":
    print(json.dumps(measure(int(sys.argv[1])), indent=1))
