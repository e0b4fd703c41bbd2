"""The modules `machine`, `esp32` and `network` of one boot: as much as the firmware uses."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from types import ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any

from host_tools.simulation.flash import Partition
from host_tools.simulation.loop import Halt
from host_tools.simulation.system import HEAP_BYTES, module

if TYPE_CHECKING:
    from host_tools.simulation.boot import Boot

PWRON_RESET, HARD_RESET, WDT_RESET, DEEPSLEEP_RESET = 1, 2, 3, 4
NOT_FOUND = -0x1102  # as `esp32.NVS` raises it
JOIN_MS = 300
IDLE, CONNECTING, GOT_IP, NO_AP_FOUND = 1000, 1001, 1010, 201


def stand_ins(boot: Boot) -> dict[str, Callable[[], Any]]:
    return {make.__name__[1:]: partial(make, boot) for make in (_machine, _esp32, _network)}


def _machine(boot: Boot) -> ModuleType:
    def reset(cause: int, ms: int = 0) -> None:
        boot.check()
        boot.board.reset(cause, ms)
        raise Halt

    def memory(data: bytes | None = None) -> bytes | None:
        if data is None:
            return boot.board.rtc
        if not boot.loop.is_closed():
            boot.board.rtc = bytes(data)
        return None

    return module(
        "machine", PWRON_RESET=PWRON_RESET, HARD_RESET=HARD_RESET, WDT_RESET=WDT_RESET,
        DEEPSLEEP_RESET=DEEPSLEEP_RESET, reset=partial(reset, HARD_RESET),
        deepsleep=partial(reset, DEEPSLEEP_RESET), reset_cause=lambda: boot.cause,
        unique_id=lambda: bytes((2, 0, 0, 0, 0, boot.board.id)),
        RTC=lambda: SimpleNamespace(memory=memory), WDT=partial(Watchdog, boot),
        Timer=type("Timer", (Timer,), {"_boot": boot}), Pin=type("Pin", (Pin,), {"_boot": boot}),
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
        boot.watchdog_at = boot.loop.now() + self._timeout_ms
        boot.board.timeline.at(boot.watchdog_at, self._bite, boot.watchdog_at)

    def _bite(self, due: int) -> None:
        if self._boot.watchdog_at == due and not self._boot.loop.is_closed():
            self._boot.loop.busy_until = due  # it ends a stall
            self._boot.board.reset(WDT_RESET)


class Timer:
    """Its callback runs between steps and in `time.sleep`, but not while `Boot.block` lasts."""

    ONE_SHOT, PERIODIC = 0, 1
    _boot: Boot

    def __init__(self, id: int, **settings: Any) -> None:
        self._id = id
        self.due = 0
        if settings:
            self.init(**settings)

    def init(
        self, *, callback: Callable[[Timer], object], mode: int = PERIODIC, period: int = 1000
    ) -> None:
        self._boot.check()
        self._callback, self._mode = callback, mode
        self._period_ms = max(1, round(period / self._boot.loop.rate))
        self._boot.timers[self._id] = self
        self._schedule()

    def deinit(self) -> None:
        self._boot.timers.pop(self._id, None)

    def run_if_due(self) -> None:
        boot = self._boot
        if self.due <= boot.loop.now() and boot.timers.get(self._id) is self:
            self._schedule() if self._mode == self.PERIODIC else self.deinit()
            try:
                self._callback(self)
            except (Exception, KeyboardInterrupt) as e:  # MicroPython prints it, and continues
                boot.print_exception(e)

    def _schedule(self) -> None:
        self.due = self._boot.loop.now() + self._period_ms
        self._boot.board.timeline.at(self.due, self._expire, self.due)

    def _expire(self, due: int) -> None:
        loop, timeline = self._boot.loop, self._boot.board.timeline
        if due != self.due or loop.is_closed():
            return
        if loop.busy_until > timeline.now:
            timeline.at(loop.busy_until, self._expire, due)
        else:
            with suppress(Halt):
                self.run_if_due()


class Pin:
    """An output drives `Board.pins`; an input reads it, and is high by default."""

    IN, OUT, PULL_DOWN, PULL_UP = 1, 3, 1, 2
    _boot: Boot

    def __init__(
        self, id: int, mode: int = -1, pull: int | None = None, *, value: int | None = None
    ) -> None:
        self._id = id
        if value is not None or mode == self.OUT:
            self.value(self._boot.board.pins.get(id, 0) if value is None else value)

    def value(self, level: object = None) -> int | None:
        if level is None:
            return self._boot.board.pins.get(self._id, 1)
        self._boot.check()
        self._boot.board.pins.drive(self._id, int(bool(level)), self._boot.loop.now())
        return None

    __call__ = value

    def on(self) -> None:
        self.value(1)

    def off(self) -> None:
        self.value(0)


def _esp32(boot: Boot) -> ModuleType:
    def stall(ms: int) -> None:
        boot.check()
        if "flash" in boot.board.habits:
            boot.block(ms)

    def find(type: int, label: str) -> list[Partition]:
        return [Partition(boot.board.flash, stall)] if label == "raft" else []

    return module(
        "esp32", Partition=SimpleNamespace(TYPE_DATA=1, find=find), NVS=partial(Nvs, boot),
        HEAP_DATA=4, idf_heap_info=lambda capabilities: [(HEAP_BYTES,) * 4],
    )  # fmt: skip


class Nvs:
    """Changes last once they are committed."""

    def __init__(self, boot: Boot, namespace: str) -> None:
        self._boot = boot
        self._namespace = namespace
        self._values = dict(boot.board.nvs.get(namespace, {}))

    def set_i32(self, key: str, value: int) -> None:
        self._values[key] = value

    def set_blob(self, key: str, value: bytes) -> None:
        self._values[key] = bytes(value)

    def get_i32(self, key: str) -> Any:
        if key not in self._values:
            raise OSError(NOT_FOUND, "ESP_ERR_NVS_NOT_FOUND")
        return self._values[key]

    def get_blob(self, key: str, buffer: bytearray) -> int:
        value = self.get_i32(key)
        buffer[: len(value)] = value
        return len(value)

    def commit(self) -> None:
        self._boot.check()
        self._boot.board.nvs[self._namespace] = dict(self._values)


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

    def config(self, pm: int | None = None, **settings: object) -> None:
        if pm == self.PM_NONE:
            self._boot.is_saving = False

    def connect(self, ssid: str, password: str, bssid: bytes | None = None) -> None:
        self._status = CONNECTING
        self._boot.board.timeline.at(self._boot.loop.now() + JOIN_MS, self._join, self._attempts)

    def disconnect(self) -> None:
        self._attempts += 1
        self._status = IDLE
        self._boot.has_link = False

    def isconnected(self) -> bool:
        return self._boot.has_link

    def status(self, what: str | None = None) -> int:
        if what == "rssi":
            return -55
        return NO_AP_FOUND if self._status == GOT_IP and not self.isconnected() else self._status

    def ifconfig(self) -> tuple[str, str, str, str]:
        return self._boot.board.host, "255.255.255.0", "10.0.0.254", "10.0.0.254"

    def _join(self, attempt: int) -> None:
        if attempt == self._attempts:
            self._boot.has_link = self._boot.board.is_in_range()
            self._status = GOT_IP if self._boot.has_link else NO_AP_FOUND
