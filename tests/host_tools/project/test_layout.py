"""The layout of the firmware's files (manual/architecture.md)."""

import re
from collections import Counter

from host_tools.folders import FIRMWARE
from host_tools.toolchain.firmware.linked_firmware import flat


def test_no_two_modules_get_the_same_name_on_a_board():
    files = (file.relative_to(FIRMWARE) for file in FIRMWARE.glob("*/**/[a-z]*.py"))
    names = Counter(flat(".".join(file.with_suffix("").parts)) for file in files)

    assert "raft.status" in names
    assert [name for name, count in names.items() if count > 1] == []


def test_each_module_that_is_unloaded_exists():
    """Unloading a module under the name that it had before a move does nothing, and leaks it."""
    source = "".join(file.read_text("utf-8") for file in FIRMWARE.glob("*/**/*.py"))
    call = r'\b(?:unload|forget)\("([\w.]+)", '
    named = re.findall(call + r'"(\w+)"', source)
    for names, package in re.findall(r"for \w+ in \((.*)\):\s+" + call, source):
        named += [(package, name) for name in re.findall(r"\w+", names)]
    files = [FIRMWARE / package.replace(".", "/") / f"{name}.py" for package, name in named]

    assert ("board.ota", "orders") in named
    assert [file for file in files if not file.exists()] == []
