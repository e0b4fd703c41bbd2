"""The short form of boards/ageing.py, and the faults that it has to find."""

import shutil

import pytest

from host_tools.config.model import WIFI
from host_tools.raftlib import FIRMWARE
from host_tools.toolchain import building
from host_tools.toolchain.firmware import cache, linked_firmware
from tests.boards.ageing import APPS, ROUND, aged

pytestmark = pytest.mark.slow

# By the resource that then grows: a file, a text in it, and its replacement
FAULTS = {
    "nvs_handles": ("board/storage/checkpoint.py", "nvs.commit()", "esp32.NVS(NAMESPACE).commit()"),
    "timer_starts": (
        "board/app/guard.py",
        "await super().take()",
        "await super().take(); guard._timer.init(period=TIMER_MS, callback=guard._on_timer)",
    ),
    "heap_used": ("raft/app/runner.py", "return runner.discard(self)", "return"),
}


@pytest.mark.parametrize("link", APPS)
def test_nothing_grows_with_the_cycles(tmp_path, link):
    assert aged(tmp_path, link, 4 * ROUND).problems() == []


def test_each_leak_is_found_when_it_is_put_back(tmp_path, monkeypatch, request):
    firmware = shutil.copytree(FIRMWARE, tmp_path / "firmware")
    for path, right, wrong in FAULTS.values():
        text = (firmware / path).read_text("utf-8")
        assert right in text
        (firmware / path).write_text(text.replace(right, wrong), "utf-8")
    monkeypatch.setattr(linked_firmware, "FIRMWARE", firmware)
    monkeypatch.setattr(cache, "_linked", linked_firmware.build)
    building.forget()
    request.addfinalizer(building.forget)

    # In a smaller heap the leak ends in a restart, which also resets the other counts.
    problems = aged(tmp_path, WIFI, ROUND, is_released=True).problems()

    assert {problem.split()[0] for problem in problems} >= FAULTS.keys()
