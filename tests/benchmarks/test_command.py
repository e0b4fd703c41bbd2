"""`make bench` has each argument on its page, and names the goals that it misses."""

import re
from pathlib import Path

import pytest

from tests.benchmarks import __main__ as bench


def test_its_page_has_each_benchmark_and_no_other() -> None:
    page = Path(__file__).with_name("benchmarks.md").read_text("utf-8")
    rows = re.findall(r"\| `(\w+)` \|", page)
    sections = re.findall(r"`make bench ARGS=(\w+)`", page)

    assert {*rows, *sections} == bench.BENCHMARKS.keys()


def test_each_goal_belongs_to_a_benchmark() -> None:
    assert {bench.benchmark_of(goal) for goal in bench.TARGETS} <= bench.BENCHMARKS.keys()


@pytest.mark.parametrize(
    ("name", "figures", "last_lines"),
    [
        ("wire", {"wire.heartbeat_bytes": 48}, ["Goals met: 1 of 1."]),
        ("littlefs", {"littlefs.bytes": 2200}, ["These benchmarks have no goals."]),
        (
            "processes",
            {"failover.median_ms": 12345.6, "failover.p99_ms": 300},
            [
                "Goals met: 1 of 3.",
                "  MISSED failover.median_ms: 12,346 exceeds 230",
                "  not measured: commit.cpython.round_trips",
            ],
        ),
    ],
)
def test_it_ends_with_the_goals_and_succeeds_even_if_it_misses_one(
    name: str,
    figures: dict[str, float],
    last_lines: list[str],
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setitem(bench.BENCHMARKS, name, lambda: figures)
    monkeypatch.setattr(bench, "PROJECT", tmp_path)
    monkeypatch.setattr(bench, "OUTPUT", tmp_path / "bench.json")
    monkeypatch.setattr("sys.argv", ["bench", name])

    assert bench.main() == 0
    assert capsys.readouterr().out.splitlines()[-len(last_lines) :] == last_lines
