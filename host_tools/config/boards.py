"""The kinds of boards: what `boards/NAME/` says of each (manual/configuration.md)."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from host_tools.config import board_settings, tomlfile
from host_tools.config.board_settings import MAX_PIN, BoardSettings
from host_tools.config.partitions import BoardFileError as BoardFileError
from host_tools.config.partitions import Partition, read_partitions
from host_tools.config.tomlfile import Table
from host_tools.folders import BOARDS
from host_tools.raftlib import interpreter, limits
from host_tools.virtual.hardware.specs import Spec

SMALL_HEAP_KB = 512  # below it a board has no PSRAM (firmware/raft/interpreter.py)
PSRAM_BYTES = SMALL_HEAP_KB * 1024
USUAL_HEAP_BYTES = interpreter.GROWN_BYTES  # of an ESP32 without PSRAM, if its radio is to work
# The heap of other chips without PSRAM. It starts with 64 KB where an ESP32's has 56
# (MICROPY_GC_INITIAL_HEAP_SIZE in ports/esp32/mpconfigport.h), and doubles once (design/esp32.md).
CHIP_HEAP_BYTES = {"esp32s3": 128_000, "esp32c3": 128_000, "esp32c6": 128_000}
HEAP_KEY = "heap_"  # in a board's configuration, followed by the bytes of a larger heap
ROOM_KEY = "room_"  # likewise, followed by the KB that cluster.toml gives keys and values
# Types of PSRAM
NO_PSRAM, QUAD, OCTAL = "none", "quad", "octal"
ANY_PSRAM = (NO_PSRAM, QUAD, OCTAL)
# Variants of MicroPython's generic builds that use PSRAM. The S3's own build uses quad PSRAM.
SPIRAM, SPIRAM_OCT = "SPIRAM", "SPIRAM_OCT"
VARIANTS = {"ESP32_GENERIC": SPIRAM, "ESP32_GENERIC_S3": SPIRAM_OCT}
BOARD_FILE = "board.toml"
PARTITIONS_FILE = "partitions.csv"

# Where the ROM loader of each chip wants the firmware image (esptool, BOOTLOADER_FLASH_OFFSET of
# its targets), of those with Wi-Fi.
FIRMWARE_OFFSETS = {
    "esp32": 0x1000,
    "esp32s2": 0x1000,
    "esp32s3": 0x0,
    "esp32c2": 0x0,
    "esp32c3": 0x0,
    "esp32c5": 0x2000,
    "esp32c6": 0x0,
}
# The machine code that MicroPython loads there (py/persistentcode.h)
MACHINE_CODES = {
    "esp32": "xtensawin",
    "esp32s2": "xtensawin",
    "esp32s3": "xtensawin",
    "esp32c2": "rv32imc",
    "esp32c3": "rv32imc",
    "esp32c5": "rv32imc",
    "esp32c6": "rv32imc",
}
# Those whose console MicroPython has on TinyUSB (CONFIG_USB_OTG_SUPPORTED)
USB_CONSOLES = ("esp32s2", "esp32s3")
MIN_CPU_MHZ = 120
FLASH_MB = (4, 8, 16, 32)
# As far as addresses of 24 bits reach, and the loaders in ROMs know no others
REACHED_BYTES = 16 << 20
NODE_STATE_KB = limits.STATE_KB  # what a node has unless told otherwise


@dataclass(frozen=True)
class Led:
    """kind: `plain`, `inverted` (it lights when its pin is low) or `rgb` (WS2812)."""

    pin: int
    kind: str


@dataclass(frozen=True)
class Board:
    """One kind of board.

    name: of its folder. chip: as esptool says it. flash_bytes: as much of its flash as is used.
    firmware_offset: where in the flash the firmware image goes (bytes). button: the pin of BOOT.
    micropython: the name of its firmware among MicroPython's downloads; tested: the versions that
    were seen to work on such a board.
    partitions: in the order of their offsets. The times are advice for `cluster.toml`.
    state_kb: its capacity for keys and values, if it has PSRAM. measured_bytes: the heap of one
    board without PSRAM (device/heaps.py); that of its chip until it is measured.
    tx_power_dbm: None leaves it to the firmware.
    by_name: it is used only when it is named, since its chip doesn't tell it from a generic kind.
    has_romfs: one board's MicroPython runs the node's code from flash (device/romfs.py).
    keep_bluetooth: `up` doesn't release Bluetooth's memory. is_released: whether one board has that
    memory released; None if that isn't known. cpu_mhz: None leaves MicroPython's 160.
    """

    name: str
    title: str
    chip: str
    flash_bytes: int
    firmware_offset: int
    led: Led | None
    button: int | None
    micropython: str
    tested: tuple[str, ...]
    heap_kb: int
    heartbeat_ms: int
    election_ms: tuple[int, int]
    watchdog_ms: int
    partitions: tuple[Partition, ...]
    state_kb: int = NODE_STATE_KB
    measured_bytes: int = USUAL_HEAP_BYTES
    tx_power_dbm: float | None = None
    by_name: bool = False
    has_romfs: bool = False
    keep_bluetooth: bool = False
    is_released: bool | None = None
    cpu_mhz: int | None = None

    @property
    def has_psram(self) -> bool:
        return self.heap_kb >= SMALL_HEAP_KB

    @property
    def variant(self) -> str:
        """Of its MicroPython build, such as SPIRAM; empty for a plain build."""
        return self.micropython.partition("-")[2]

    @property
    def psram(self) -> str:
        """NO_PSRAM, QUAD or OCTAL."""
        if not self.has_psram:
            return NO_PSRAM
        return OCTAL if self.variant == SPIRAM_OCT else QUAD

    @property
    def spec(self) -> Spec:
        """The pins and peripherals of its chip."""
        return Spec(self.chip, self.psram)

    def partition(self, name: str) -> Partition:
        return next(p for p in self.partitions if p.name == name)

    def with_settings(self, settings: BoardSettings) -> "Board":
        """The kind as `cluster.toml` changes it."""
        led_pin, led_kind = (self.led.pin, self.led.kind) if self.led else (None, "plain")
        own = BoardSettings(self.tx_power_dbm, led_pin, led_kind, self.button, self.keep_bluetooth)
        whole = settings.over(own)
        pin = _pin(whole.led_pin)
        led = None if pin is None else Led(pin, whole.led_kind or led_kind)
        return replace(
            self, tx_power_dbm=whole.tx_power_dbm, led=led, button=_pin(whole.button),
            keep_bluetooth=bool(whole.keep_bluetooth),
        )  # fmt: skip

    def config(self) -> dict[str, Any]:
        """The key `board` of a node's `raft-node.json` (manual/configuration.md)."""
        config: dict[str, Any] = {"watchdog_ms": self.watchdog_ms}
        if self.led is not None:
            config |= {"led": self.led.pin, "led_kind": self.led.kind}
        if self.button is not None:
            config["button"] = self.button
        if self.tx_power_dbm is not None:
            config["txpower"] = self.tx_power_dbm
        if not self.has_psram:
            config["small_heap"] = True
        if not self.has_psram and self.measured_bytes != USUAL_HEAP_BYTES:
            # In the key, because the firmware is linked and cached by the keys alone
            config[f"{HEAP_KEY}{self.measured_bytes}"] = True
        if self.has_romfs:
            config["romfs"] = True
        if self.is_released:
            config["released"] = True
        if self.cpu_mhz:
            config["cpu_mhz"] = self.cpu_mhz
        if self.chip in USB_CONSOLES:
            config["usb"] = True
        config[MACHINE_CODES[self.chip]] = True
        return config


def _folders(project: Path | None) -> list[Path]:
    return [project / "boards", BOARDS] if project else [BOARDS]


def names(project: Path | None = None) -> list[str]:
    """All that `load` knows."""
    return _names_in(_folders(project))


def _names_in(places: Sequence[Path]) -> list[str]:
    return sorted({file.parent.name for place in places for file in place.glob(f"*/{BOARD_FILE}")})


def _all(project: Path | None) -> list[Board]:
    return [load(name, project=project) for name in names(project)]


def with_chip(chip: str, project: Path | None = None) -> list[Board]:
    """The kinds that a board with it may be taken for. Raises BoardFileError."""
    return [board for board in _all(project) if board.chip == chip and not board.by_name]


def named_like(kind: Board, project: Path | None = None) -> list[Board]:
    """The kinds that must be named, and have that one's chip and PSRAM. Raises BoardFileError."""
    named = [board for board in _all(project) if board.by_name]
    return [board for board in named if (board.chip, board.psram) == (kind.chip, kind.psram)]


def with_psram(kinds: Sequence[Board], types: Collection[str]) -> list[Board]:
    """Those with one of these types of PSRAM; all if there is none."""
    return [kind for kind in kinds if kind.psram in types] or list(kinds)


def load(name: str, folder: Path | None = None, project: Path | None = None) -> Board:
    """The board of that name, of that folder alone if one is given. Raises BoardFileError.

    project: the folder of cluster.toml, whose `boards/` goes before the shipped one.
    """
    places = [folder] if folder else _folders(project)
    root, files = _read(name, places)
    root.known(
        "like", "by_name", "title", "chip", "flash_mb", "firmware_offset", *board_settings.KEYS,
        "cpu_mhz", "micropython", "heap", "timing",
    )  # fmt: skip
    flash_mb = root.number("flash_mb", min(FLASH_MB), max(FLASH_MB))
    if flash_mb not in FLASH_MB:
        root.fail("flash_mb", f"is {flash_mb}: set it to one of {_listed(FLASH_MB)}")
    flash_bytes = min(flash_mb << 20, REACHED_BYTES)
    chip = root.text("chip")
    if chip not in FIRMWARE_OFFSETS:
        root.fail("chip", f"is {chip}: give it as esptool does, one of {_listed(FIRMWARE_OFFSETS)}")
    micropython = root.table("micropython")
    micropython.known("board", "tested")
    heap = root.table("heap")
    heap.known("kb", "state_kb")
    heap_kb = heap.number("kb", 1, 1 << 15)
    state_kb = _state_kb(heap, heap_kb)
    tables = [file.with_name(PARTITIONS_FILE) for file in files]
    table = next(filter(Path.exists, tables), tables[0])
    timing = root.table("timing")
    timing.known("heartbeat_ms", "election_ms", "watchdog_ms")
    heartbeat_ms = timing.number("heartbeat_ms", 1, 10_000)
    return Board(
        name=name,
        title=root.text("title"),
        chip=chip,
        flash_bytes=flash_bytes,
        firmware_offset=_firmware_offset(root, chip),
        led=_led(root),
        button=_pin(board_settings.button(root)),
        micropython=micropython.text("board"),
        tested=_versions(micropython),
        heap_kb=heap_kb,
        heartbeat_ms=heartbeat_ms,
        election_ms=timing.election_ms(heartbeat_ms),
        watchdog_ms=timing.number("watchdog_ms", 1000, 120_000),
        partitions=read_partitions(table, flash_bytes, state_kb),
        state_kb=state_kb,
        measured_bytes=CHIP_HEAP_BYTES.get(chip, USUAL_HEAP_BYTES),
        tx_power_dbm=board_settings.tx_power(root),
        by_name=root.flag("by_name"),
        keep_bluetooth=root.flag("keep_bluetooth"),
        cpu_mhz=_cpu_mhz(root, chip),
    )


def _read(
    name: str, places: Sequence[Path], heirs: Sequence[Path] = ()
) -> tuple[Table, list[Path]]:
    """A kind's settings on top of those of the kind that it is `like`, and the files of all.

    heirs: the files that have led here. They are skipped, so a user's kind can be like the shipped
    one of the same name.
    """
    files = [file for place in places if (file := place / name / BOARD_FILE) not in heirs]
    file = next(filter(Path.exists, files), files[-1])
    absent = (
        f"choose one of {', '.join(_names_in(places))}, or add it "
        "(`raftctl manual configuration add-a-kind`)"
    )
    root = tomlfile.read(file, absent, BoardFileError)
    if "like" not in root.values:
        return root, [file]
    like, heirs = root.text("like"), [*heirs, file]
    places = list(dict.fromkeys([*places, BOARDS]))
    if like not in _names_in(places):
        root.fail("like", f"is {like}: set it to one of {_listed(_names_in(places))}")
    if all(base in heirs or not base.exists() for base in (p / like / BOARD_FILE for p in places)):
        root.fail("like", f"is {like}, which leads back to this kind: name another one")
    base, base_files = _read(like, places, heirs)
    base.values.pop("by_name", None)  # `init` offers a user's own kinds
    for key, value in base.values.items():
        own = root.values.setdefault(key, value)
        if isinstance(own, dict) and isinstance(value, dict):
            root.values[key] = value | own
    return root, [file, *base_files]


def _cpu_mhz(root: Table, chip: str) -> int | None:
    mhz: int | None = root.values.get("cpu_mhz")
    choices = [rate for rate in Spec(chip).mhz if rate >= MIN_CPU_MHZ]
    if mhz is not None and (type(mhz) is not int or mhz not in choices):
        root.fail("cpu_mhz", f"is {mhz!r}: remove it, or set it to one of {_listed(choices)}")
    return mhz


def _state_kb(heap: Table, heap_kb: int) -> int:
    if "state_kb" not in heap.values:
        return NODE_STATE_KB
    if heap_kb < SMALL_HEAP_KB:
        heap.fail("state_kb", f"needs PSRAM: remove it, or set kb to {SMALL_HEAP_KB} or more")
    # A snapshot may keep the old values while new ones arrive, and the app needs room too.
    return heap.number("state_kb", 1, heap_kb // 4)


def _listed(values: Sequence[object] | dict[str, int]) -> str:
    return ", ".join(str(value) for value in values)


def _firmware_offset(root: Table, chip: str) -> int:
    wanted = FIRMWARE_OFFSETS[chip]
    offset = root.number("firmware_offset", 0, 1 << 20)
    if offset != wanted:
        problem = f"is {offset:#x}, where the {chip} doesn't look for it: set it to {wanted:#x}"
        root.fail("firmware_offset", problem)
    return offset


def _led(root: Table) -> Led | None:
    if "led" not in root.values or board_settings.is_led_off(root):
        return None
    led = root.table("led")
    led.known("pin", "kind")
    kind = board_settings.led_kind(led)
    return Led(led.number("pin", 0, MAX_PIN), kind)


def _pin(setting: board_settings.Pin | None) -> int | None:
    return None if setting is False else setting


def _versions(micropython: Table) -> tuple[str, ...]:
    versions = micropython.values.get("tested")
    if not isinstance(versions, list) or not all(isinstance(v, str) for v in versions):
        micropython.fail("tested", 'must list versions such as ["1.26.1"], or be empty: []')
    return tuple(versions)
