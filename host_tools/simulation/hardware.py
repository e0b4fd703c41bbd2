"""The hardware of one boot: the shared peripherals, and its resets, flash and radio."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from types import ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any

from host_tools.simulation.flash import Partition
from host_tools.simulation.loop import Halt, Running
from host_tools.simulation.system import module
from host_tools.virtual.hardware.chip import Alarm, Chip
from host_tools.virtual.hardware.circuit import NotImitated
from host_tools.virtual.wear import NVS_HANDLE_BYTES

if TYPE_CHECKING:
    from host_tools.simulation.boot import Boot

PWRON_RESET, HARD_RESET, WDT_RESET, DEEPSLEEP_RESET = 1, 2, 3, 4
NOT_FOUND = -0x1102  # as `esp32.NVS` raises it
JOIN_MS = 300
IDF_BYTES = 24_000  # free in ESP-IDF's heap, beside a node with a loan
FOR_EVER_MS = 1 << 60
BEGIN_S = 820_540_800  # 2026-01-01, from 2000 on: the date at which a simulation begins
IDLE, CONNECTING, GOT_IP, NO_AP_FOUND = 1000, 1001, 1010, 201
# Faults of a radio. The first two end when it joins again, and the others only with a reset.
DEAF, NO_ADDRESS, WEDGED, NO_JOIN = RADIO_FAULTS = "deaf", "no_address", "wedged", "no_join"


class BootChip(Chip):
    """Its callbacks run between steps and in `time.sleep`, but not while `Boot.block` lasts."""

    PRINTED = Exception, KeyboardInterrupt

    def __init__(self, boot: Boot) -> None:
        super().__init__(boot.board.circuit)
        self._boot = boot
        self.rate = boot.loop.rate

    def now(self) -> int:
        return self._boot.loop.now()

    def real_time(self) -> float:
        return BEGIN_S + self.now() / 1000

    def sleep(self, ms: int) -> None:
        self._boot.sleep(ms)

    def print_exception(self, error: BaseException) -> None:
        self._boot.print_exception(error)

    def rtc_memory(self, data: bytes | None) -> bytes | None:
        if data is None:
            return self._boot.board.rtc
        if not self._boot.loop.is_closed():
            self._boot.board.rtc = data.encode() if isinstance(data, str) else bytes(data)
        return None

    def has_link(self) -> bool:
        return self._boot.has_link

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
    own = {name: partial(module, name, **found) for name, found in boot.peripherals.items()}
    del own["time"]
    return own | {make.__name__[1:]: partial(make, boot) for make in (_machine, _esp32, _network)}


def _machine(boot: Boot) -> ModuleType:
    def reset(cause: int, ms: int = 0) -> None:
        boot.check()
        boot.board.reset(cause, ms)
        raise Halt

    def deepsleep(time_ms: int = 0) -> None:
        reset(DEEPSLEEP_RESET, time_ms or FOR_EVER_MS)

    return module(
        "machine", PWRON_RESET=PWRON_RESET, HARD_RESET=HARD_RESET, WDT_RESET=WDT_RESET,
        DEEPSLEEP_RESET=DEEPSLEEP_RESET, reset=partial(reset, HARD_RESET), deepsleep=deepsleep,
        soft_reset=partial(reset, HARD_RESET), reset_cause=lambda: boot.cause,
        unique_id=lambda: bytes((2, 0, 0, 0, 0, boot.board.id)), WDT=partial(Watchdog, boot),
        **boot.peripherals["machine"],
    )  # fmt: skip


class Watchdog:
    """A board has one: a later object replaces the timeout, and nothing switches it off."""

    def __init__(self, boot: Boot, id: int = 0, timeout: int = 5000) -> None:
        self._boot = boot
        self._timeout_ms = round(timeout / boot.loop.rate)
        self.feed()

    def feed(self) -> None:
        boot = self._boot
        boot.check()
        if boot.loop.is_clock_stopped:
            return
        boot.watchdog_at = boot.loop.now() + self._timeout_ms
        boot.board.timeline.at(boot.watchdog_at, self._bite, boot.watchdog_at)

    def _bite(self, due: int) -> None:
        if self._boot.watchdog_at == due and not self._boot.loop.is_closed():
            self._boot.loop.busy_until = due  # it ends a stall
            self._boot.board.reset(WDT_RESET)


def _esp32(boot: Boot) -> ModuleType:
    def stall(ms: int) -> None:
        boot.check()
        if "flash" in boot.board.habits:
            boot.block(ms)

    def find(type: int, label: str) -> list[Partition]:
        return [Partition(boot.board.flash, stall)] if label == "raft" else []

    def heap_info(capabilities: int) -> list[tuple[int, int, int, int]]:
        free = max(0, boot.idf_free)
        return [(IDF_BYTES, free, free, free)]

    return module(
        "esp32", Partition=SimpleNamespace(TYPE_DATA=1, find=find), NVS=partial(Nvs, boot),
        HEAP_DATA=4, idf_heap_info=heap_info,
        **boot.peripherals["esp32"],
    )  # fmt: skip


class Nvs:
    """Changes last once they are committed. Each object takes some of the radio's memory."""

    def __init__(self, boot: Boot, namespace: str) -> None:
        self._boot = boot
        self._namespace = namespace
        self._changes: dict[str, Any] = {}
        boot.idf_free -= NVS_HANDLE_BYTES

    def set_i32(self, key: str, value: int) -> None:
        self._changes[key] = value

    def set_blob(self, key: str, value: bytes) -> None:
        self._changes[key] = bytes(value)

    def get_i32(self, key: str) -> Any:
        values = self._values()
        if key not in values:
            raise OSError(NOT_FOUND, "ESP_ERR_NVS_NOT_FOUND")
        return values[key]

    def get_blob(self, key: str, buffer: bytearray) -> int:
        value = self.get_i32(key)
        buffer[: len(value)] = value
        return len(value)

    def commit(self) -> None:
        self._boot.check()
        self._boot.board.nvs[self._namespace], self._changes = self._values(), {}

    def _values(self) -> dict[str, Any]:
        return self._boot.board.nvs.get(self._namespace, {}) | self._changes


def _network(boot: Boot) -> ModuleType:
    station = Station(boot)
    return module("network", STA_IF=0, WLAN=lambda interface=0: station, hostname=lambda name: None)


class Station:
    """`network.WLAN`. A link that was lost stays down until `connect` is called again."""

    PM_NONE = 0

    def __init__(self, boot: Boot) -> None:
        self._boot = boot
        self._is_active = False
        self._status = IDLE
        self._attempts = 0

    def active(self, on: bool | None = None) -> bool:
        if on is not None and on != self._is_active:
            self._is_active = on
            self._boot.is_saving = on and "powersave" in self._boot.board.habits
            self.disconnect()
        return self._is_active

    def config(self, name: str = "", *, pm: int | None = None, **settings: object) -> Any:
        if name == "mac":
            return bytes((2, 0, 0, 0, 0, self._boot.board.id))
        if name:
            raise NotImitated("network", f"WLAN.config({name!r})")
        if pm == self.PM_NONE:
            self._boot.is_saving = False
        return None

    def connect(self, ssid: str, password: str, bssid: bytes | None = None) -> None:
        self._status = CONNECTING
        self._boot.board.timeline.at(self._boot.loop.now() + JOIN_MS, self._join, self._attempts)

    def disconnect(self) -> None:
        self._attempts += 1
        self._status = IDLE
        self._boot.has_link = False
        self._boot.radio_faults -= {DEAF, NO_ADDRESS}

    def isconnected(self) -> bool:
        return self._boot.has_link

    def status(self, what: str | None = None) -> int:
        if what == "rssi":
            return -55
        return NO_AP_FOUND if self._status == GOT_IP and not self.isconnected() else self._status

    def ifconfig(self) -> tuple[str, str, str, str]:
        host = "0.0.0.0" if NO_ADDRESS in self._boot.radio_faults else self._boot.board.host
        return host, "255.255.255.0", "10.0.0.254", "10.0.0.254"

    def _join(self, attempt: int) -> None:
        if attempt == self._attempts:
            can_join = NO_JOIN not in self._boot.radio_faults
            self._boot.has_link = can_join and self._boot.board.is_in_range()
            self._status = GOT_IP if self._boot.has_link else NO_AP_FOUND
