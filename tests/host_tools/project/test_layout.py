"""The layout of the firmware's files (manual/architecture.md)."""

from collections import Counter

from host_tools.folders import FIRMWARE
from host_tools.toolchain.firmware.linked_firmware import flat


def test_no_two_modules_get_the_same_name_on_a_board():
    files = (file.relative_to(FIRMWARE) for file in FIRMWARE.glob("*/**/[a-z]*.py"))
    names = Counter(flat(".".join(file.with_suffix("").parts)) for file in files)

    assert "raft.status" in names
    assert [name for name, count in names.items() if count > 1] == []
