"""Drops random conditions of the scheduler, one at a time, and counts those that quick tests catch.

    python -m tests.product.dropped SEED [COUNT]

A condition is an operand of `and` or `or`, or the test of an `if`, whose branch is then never
taken. The sources are edited in place and restored, so run nothing else in this checkout meanwhile.
"""

import ast
import subprocess
import sys
from random import Random

from host_tools.folders import FIRMWARE

PACKAGES = "daytime", "locks", "schedules"
FLAGS = "TYPE_CHECKING", "MAY_USE_CLOCK"  # which only tools act on
UNIT_TESTS = [f"tests/firmware/{name}" for name in PACKAGES]
SCENES = [
    f"tests/product/test_{name}.py"
    for name in ("schedules", "rules", "wrong_times", "time_of_day", "jobs", "generated")
]
STAGES = (UNIT_TESTS, 60), (SCENES, 600)  # the cheaper first, each with its timeout in seconds


def conditions(path):
    """Yields each condition, with the constant that takes its place."""
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.BoolOp):
            yield from ((path, one, isinstance(node.op, ast.And)) for one in node.values)
        elif isinstance(node, ast.If | ast.IfExp) and not isinstance(node.test, ast.BoolOp):
            yield path, node.test, False


def passes(tests, timeout_s):
    chosen = ["-m", "not slow", "-k", "not micropython and not linked"]
    command = [sys.executable, "-B", "-m", "pytest", "-xq", "--tb=no", *chosen, *tests]
    try:
        status = subprocess.run(command, capture_output=True, timeout=timeout_s).returncode
    except subprocess.TimeoutExpired:
        return False
    assert status in (0, 1, 2), "pytest couldn't run"
    return status == 0


def is_caught(path, node, constant):
    source = path.read_bytes()
    lines = source.splitlines(keepends=True)
    start = sum(map(len, lines[: node.lineno - 1])) + node.col_offset
    end = sum(map(len, lines[: node.end_lineno - 1])) + node.end_col_offset
    try:
        path.write_bytes(b"%s%r%s" % (source[:start], constant, source[end:]))
        return not all(passes(*stage) for stage in STAGES)
    finally:
        path.write_bytes(source)


def main(seed, count=30):
    paths = [path for name in PACKAGES for path in sorted(FIRMWARE.glob(f"raft/app/{name}/*.py"))]
    found = [one for path in paths for one in conditions(path) if ast.unparse(one[1]) not in FLAGS]
    assert all(passes(*stage) for stage in STAGES), "the tests fail with no condition dropped"
    caught = 0
    for path, node, constant in Random(seed).sample(found, count):
        caught += (result := is_caught(path, node, constant))
        word = "caught" if result else "MISSED"
        print(f"{word} {path.name}:{node.lineno} {ast.unparse(node)} -> {constant}", flush=True)
    print(f"{caught} of {count} were caught; the packages have {len(found)} conditions")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
