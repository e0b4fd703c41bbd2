"""The files of a local node's chip."""

from host_tools.local.runtime import process
from host_tools.virtual import config, system
from host_tools.virtual.hardware.chip import WDT_RESET


def test_rtc_memory_outlives_the_watchdog_in_a_file_that_is_never_truncated(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(config, "home", f"{tmp_path}/")
    monkeypatch.setattr(process, "_chips", [])
    monkeypatch.setattr(system, "kill_after", lambda ms: None)
    chip = process.chip()
    chip.reset_after(8000)
    chip.rtc_memory(bytes(300))

    chip.rtc_memory(b"short ")

    chip.cause = WDT_RESET
    assert chip.load_rtc() == b"short "
    assert (tmp_path / process.RTC_FILE).stat().st_size > 300
