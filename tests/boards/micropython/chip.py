"""The chip of a virtual board: its storage is the flash file, and two files beside that."""

import os
import struct
import sys
import time

from host_tools.local.runtime.process import CAUSE, ProcessChip
from host_tools.virtual import habits, system
from host_tools.virtual.flash import Flash
from host_tools.virtual.hardware.chip import DEEPSLEEP_RESET
from host_tools.virtual.hardware.circuit import Circuit
from host_tools.virtual.hardware.nor import TYPE_DATA
from host_tools.virtual.hardware.pins import PINS
from host_tools.virtual.hardware.specs import Spec
from host_tools.virtual.nvs_file import NvsFile
from tests.boards.micropython import wear

TABLE_AT = 0x8000
TABLE_BYTES = 0xC00
ENTRY = "<2sBBII16sI"  # magic, type, subtype, offset, bytes, label, flags
ENTRY_BYTES = 32
MAGIC = b"\xaa\x50"
PIECE_BYTES = 64
FILES = (TYPE_DATA, 0x82)  # the type and subtype of `vfs`
FLOATS = b"-"  # in place of a pin's level
RTC_HEAD = 2  # bytes that tell how many follow
# How this start came about, kept over a reset in the environment: what the ROM prints, or SOFT...
REASON = "BOARD_RESET"
WIFI = "RAFT_DESK_WIFI"  # the radio's last reason, which outlives a soft reset
LOCK = int(sys.argv[2])

again = system.command(sys.argv[3:] + sys.argv)  # made while there is memory


class BoardChip(ProcessChip):
    """memory: see memory.py. Its RTC's memory and its outputs outlive all resets."""

    def __init__(self) -> None:
        self._rtc_file, self._pins_file = beside(".rtc"), beside(".pins")
        super().__init__(Circuit(0), Spec(os.getenv("BOARD_CHIP") or "esp32"))
        self.circuit.clock_s = -self.real_time()
        self.memory = None
        self.unique_id = bytes.fromhex(os.getenv("RAFT_DESK_UNIQUE_ID") or "") or self.unique_id
        self.reset_register = int(os.getenv("RAFT_DESK_REASON") or self.reset_register)
        self.radio.reason = int(os.getenv(WIFI) or 0)
        self.radio.is_active = bool(self.radio.reason)  # a soft reset leaves the radio on
        self._table = read_table(sys.argv[1])
        self._levels = bytearray(self._pins_file.read() or FLOATS * PINS)
        self.nvs = Nvs(self.named("nvs"))

    def named(self, label: str) -> Flash:
        return next(one for one in self._table if one.label == label)

    def partitions(self, is_wanted) -> list:
        return [one for one in self._table if is_wanted(one.label, one.kind)]

    def load_rtc(self) -> bytes:
        return self._rtc_file.read(int.from_bytes(self._rtc_file.read(RTC_HEAD), "little"))

    def save_rtc(self) -> None:
        overwrite(self._rtc_file, len(self.rtc).to_bytes(RTC_HEAD, "little") + self.rtc)

    def level(self, pin: int) -> int | None:
        return None if self._levels[pin] == FLOATS[0] else self._levels[pin] & 1

    def drive(self, pin: int, level: int | None) -> None:
        self._levels[pin] = FLOATS[0] if level is None else b"01"[level]
        overwrite(self._pins_file, self._levels)

    def show(self, name: str, value: object) -> None:
        """Nothing reads such outputs here, and they would take the board's heap."""

    def on_alarm(self, alarm: object) -> None:
        self.alarms.clear()  # none is ever run, and they would take the board's heap
        wear.counts[wear.TIMERS] += 1

    def on_radio(self, event: str) -> None:
        if event == "made":
            self.memory.make_radio()
        super().on_radio(event)

    def idf_heap(self) -> list:
        return self.memory.info()

    def take_idf(self, size: int) -> None:
        wear.counts[wear.HANDLES] += 1
        if wear.counts[wear.HANDLES] > wear.START_HANDLES:
            self.memory.left -= size

    def reset(self, cause: int) -> None:
        os.putenv(WIFI, "")
        os.putenv(CAUSE, str(cause))
        system.hold_signals()
        system.kill_after(0)
        start_anew()

    def deep_sleep(self, ms: int) -> None:
        system.hold_signals()
        system.kill_after(0)
        overwrite(self._pins_file, FLOATS * PINS)
        time.sleep_ms(ms)
        system.forget_interrupt()
        os.putenv(REASON, "rst:0x5 (DEEPSLEEP_RESET),boot:0x13 (SPI_FAST_FLASH_BOOT)\n")
        self.reset(DEEPSLEEP_RESET)


class Nvs(NvsFile):
    """The partition `nvs`: its text instead of the format of ESP-IDF."""

    def __init__(self, partition):
        self._partition = partition

    def load(self):
        text = b""
        piece = bytearray(PIECE_BYTES)  # a node's heap has no room for all of it
        while b"\xff" not in text:
            self._partition.readblocks(0, piece, len(text))
            text += piece
        return str(text[: text.index(b"\xff")], "utf-8")

    def save(self, text):
        self._partition.writeblocks(0, bytes(text, "utf-8"))


def read_table(path):
    """The partitions of the chip (list), `vfs` among them though the table may not have it."""
    found = []
    end = 0
    with open(path, "rb") as f:
        f.seek(TABLE_AT)
        table = f.read(TABLE_BYTES)
    for at in range(0, TABLE_BYTES, ENTRY_BYTES):
        magic, type, subtype, start, size, label, _ = struct.unpack_from(ENTRY, table, at)
        if magic != MAGIC:
            break
        found.append(
            partition(str(label.rstrip(b"\0"), "ascii"), (type, subtype), path, start, size)
        )
        end = max(end, start + size)
    if not any(one.label == "vfs" for one in found):
        # As MicroPython 1.26 does: what lies behind the last one
        found.append(partition("vfs", FILES, path, end, os.stat(path)[6] - end))
    return found


def partition(label: str, kind: tuple, path: str, start: int, size: int) -> Flash:
    made = Flash(path, "flash" in habits.wanted(), start, size)
    made.label, made.kind = label, kind
    return made


def beside(suffix: str):
    try:
        return open(sys.argv[1] + suffix, "r+b")
    except OSError:  # power has come
        return open(sys.argv[1] + suffix, "w+b")


def overwrite(file, data: bytes) -> None:
    file.seek(0)
    file.write(data)


def start_anew() -> None:
    system.become(again, LOCK)


chip = BoardChip()
