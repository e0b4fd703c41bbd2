"""Records how long each test takes, and prints the slowest files.

`--record=FILE` writes a line for each test: seconds, CPU seconds and the test's ID, separated by
tabs. Both figures include the test's fixtures. CPU seconds include the processes that the test has
waited for, and change little when the machine is busy.
"""

import os
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest

SHOWN = 10


def cpu_s() -> float:
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system


class Meter:
    """A plugin for the process that runs the tests: it adds `cpu_s` to each test's last report."""

    def __init__(self) -> None:
        self._start_s = 0.0

    def pytest_runtest_logstart(self) -> None:
        self._start_s = cpu_s()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "teardown":
            report.cpu_s = cpu_s() - self._start_s
        return report


class Recorder:
    """A plugin for the process that gets the reports. An interrupted run keeps its lines."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._seconds: Counter[str] = Counter()
        self._cpu_s: Counter[str] = Counter()
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("seconds\tcpu_seconds\ttest\n", encoding="utf-8")

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        test = report.nodeid
        self._seconds[test] += report.duration
        self._cpu_s[test] += getattr(report, "cpu_s", 0.0)
        if report.when == "teardown":
            with self._file.open("a", encoding="utf-8") as file:
                file.write(f"{self._seconds[test]:.2f}\t{self._cpu_s[test]:.2f}\t{test}\n")

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        seconds, cpu = by_file(self._seconds), by_file(self._cpu_s)
        terminalreporter.section(f"slowest files; each test is in {self._file}")
        for name, total in seconds.most_common(SHOWN):
            terminalreporter.write_line(f"{total:6.0f} s {cpu[name]:6.0f} s of CPU  {name}")
        terminalreporter.write_line(f"{seconds.total():6.0f} s {cpu.total():6.0f} s of CPU  in all")


def by_file(by_test: Counter[str]) -> Counter[str]:
    sums: Counter[str] = Counter()
    for test, seconds in by_test.items():
        sums[test.partition("::")[0]] += seconds
    return sums
