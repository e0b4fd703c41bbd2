"""Ends the report of a failed test with its scenario, and saves that as a page."""

import re
import sys
import zlib
from collections.abc import Generator

import pytest

from host_tools.ui.web.history import Record

FOLDER = "build/scenarios"
RECORDS = pytest.StashKey[list[Record]]()  # of a test that has run in another interpreter
MAX_NAME = 120


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--watch", action="store_true", help="also save the scenarios that pass")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    kit = sys.modules.get("host_tools.scenarios.recording")
    records = kit.take_latest() if kit else []
    if report.when == "call":
        records = item.stash.get(RECORDS, records)
    if records and (report.failed or report.when == "call" and item.config.getoption("watch")):
        from host_tools import files  # Most runs have no use for these.
        from host_tools.ui.web import scenario_report

        file = item.config.rootpath / FOLDER / _file_name(item)
        page = scenario_report.as_page(item.name, records, failure=_failure(item, call, report))
        try:
            files.make_folder(file.parent)
            files.write_whole(file, page.encode())
            command = (
                f"Watch it: python{'3' * (sys.platform != 'win32')} -m webbrowser {file.as_uri()}"
            )
        except OSError as e:
            command = f"It can't be saved as {file}: {e.strerror}"
        if report.failed:
            report.sections.append(("Scenario", f"{scenario_report.as_text(records)}\n{command}"))
        else:
            report.user_properties.append((FOLDER, command))
    return report


def _file_name(item: pytest.Item) -> str:
    """The checksum tells apart tests of one name in different folders or classes."""
    name = re.sub(r"[^\w.-]+", "-", f"{item.path.stem}.{item.name}", flags=re.ASCII)
    checksum = zlib.crc32(f"{item.path}:{item.nodeid}".encode(errors="replace"))
    return f"{name[:MAX_NAME].rstrip('-')}.{checksum:08x}.html"


def _failure(item: pytest.Item, call: pytest.CallInfo[None], report: pytest.TestReport) -> str:
    """The test's line that has failed, and the error."""
    if not (report.failed and call.excinfo):
        return report.longreprtext * report.failed
    own = [entry for entry in call.excinfo.traceback if entry.path == item.path][-1:]
    lines = [f"{item.path.name}:{one.lineno + 1}: {str(one.statement).strip()}" for one in own]
    return "\n".join([*lines, call.excinfo.exconly()])


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    for report in terminalreporter.stats.get("passed", []):
        if command := dict(report.user_properties).get(FOLDER):
            terminalreporter.write_line(command)
