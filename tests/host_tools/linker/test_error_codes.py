"""Linked errors carry numbers, which the host turns back into their texts."""

import subprocess
import sys
from pathlib import Path

from host_tools.toolchain import linker
from host_tools.toolchain.linker.passes import error_codes
from tests.host_tools.linker import running

PROGRAM = """
def fail(number):
    pair = number, "left"
    if number == 0:
        raise ValueError("there is nothing here at all")
    if number == 1:
        raise ValueError("only %d of them are there" % number)
    if number == 2:
        raise ValueError("%d of them are %s, not more" % (number, "here"))
    raise ValueError("%d of them have %s, not more" % pair)

for number in range(4):
    try:
        fail(number)
    except ValueError as e:
        print(e)
"""


def test_errors_are_read_as_they_were_written(tmp_path: Path) -> None:
    running.write(tmp_path, {"main": PROGRAM})
    linked = linker.link([tmp_path], {"main": ["main"]}, ["main:fail"])

    done = subprocess.run(
        [sys.executable, "-c", linked.sources["main"]], capture_output=True, text=True, check=True
    )

    assert "of them" not in done.stdout
    assert error_codes.read(done.stdout, linked.texts).splitlines() == [
        "there is nothing here at all",
        "only 1 of them are there",
        "2 of them are here, not more",
        "3 of them have left, not more",
    ]
