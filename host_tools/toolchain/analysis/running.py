"""Estimates the heap that a running node takes beside its linked files: tasks, objects, names.

The figures fit what leaders with several apps had in use on emulated chips (manual/firmware.md).
"""

import ast
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from host_tools.toolchain.analysis import conflicts
from host_tools.toolchain.analysis.expressions import Evaluator

NODE_BYTES = 3_200  # mostly the names that code loaded on demand leaves behind
SCHEDULING_BYTES = 2_300  # once: the table of jobs, and the classes and names of their code
SCHEDULE_BYTES = 2_800  # each: its two tasks, its lock, its record, its view and its session
CLOCK_BYTES = 2_600  # the tasks that share the time and query a server
OUTPUT_BYTES = 200
TASK_BYTES = 500  # Each reading has one, and all of them two more.


def heap_bytes(sources: Mapping[str, Path], parts: Collection[str], has_clock: bool) -> int:
    """sources: the app's files, by their paths on a board. parts: of the API that it uses."""
    total = NODE_BYTES + CLOCK_BYTES * has_clock
    methods = list(called_methods(sources))
    if "schedule" in parts:
        total += SCHEDULING_BYTES + SCHEDULE_BYTES * max(1, methods.count("schedule"))
    if "reading" in parts:
        total += TASK_BYTES * (2 + methods.count("reading"))
    if "output" in parts:
        total += OUTPUT_BYTES * methods.count("output")
    return total


def called_methods(sources: Mapping[str, Path]) -> Iterator[str]:
    """The name in each call of a method. A constant loop is unrolled."""
    trees = {path: conflicts.parsed(file) for path, file in sources.items()}
    evaluator = Evaluator(trees, {})
    for path, tree in trees.items():
        for call, _ in evaluator.calls(path, tree, {}):
            if isinstance(call.func, ast.Attribute):
                yield call.func.attr
