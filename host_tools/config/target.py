"""The board that a build is for, as the toolchain reads the key `board` of its configuration."""

from collections.abc import Collection
from dataclasses import dataclass

from host_tools.config.boards import HEAP_KEY, MACHINE_CODES, ROOM_KEY, USUAL_HEAP_BYTES
from host_tools.raftlib import CLIENT

PAGE_KEY = "page"
TLS_KEY = "tls"


@dataclass(frozen=True)
class Target:
    """All that a board's files and its memory plan depend on, beside its app."""

    is_client: bool = False
    has_small_heap: bool = False  # It has no PSRAM.
    heap_bytes: int = USUAL_HEAP_BYTES  # This counts only without PSRAM.
    chosen_room_kb: int = 0  # It is 0 if cluster.toml leaves the capacity open.
    machine_code: str = ""  # It is one of boards.MACHINE_CODES, or empty for none.
    has_romfs: bool = False
    is_released: bool = False  # Bluetooth's memory is released.
    uses_espnow: bool = False
    is_offline: bool = False  # It joins no Wi-Fi.
    uses_tls: bool = False  # It is a client board that leaves a part of its heap to TLS.
    uses_lease: bool = False
    has_page: bool = False
    has_led: bool = False
    has_usb_console: bool = False
    has_watchdog: bool = False
    sets_cpu_mhz: bool = False

    @classmethod
    def parse(cls, keys: Collection[str]) -> "Target":
        """Only the keys of the configuration count. Two of them end in a number."""
        return cls(
            is_client=CLIENT in keys,
            has_small_heap="small_heap" in keys,
            heap_bytes=_number(keys, HEAP_KEY, USUAL_HEAP_BYTES),
            chosen_room_kb=_number(keys, ROOM_KEY, 0),
            machine_code=min(set(keys) & set(MACHINE_CODES.values()), default=""),
            has_romfs="romfs" in keys,
            is_released="released" in keys,
            uses_espnow="espnow" in keys,
            is_offline="offline" in keys,
            uses_tls=TLS_KEY in keys,
            uses_lease="lease" in keys,
            has_page=PAGE_KEY in keys,
            has_led="led" in keys,
            has_usb_console="usb" in keys,
            has_watchdog="watchdog_ms" in keys,
            sets_cpu_mhz="cpu_mhz" in keys,
        )


def _number(keys: Collection[str], prefix: str, default: int) -> int:
    numbers = [int(key.removeprefix(prefix)) for key in keys if key.startswith(prefix)]
    return max(numbers, default=default)
