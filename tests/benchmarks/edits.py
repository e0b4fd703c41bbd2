"""The CPU time of `raftctl deploy --check` after each of ten one-line edits of the starter."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.support.project import starter_edits

KINDS = "esp32_generic", "esp32_psram"
EDITS = *starter_edits.SMALL_EDITS, starter_edits.NEW_PART


def check_cpu_s(folder: Path, kind: str, line: str) -> float:
    file = starter_edits.project(folder, kind, line)
    before = os.times()
    subprocess.run(
        [Path(sys.executable).with_name("raftctl"), "deploy", "--check", "--cluster", file],
        env={**os.environ, "XDG_CACHE_HOME": str(folder / "cache")},
        capture_output=True,
        check=True,
    )
    after = os.times()
    return (
        after.children_user + after.children_system - before.children_user - before.children_system
    )


def measure() -> dict[str, float]:
    figures = {}
    for kind in KINDS:
        with tempfile.TemporaryDirectory() as folder:
            figures[f"edits.{kind}.first_cpu_s"] = check_cpu_s(Path(folder), kind, "")
            times = sorted(check_cpu_s(Path(folder), kind, line) for line in EDITS)
        figures[f"edits.{kind}.p90_cpu_s"] = times[len(times) * 9 // 10 - 1]
        figures[f"edits.{kind}.max_cpu_s"] = times[-1]
    return figures
