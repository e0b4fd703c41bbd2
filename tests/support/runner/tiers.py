"""Divides the tests into the quick ones, which `make test` runs, and the slow ones.

A test is quick unless it is marked `slow`; the marker `quick` exempts one test of a slow module.
The marker `slow_variants` leaves only the first case of a parametrized test quick. Repetitions
under any MicroPython but the first are slow. `--tier` selects one of the two tiers, but a slow test
still runs if the command line names it by a path or by `-k`.

`--sample`, which `.ci/run` uses, shortens the slow tier. It keeps the tests that sample.toml
selects, a part of each test's cases, every case with the last release's commit in its ID, a part of
the repetitions under further interpreters, and some random seeds (sample.py).
"""

import re
import tomllib
from collections import Counter
from pathlib import Path
from zlib import crc32

import pytest

from tests.support.interpreter import portable
from tests.support.interpreter.portable import LINKED, PortableFile
from tests.support.release import RELEASE_COMMIT

QUICK, SLOW, ALL = "quick", "slow", "all"

SAMPLED = 5  # one quick portable file in so many runs under each further interpreter
# These differ most between interpreters, so the sample has all of them.
ALWAYS = "tests/support/interpreter/", "tests/firmware/app/", "tests/firmware/state/"
CASES = 3  # Of a slow test's cases, the sample has the first, and then one in so many.
# The cases in these folders share one run, or cost little.
ALL_CASES = "tests/host_tools/dry_run/", "tests/stored/test_logs.py", "tests/support/"
SLOW_MODULE = re.compile(r"^pytestmark = (\[\s*)?pytest\.mark\.slow\b", re.MULTILINE)
SELECTION = Path(__file__).with_name("sample.toml")
# For each file that sample.toml lists, the names of the slow tests that the sample keeps
KEPT = {
    f"tests/{folder}/{file}": names
    for folder, files in tomllib.loads(SELECTION.read_text(encoding="utf-8")).items()
    for file, names in files.items()
}


def has_no_quick_test(file: Path) -> bool:
    """Whether the module's text marks all of it as slow, so that it needn't be imported."""
    text = file.read_text(encoding="utf-8", errors="replace")
    is_slow = portable.is_slow(file) or SLOW_MODULE.search(text)
    return bool(is_slow) and f"mark.{QUICK}" not in text


def is_declared_slow(item: pytest.Item) -> bool:
    """Whether its portable module says so, in place of a marker."""
    name = item.name.partition("[")[0]
    return portable.is_slow(item.path) or name in portable.slow_tests(item.path)


def is_further_variant(item: pytest.Item) -> bool:
    case = getattr(item, "callspec", None)
    return bool(case and any(case.indices.values()) and item.get_closest_marker("slow_variants"))


def is_marked_slow(item: pytest.Item) -> bool:
    is_exempt = item.get_closest_marker(QUICK) and not is_further_variant(item)
    return bool(item.get_closest_marker(SLOW)) and not is_exempt


def tier_of(item: pytest.Item, others: tuple[str, ...]) -> str:
    is_repetition = item.nodeid.endswith(tuple(f"[{name}]" for name in others))
    return SLOW if is_repetition or is_marked_slow(item) else QUICK


def is_in_sample(item: pytest.Item, others: tuple[str, ...], cases: Counter[str]) -> bool:
    """cases: counts the slow cases of each test that have come before."""
    file, _, test = item.nodeid.partition("::")
    if RELEASE_COMMIT in test or test in KEPT.get(file, ()):
        return True
    if is_marked_slow(item):
        name = test.partition("[")[0]
        if file in KEPT and name not in KEPT[file]:
            return False
        if hasattr(item, "callspec") and not file.startswith(ALL_CASES):
            cases[f"{file}::{name}"] += 1
            return cases[f"{file}::{name}"] % CASES == 1
    if isinstance(item.parent, PortableFile) and not file.startswith(ALWAYS):
        for turn, name in enumerate(others):
            if name != LINKED and item.nodeid.endswith(f"[{name}]"):
                return not portable.is_slow(item.path) and crc32(file.encode()) % SAMPLED == turn
    return True


def is_named(config: pytest.Config) -> bool:
    """Whether the command line names tests, by a path or by `-k`."""
    return config.args_source == pytest.Config.ArgsSource.ARGS or bool(config.getoption("keyword"))


def is_quick_run(config: pytest.Config) -> bool:
    """Whether this run selects the quick tier, as `make test` does unless it is given names."""
    return config.getoption("tier") == QUICK and not is_named(config)


def may_skip_modules(config: pytest.Config) -> bool:
    """With `--lf`, a slow failure must be collected, or pytest would run all other tests."""
    return is_quick_run(config) and not config.getoption("lf", False)


def select(config: pytest.Config, items: list[pytest.Item], others: tuple[str, ...]) -> None:
    """Remove the unwanted tests from `items`. `others` names all MicroPythons but the first."""
    tier = config.getoption("tier")
    if tier == QUICK and not is_quick_run(config):
        tier = ALL
    kept, left_out, cases = [], [], Counter[str]()
    for item in items:
        is_wanted = tier in (ALL, tier_of(item, others))
        if config.getoption("sample"):
            is_wanted &= is_in_sample(item, others, cases)
        (kept if is_wanted else left_out).append(item)
    items[:] = kept
    config.hook.pytest_deselected(items=left_out)
