"""Limits what a run of tests may cost, in a unit that depends little on the computer and its load.

CPU seconds don't grow while a test waits for a core, but they do grow on a slower processor, and on
one whose caches are shared with busy neighbours. So the workers also time a fixed piece of work
between tests. A standard second is the CPU time in which they do it WORKS_PER_S times.

`--budget=SECONDS` prints the run's cost. In CI, a run that costs more fails.
"""

import ast
import gc
import time
from collections.abc import Generator
from statistics import fmean

import pytest

WORKS_PER_S = 300
SAMPLE_EVERY_S = 0.5  # of the tests' CPU time, so that the samples are spread as the cost is
SOURCE = "def f(a, b):\n    return [(n, a[n]) for n in sorted(a) if n > b]\n" * 25


def timed_work() -> float:
    """Return the CPU seconds of the fixed work, which allocates and calls as tests do."""
    was_enabled = gc.isenabled()
    gc.disable()  # A collection's time depends on what the tests have left.
    start_s = time.thread_time()
    ast.unparse(ast.parse(SOURCE))
    seconds = time.thread_time() - start_s
    if was_enabled:
        gc.enable()
    return seconds


class Speedometer:
    """A plugin for the process that runs the tests: it adds `work_s` to some reports."""

    def __init__(self) -> None:
        self._unsampled_s = SAMPLE_EVERY_S

    @pytest.hookimpl(wrapper=True, tryfirst=True)  # around durations.Meter, which adds `cpu_s`
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        self._unsampled_s += getattr(report, "cpu_s", 0.0)
        if self._unsampled_s >= SAMPLE_EVERY_S:
            self._unsampled_s, report.work_s = 0.0, timed_work()
        return report


class Budget:
    """A plugin for the process that gets the reports. limit_s: in standard seconds."""

    def __init__(self, limit_s: float, is_enforced: bool) -> None:
        self._limit_s = limit_s
        self._is_enforced = is_enforced
        self._cpu_s = 0.0
        self._works_s: list[float] = []

    def cost_s(self) -> float:
        return self._cpu_s / fmean(self._works_s) / WORKS_PER_S if self._works_s else 0.0

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._cpu_s += getattr(report, "cpu_s", 0.0)
        if hasattr(report, "work_s"):
            self._works_s.append(report.work_s)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self._is_enforced and self.cost_s() > self._limit_s:
            session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        is_over = self.cost_s() > self._limit_s
        line = f"cost: {self.cost_s():.0f} standard seconds, of a budget of {self._limit_s:g}"
        if is_over:
            verdict = "FAILED, as CI is set" if self._is_enforced else "CI would fail"
            line += f". {verdict}: make tests cheaper, or mark some as slow (tests/README.md)"
        terminalreporter.write_line(line, red=is_over, bold=is_over)
