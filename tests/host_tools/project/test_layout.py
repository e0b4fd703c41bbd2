"""The layout of the firmware's files (design/architecture.md)."""

from collections import Counter

from host_tools.folders import FIRMWARE
from host_tools.toolchain.firmware.module_names import flat
from host_tools.toolchain.linker import firmware_names


def test_no_two_modules_get_the_same_name_on_a_board():
    files = (file.relative_to(FIRMWARE) for file in FIRMWARE.glob("*/**/[a-z]*.py"))
    names = Counter(flat(".".join(file.with_suffix("").parts)) for file in files)

    assert "raft.udp" in names
    assert [name for name, count in names.items() if count > 1] == []


def test_only_internal_on_demand_modules_get_short_names():
    package, _, short = flat("raft.node.report.status").partition(".")

    assert package == "raft" and len(short) <= 4 and short in firmware_names()
    assert flat("from raft.node.report import status as a") == f"from raft import {short} as a"
    assert flat("board.versions raft.lock") == "board.versions raft.lock"
    assert flat("raft.node.node raft.node.server.service") == "raft.node raft.service"
