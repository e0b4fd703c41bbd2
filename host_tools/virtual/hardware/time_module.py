"""The module `time`."""

from host_tools.virtual.habits import TICKS_PERIOD, ticks_diff
from host_tools.virtual.hardware.arguments import integer
from host_tools.virtual.hardware.chip import Chip
from host_tools.virtual.hardware.clocks import Calendar


def ticks_add(ticks: int, delta: int) -> int:
    if abs(integer(delta)) >= TICKS_PERIOD // 2:
        raise OverflowError("ticks interval overflow")
    return (ticks + delta) % TICKS_PERIOD


def attributes(chip: Chip, ticks_ms, ticks_us, sleep) -> dict:
    """ticks_ms(), ticks_us(): below TICKS_PERIOD. sleep(seconds)."""
    return dict(
        Calendar(chip).functions(), ticks_ms=ticks_ms, ticks_us=ticks_us, ticks_cpu=ticks_us,
        ticks_add=ticks_add, ticks_diff=ticks_diff, sleep=sleep,
        sleep_ms=lambda ms: sleep(chip.integer(ms) / 1000),
        sleep_us=lambda us: sleep(chip.integer(us) / 1e6),
    )  # fmt: skip
