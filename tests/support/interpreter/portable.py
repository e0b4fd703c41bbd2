"""Collects portable test modules once more for every MicroPython interpreter there is.

A test module with the line `PORTABLE = True` is portable. It consists of plain functions
`test_*()` without arguments, imports nothing but firmware/, other portable modules and what
MicroPython has, and asserts. pytest runs it as usual; beside that, each of its tests becomes an
item such as `tests/test_log.py::test_rule[micropython-i386]`. All of a module's items of
one interpreter run in one process of that interpreter, which may take TIMEOUT_S seconds, a
constant that a module may set for itself.

One more item, `test_rule[linked]`, runs the test as a part of what boards get: linked together with
the firmware (linked.py). `LINKED = False` says that this can't be, for the module changes globals
of others or uses modules as objects.

`SLOW = True` stands for the marker `slow`, since a portable module can't import pytest. To mark
only some of its tests, `SLOW_TESTS` is a tuple of their names.
A module that takes long may also say `NEWEST = False`, and does without the newest MicroPython; or
`ONLY = "micropython-oldest"`, and of all MicroPythons it runs in that one.
"""

import ast
import functools
import json
import linecache
import re
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest

from host_tools import micropython
from host_tools.micropython import Interpreter
from host_tools.ui import pytest_plugin
from tests.support.interpreter import claimed
from tests.support.interpreter.run_portable import MARK, RECORDING

ROOT = Path(__file__).resolve().parents[3]
CAN_LINK = bool(find_spec("mpy_cross"))  # `make test-core` doesn't install the toolchain.
RUNNER = "tests/support/interpreter/run_portable.py"
SOURCES = ".:firmware"
LINKED = "linked"  # the interpreter whose tests are
NEWEST = claimed.NAMES[-1]
TIMEOUT_S = 300
HEAP = "heapsize=32m"  # room for a simulated cluster; what a board has is tested on its own


@dataclass(frozen=True)
class Outcome:
    passed: bool
    output: str


class PortableFile(pytest.File):
    """One portable module, for all MicroPython interpreters."""

    def collect(self) -> Iterator["PortableItem"]:
        tests, said = outline(self.path)
        slow = slow_tests(self.path)
        if "SLOW_TESTS" in said and not (slow and set(slow) <= {test.name for test in tests}):
            raise self.CollectError(f"{self.path.name}: SLOW_TESTS must be a tuple of its tests")
        for test in tests:
            if test.args.args or test.decorator_list:
                raise self.CollectError(
                    f"{self.path.name}:{test.lineno}: a portable test has no arguments "
                    f"and no decorators: {test.name}"
                )
        module_name = ".".join(self.path.relative_to(ROOT).with_suffix("").parts)
        timeout_s = said.get("TIMEOUT_S", TIMEOUT_S)
        for interpreter in interpreters():
            if interpreter.name == LINKED and not said.get("LINKED", True):
                continue
            if interpreter.name == NEWEST and not said.get("NEWEST", True):
                continue
            if interpreter.name != said.get("ONLY", interpreter.name):
                continue
            batch = Batch(interpreter, module_name, timeout_s)
            for test in tests:
                yield PortableItem.from_parent(
                    self,
                    name=f"{test.name}[{interpreter.name}]",
                    test_name=test.name,
                    line=test.lineno,
                    batch=batch,
                )


class PortableItem(pytest.Item):
    """One test in one MicroPython interpreter."""

    def __init__(self, *, test_name: str, line: int, batch: "Batch", **kwargs: object) -> None:
        super().__init__(**kwargs)  # type: ignore[arg-type]
        self.test_name = test_name
        self.line = line
        self.batch = batch

    def runtest(self) -> None:
        outcome = self.batch.outcome(self)
        if not outcome.passed:
            output, _, records = outcome.output.partition(RECORDING)
            self.stash[pytest_plugin.RECORDS] = json.loads(records or "[]")
            pytest.fail(output, pytrace=False)
        print(outcome.output, end="")

    def reportinfo(self) -> tuple[Path, int, str]:
        return self.path, self.line - 1, self.name


class Batch:
    """The selected tests of one module in one interpreter: they share a process, run once."""

    def __init__(self, interpreter: Interpreter, module_name: str, timeout_s: float) -> None:
        self.interpreter = interpreter
        self.module_name = module_name
        self.timeout_s = timeout_s
        self.outcomes: dict[str, Outcome] = {}

    def outcome(self, wanted: PortableItem) -> Outcome:
        if not self.outcomes:
            items = [item for item in wanted.session.items if isinstance(item, PortableItem)]
            names = [item.test_name for item in items if item.batch is self]
            self.outcomes = self._run(
                names, [i for i in items if i.path.parent == wanted.path.parent]
            )
        return self.outcomes[wanted.test_name]

    def _run(self, names: list[str], beside: list[PortableItem]) -> dict[str, Outcome]:
        """beside: all tests of the folder, which are linked at once: that is much quicker."""
        folders = SOURCES
        if self.interpreter.name == LINKED:
            from tests.support.interpreter import linked  # only if CAN_LINK

            tests = {
                f"{item.batch.module_name}:{item.test_name}"
                for item in beside
                if item.batch.interpreter is self.interpreter
            }
            try:
                folders = linked.folders(frozenset(tests))
            except linked.LinkError as error:
                return dict.fromkeys(names, Outcome(False, f"not linked: {error}"))
        return run_tests(self.interpreter, self.module_name, names, self.timeout_s, folders)


@functools.cache
def machine_survey() -> tuple[list[Interpreter], dict[str, str]]:
    """As `host_tools.micropython.survey`, with those in which only tests run."""
    (found, missing), (claimed_found, claimed_missing) = micropython.survey(), claimed.survey()
    return found + claimed_found, missing | claimed_missing


@functools.cache
def interpreters() -> list[Interpreter]:
    """All that run tests. What is linked runs in the first, which has 32 bits if any has."""
    found = machine_survey()[0]
    if not CAN_LINK:
        return found
    see_all_files = [interpreter for interpreter in found if interpreter.name not in claimed.NAMES]
    return found + [replace(interpreter, name=LINKED) for interpreter in see_all_files[:1]]


@functools.cache
def outline(path: Path) -> tuple[list[ast.FunctionDef], dict[str, Any]]:
    """The module's tests, without their bodies, and the values of its plain constants."""
    tests, constants = [], {}
    for node in ast.parse(path.read_text(encoding="utf-8"), str(path)).body:
        if isinstance(node, ast.FunctionDef) and node.name.startswith("test_"):
            node.body.clear()
            tests.append(node)
        elif isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
            with suppress(ValueError, TypeError):
                constants[node.targets[0].id] = ast.literal_eval(node.value)
    return tests, constants


def is_portable(path: Path) -> bool:
    return _constant(path, "PORTABLE") is True


def is_slow(path: Path) -> bool:
    return _constant(path, "SLOW") is True


def slow_tests(path: Path) -> tuple[str, ...]:
    names = is_portable(path) and _constant(path, "SLOW_TESTS")
    return names if isinstance(names, tuple) else ()


@functools.cache
def _constant(path: Path, name: str) -> Any:
    with suppress(SyntaxError):  # pytest's own collector reports it
        if name.encode() in path.read_bytes():
            return outline(path)[1].get(name)
    return None


def run_tests(
    interpreter: Interpreter,
    module_name: str,
    names: list[str],
    timeout_s: float,
    folders: str = SOURCES,
) -> dict[str, Outcome]:
    """Runs the named tests of a module in one process of the interpreter; one outcome for each.

    folders: where it looks for modules.
    """
    command = [*interpreter.argv, "-X", HEAP, RUNNER, folders, module_name, *names]
    try:
        done = subprocess.run(
            command, cwd=ROOT, timeout=timeout_s, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )
        output, end = done.stdout, f"{interpreter} ended with status {done.returncode}"
    except subprocess.TimeoutExpired as error:
        output, end = error.stdout or b"", f"{interpreter} was stopped after {timeout_s} s"
    return read_outcomes(output.decode(errors="replace"), names, end)


def read_outcomes(output: str, names: list[str], end: str) -> dict[str, Outcome]:
    """What the runner's output says of each test; `end` says how its process ended."""
    before, *records = output.split(MARK)
    outcomes = {}
    running, last_words = "", before
    for record in records:
        head, _, text = record.partition("\n")
        verdict, name = head.split(" ")
        if verdict == "begin":
            running, last_words = name, text
        else:
            outcomes[name] = Outcome(verdict == "ok", with_source(last_words))
            running, last_words = "", text
    last_words = with_source(last_words)
    if running:
        outcomes[running] = Outcome(False, f"{last_words}\n{end} in this test")
    not_run = Outcome(False, f"{last_words}\nnot run: {end} {f'in {running}' if running else ''}")
    return {name: outcomes.get(name, not_run) for name in names}


def with_source(text: str) -> str:
    """The text with the source line under each line of MicroPython's tracebacks."""

    def add_source(match: re.Match[str]) -> str:
        source = linecache.getline(str(ROOT / match["file"]), int(match["line"])).strip()
        return f"{match[0]}\n    {source}" if source else match[0]

    return re.sub(r'^  File "(?P<file>.+)", line (?P<line>\d+).*', add_source, text, flags=re.M)
