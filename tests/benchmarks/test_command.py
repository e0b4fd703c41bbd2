"""`make bench` starts: no other test imports the module that lists the benchmarks."""

import re

from host_tools.folders import MANUAL_FOLDER
from tests.benchmarks.__main__ import BENCHMARKS


def test_it_has_every_benchmark_that_its_page_names() -> None:
    page = (MANUAL_FOLDER / "benchmarks.md").read_text("utf-8")
    named = set(re.findall(r"\| `(\w+)` \|", page))

    assert "elections" in named and named <= BENCHMARKS.keys()
