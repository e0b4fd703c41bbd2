"""Runs portable tests under MicroPython too, and says at the end which interpreters ran."""

import gc
import os
import platform
import re
from collections import Counter
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest
from xdist.remote import Producer
from xdist.scheduler import LoadScopeScheduling

from host_tools.config import free_ports
from host_tools.micropython import Interpreter
from tests.support.interpreter import claimed, portable
from tests.support.runner import budget, durations, isolation, own_network, sample, tiers
from tests.support.runner.needs import how_to_install, is_ci

CPYTHON = "cpython"
IN_MICROPYTHON = re.compile(r"\[(micropython-\w+|linked)\]$")
# The files that take longest go first, or one worker would end alone.
LONGEST_FILES = (
    "tests/boards/apps/test_corpus.py",
    "tests/boards/on_boards/test_makefile.py",
    "tests/host_tools/client/test_client.py",
    "tests/host_tools/ops/test_problems.py",
    "tests/host_tools/page/test_outages.py",  # In real time, which tests/processes would starve
    "tests/product/test_product.py",
)
# Failures of the paper's rules are reported first, since the others mostly follow from them.
PAPER = (
    "lost_entries", "lost_entries_of_members", "lost_entries_of_snapshots", "stale_reads",
    "request_vote", "append_entries", "rules_for_servers", "safety",
)  # fmt: skip
IMPORTED = pytest.StashKey[set[str]]()  # the product's modules that collection has imported

# Each of these has downloads, and a target in the Makefile.
collect_ignore = ["host_tools/home_assistant", "host_tools/windows"]


def interpreter_of(nodeid: str) -> str:
    match = IN_MICROPYTHON.search(nodeid)
    return match[1] if match else CPYTHON


@pytest.fixture(scope="module", autouse=True)
def nothing_is_left_behind(pytestconfig: pytest.Config) -> Iterator[None]:
    with isolation.no_leaks(pytestconfig.stash[IMPORTED]):
        yield


@pytest.fixture
def unlinked(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Builds get an empty firmware. For tests that neither run it nor depend on its size."""
    from host_tools.toolchain import building  # `make test-core` doesn't install the toolchain.
    from host_tools.toolchain.firmware import cache
    from host_tools.toolchain.firmware.linked_firmware import Firmware
    from host_tools.toolchain.symbols import Symbols

    monkeypatch.setattr(cache, "_linked", lambda *form: Firmware({}, (), Symbols({}, ())))
    building.forget()
    yield
    building.forget()


def pytest_addoption(parser: pytest.Parser) -> None:
    choices = tiers.QUICK, tiers.SLOW, tiers.ALL
    parser.addoption(
        "--tier", choices=choices, default=tiers.ALL, help="see tests/support/runner/tiers.py"
    )
    parser.addoption("--sample", action="store_true", help="only the tests that CI runs")
    parser.addoption("--record", type=Path, help="write each test's duration to this file")
    parser.addoption(
        "--budget", type=float, help="in standard seconds (tests/support/runner/budget.py)"
    )


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """The quick tier imports no slow module. That is faster, and needs fewer packages."""
    if not collection_path.match("test_*.py") or not tiers.may_skip_modules(config):
        return None
    return tiers.has_no_quick_test(collection_path) or None


@pytest.hookimpl(tryfirst=True)  # so that `-m slow` sees the markers that this adds
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in items:
        if tiers.is_declared_slow(item) or tiers.is_further_variant(item):
            item.add_marker(tiers.SLOW)
    all_but_first = tuple(interpreter.name for interpreter in portable.interpreters()[1:])
    tiers.select(config, items, all_but_first)
    items.sort(key=lambda item: not item.nodeid.startswith(LONGEST_FILES))


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Importing the tests leaves little garbage, and looking for it is slow."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


def pytest_collection_finish(session: pytest.Session) -> None:
    session.config.stash[IMPORTED] = set(isolation.product_modules())
    # The collected tests live to the end, so later collections need not scan them.
    gc.collect()
    gc.freeze()


def pytest_configure(config: pytest.Config) -> None:
    sample.is_on = config.getoption("sample")
    # Linked firmware is cached for all tests, and not in the user's own cache.
    os.environ["XDG_CACHE_HOME"] = str(config.rootpath / ".tools" / "cache")
    config.pluginmanager.register(durations.Meter())
    if config.getoption("budget"):
        config.pluginmanager.register(budget.Speedometer())
    if not hasattr(config, "workerinput"):  # workers of xdist are started in the same network
        config.pluginmanager.register(own_network.Guard())
        if file := config.getoption("record"):
            config.pluginmanager.register(durations.Recorder(file))
        if seconds := config.getoption("budget"):
            config.pluginmanager.register(budget.Budget(seconds, is_enforced=is_ci()))
        return
    # The allocator repeats no port within a process, and each worker gets a range of its own.
    ports = free_ports.port_range()
    worker = int(config.workerinput["workerid"].removeprefix("gw"))
    count = len(ports) // config.workerinput["workercount"]
    first = ports[worker % config.workerinput["workercount"] * count]
    os.environ[free_ports.PORTS_VARIABLE] = f"{first}-{first + count - 1}"


@pytest.hookimpl(trylast=True)  # after the same file for CPython
def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> portable.PortableFile | None:
    patterns = parent.config.getini("python_files")
    wanted = any(file_path.match(p) for p in patterns) or parent.session.isinitpath(file_path)
    if file_path.suffix == ".py" and wanted and portable.is_portable(file_path):
        return portable.PortableFile.from_parent(parent, path=file_path)
    return None


class ByFileAndInterpreter(LoadScopeScheduling):
    """Keeps on one worker what shares a process or fixtures: a file's tests in one interpreter.

    And all tests of a folder that are linked, for they are at once.
    """

    def _split_scope(self, nodeid: str) -> str:
        file, interpreter = nodeid.split("::")[0], interpreter_of(nodeid)
        return (file.rpartition("/")[0] if interpreter == portable.LINKED else file) + interpreter


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Producer) -> LoadScopeScheduling | None:
    return ByFileAndInterpreter(config, log) if config.getoption("dist") == "load" else None


@pytest.hookimpl(optionalhook=True, wrapper=True)
def pytest_xdist_auto_num_workers() -> Generator[None, int, int]:
    """Twice as many as there are cores: many tests wait for processes, ports or timeouts."""
    cores = yield
    return 2 * cores


def missing(config: pytest.Config) -> dict[str, str]:
    """Why each interpreter is missing that this run would have used."""
    unused = claimed.NAMES if tiers.is_quick_run(config) else ()
    return {name: why for name, why in portable.machine_survey()[1].items() if name not in unused}


def report_order(report: pytest.TestReport) -> tuple[bool, int]:
    files = [f"tests/firmware/consensus/test_{name}.py" for name in PAPER] + [report.fspath]
    return interpreter_of(report.nodeid) != CPYTHON, files.index(report.fspath)


def pytest_sessionfinish(session: pytest.Session) -> None:
    if terminal := session.config.pluginmanager.get_plugin("terminalreporter"):
        terminal.stats.get("failed", []).sort(key=report_order)
    if is_ci() and missing(session.config) and session.exitstatus == pytest.ExitCode.OK:
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    if config.option.collectonly:
        return
    ran = Counter(
        interpreter_of(report.nodeid)
        for outcome in ("passed", "failed", "xfailed", "xpassed")
        for report in terminalreporter.stats.get(outcome, [])
        if report.when == "call"
    )
    terminalreporter.ensure_newline()
    terminalreporter.write_line(ran_line(ran, portable.interpreters()))
    for name, reason in missing(config).items():
        terminalreporter.write_line(missing_line(name, reason), red=True, bold=True)


def ran_line(ran: Counter[str], found: list[Interpreter]) -> str:
    names = {CPYTHON: f"CPython {platform.python_version()}"} | {i.name: str(i) for i in found}
    used = ", ".join(f"{text} ({ran[name]})" for name, text in names.items() if ran[name])
    unused = ", ".join(text for name, text in names.items() if not ran[name])
    return f"interpreters: {used or 'none'}" + (f"; left out: {unused}" if unused else "")


def missing_line(name: str, reason: str) -> str:
    verdict = "FAILED, as CI is set" if is_ci() else "NOT TESTED"
    advice = claimed.HOW_TO_INSTALL if name in claimed.NAMES else how_to_install(name)
    return f"{verdict}: nothing ran under {name}: {reason}; {advice}"
