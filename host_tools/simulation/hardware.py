"""The chip of one boot: virtual time, the board's storage, and the simulated network."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from host_tools.simulation.flash import Partition
from host_tools.simulation.loop import Halt, Running
from host_tools.simulation.system import module
from host_tools.virtual.hardware import modules, radio
from host_tools.virtual.hardware.chip import DEEPSLEEP_RESET, WDT_RESET, Alarm, Chip
from host_tools.virtual.hardware.esp32_module import Nvs
from host_tools.virtual.hardware.network_module import Station

if TYPE_CHECKING:
    from host_tools.simulation.boot import Boot

__all__ = ["Nvs", "Station"]  # for tests that count their calls

IDF_BYTES = 24_000  # free in ESP-IDF's heap, beside a node with a loan
FOR_EVER_MS = 1 << 60
EPOCH_UTC = 946_684_800  # 2000-01-01, from which a board's calendar counts
# Faults of a radio. The first two end when it joins again, and the others only with a reset.
DEAF, NO_ADDRESS, WEDGED, NO_JOIN = RADIO_FAULTS = "deaf", "no_address", "wedged", "no_join"


class BootChip(Chip):
    """Its callbacks run between steps and in `time.sleep`, but not while `Boot.block` lasts."""

    PRINTED = Exception, KeyboardInterrupt
    NETWORK = "255.255.255.0", "10.0.0.254", "10.0.0.254"

    def __init__(self, boot: Boot) -> None:
        board = boot.board
        super().__init__(board.circuit, board.spec, bytes((2, 0, 0, 0, 0, board.id)))
        self.cause, self.wake_reason = boot.cause, board.wake_reason
        self._boot = boot
        self.rate = boot.loop.rate
        self.JOIN_MS = boot.board.join_ms

    def now(self) -> int:
        return self._boot.loop.now()

    def real_time(self) -> float:
        return self._boot.board.timeline.start_utc - EPOCH_UTC + self.now() / 1000

    def sleep(self, ms: int) -> None:
        self._boot.sleep(ms)

    def print_exception(self, error: BaseException) -> None:
        self._boot.print_exception(error)

    def rtc_memory(self, data: bytes | None) -> bytes | None:
        if data is None:
            return self._boot.board.rtc
        if not self._boot.loop.is_closed():
            self._boot.board.rtc = data
        return None

    def reset(self, cause: int, after_ms: int = 0) -> None:
        self.check()
        self._boot.board.reset(cause, after_ms)
        raise Halt

    def deep_sleep(self, ms: int) -> None:
        self.reset(DEEPSLEEP_RESET, ms or FOR_EVER_MS)

    def reset_after(self, ms: int) -> None:
        boot = self._boot
        boot.check()
        if not boot.loop.is_clock_stopped:
            boot.watchdog_at = boot.loop.now() + round(ms / boot.loop.rate)
            boot.board.timeline.at(boot.watchdog_at, self._bite, boot.watchdog_at)

    def nvs_get(self, namespace: str, key: str) -> int | bytes | None:
        return self._boot.board.nvs.get(namespace, {}).get(key)

    def nvs_put(self, namespace: str, key: str, value: int | bytes | None) -> None:
        self.check()
        nvs = self._boot.board.nvs
        nvs[namespace] = nvs.get(namespace, {}) | {key: value}
        if value is None:
            del nvs[namespace][key]

    def partitions(self, is_wanted: Callable[..., bool]) -> list[Partition]:
        log = Partition(self._boot.board.flash, self._wait_for_flash)
        return [log] if is_wanted(log.label, log.kind) else []

    def idf_heap(self) -> list[tuple[int, int, int, int]]:
        free = max(0, self._boot.idf_free)
        return [(IDF_BYTES, free, free, free)]

    def take_idf(self, size: int) -> None:
        self._boot.idf_free -= size

    def link_failure(self) -> int:
        can_join = NO_JOIN not in self._boot.radio_faults and self._boot.board.is_in_range()
        return 0 if can_join else radio.NO_AP_FOUND

    def address(self) -> str:
        return radio.NO_ADDRESS if NO_ADDRESS in self._boot.radio_faults else self._boot.board.host

    def on_radio(self, event: str) -> None:
        if event == "left":
            self._boot.radio_faults -= {DEAF, NO_ADDRESS}
        elif event == "joining" and not self._boot.loop.is_closed():
            self.radio.reason = 0  # attempts take no scan here, so the last failure hides none
            self._boot.board.timeline.at(self.now() + self.JOIN_MS, self.radio.poll)

    def is_online(self) -> bool:
        return self._boot.board.has_router and not self._boot.board.is_deaf()

    def check(self) -> None:
        self._boot.check()

    def level(self, pin: int) -> int | None:
        return self._boot.board.pins.get(pin)

    def drive(self, pin: int, level: int | None) -> None:
        self.check()
        self._boot.board.pins.drive(pin, level, self.now())

    def stop_clock(self) -> None:
        self._boot.stop_clock()

    def on_alarm(self, alarm: Alarm) -> None:
        self._boot.board.timeline.at(alarm.due, self._expire, alarm, alarm.due)

    def on_edge(self, pin: int, level: int) -> None:
        if self._boot.loop.is_closed():
            self._boot.board.wake_if_due(self)
        else:
            super().on_edge(pin, level)

    def _bite(self, due: int) -> None:
        if self._boot.watchdog_at == due and not self._boot.loop.is_closed():
            self._boot.loop.busy_until = due  # it ends a stall
            self._boot.board.reset(WDT_RESET)

    def _wait_for_flash(self, ms: int) -> None:
        self.check()
        if "flash" in self._boot.board.habits:
            self._boot.block(ms)

    def _expire(self, alarm: Alarm, due: int) -> None:
        loop, timeline = self._boot.loop, self._boot.board.timeline
        if due != alarm.due or loop.is_closed():
            return
        if loop.busy_until > timeline.now:
            timeline.at(loop.busy_until, self._expire, alarm, due)
        else:
            with suppress(Halt), Running(loop):
                alarm.run_if_due()


def stand_ins(boot: Boot) -> dict[str, Callable[[], Any]]:
    found = modules.attributes(boot.chip)
    return {name: partial(module, name, **found[name]) for name in found}
