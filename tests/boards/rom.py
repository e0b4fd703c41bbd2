"""The loader in the ROM of a virtual ESP chip, and its flash: bytes in, bytes out.

Espressif's description of the protocol:
https://docs.espressif.com/projects/esptool/en/latest/esp32/advanced-topics/serial-protocol.html
What it leaves open was read in esptool 5.6 (loader.py, targets/). A stub that is sent
isn't executed: the loader then replies as Espressif's does.
"""

import hashlib
import struct
import zlib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

FLASH_BYTES = 4 * 1024 * 1024
SECTOR_BYTES = 4096
BLOCK_BYTES = 0x400  # the most that a ROM loader takes at a time
STUB_BLOCK_BYTES = 0x4000
# What the loader takes the flash for until SPI_SET_PARAMS has told it better
ROM_FLASH_BYTES = 2 * 1024 * 1024
REACHED_BYTES = 16 * 1024 * 1024  # by addresses of 24 bits, which is all that ROMs know
FLASH_ID = 0x40EF  # Winbond W25Q: maker and kind; above them the power of two that its size is
SFDP = 0x50444653  # each flash of today has these four letters at the start of its parameters

END = b"\xc0"  # at both ends of a packet
FLASH_BEGIN, FLASH_DATA, FLASH_END = 0x02, 0x03, 0x04
MEM_BEGIN, MEM_END, MEM_DATA = 0x05, 0x06, 0x07
ERASE_REGION, READ_FLASH = 0xD1, 0xD2  # only the stub's
SYNC, WRITE_REG, READ_REG = 0x08, 0x09, 0x0A
SPI_SET_PARAMS, SPI_ATTACH, READ_FLASH_SLOW, CHANGE_BAUDRATE = 0x0B, 0x0D, 0x0E, 0x0F
FLASH_DEFL_BEGIN, FLASH_DEFL_DATA, FLASH_DEFL_END = 0x10, 0x11, 0x12
SPI_FLASH_MD5, GET_SECURITY_INFO = 0x13, 0x14

# Errors of the protocol
INVALID, FAILED, BAD_CHECKSUM, INFLATE_FAILED = 0x05, 0x06, 0x07, 0x0B
CHECKSUM_SEED = 0xEF
SYNC_VALUE = 0x20120707  # not 0, which would be the stub
SYNC_DATA = b"\x07\x07\x12\x20" + 32 * b"\x55"
SYNC_PACKET = END + struct.pack("<BBHI", 0, SYNC, len(SYNC_DATA), 0) + SYNC_DATA + END
MAGIC_REGISTER = 0x40001000
ESP32_MAGIC = 0x00F01D83
ESP32_S2_MAGIC = 0x000007C6

SPI_USER = 1 << 18  # in the register SPI_CMD: run the command that is in SPI_USR2
READ_ID, READ_SFDP = 0x9F, 0x5A
WATCHDOG_ON = 1 << 31  # in RTC_CNTL_WDTCONFIG0_REG
WATCHDOG_KEY = 0x50D83AA1  # in RTC_CNTL_WDTWPROTECT_REG: the former may be written
# Those two registers, of the chips whose watchdog is modelled
WATCHDOGS = {"esp32s3": (0x60008098, 0x600080B0), "esp32c3": (0x60008090, 0x600080A8)}
FORCE_DOWNLOAD = 0x6000812C  # an S3's RTC_CNTL_OPTION1_REG: its lowest bit


@dataclass(frozen=True)
class Chip:
    """What tells one chip from another on this line.

    id: as images name it, and as GET_SECURITY_INFO reports it where the ROM has that command.
    mac: the address of the register with the lower four bytes of the MAC; the next has the others.
    spi: the first of the SPI registers; usr2, w0: offsets of two more. registers: what others
    hold; any that isn't named reads as 0.
    """

    id: int
    has_security_info: bool
    mac: int
    spi: int
    usr2: int
    w0: int
    registers: dict[int, int]


CHIPS = {
    # An ESP32-D0WD-V3, revision 3.0, with the calibration of its clocks for a crystal of 40 MHz
    "esp32": Chip(
        0, False, 0x3FF5A004, 0x3FF42000, 0x24, 0x80,
        {
            MAGIC_REGISTER: ESP32_MAGIC,
            0x3FF5A00C: 1 << 15 | 1 << 9,
            0x3FF5A010: 0x85,
            0x3FF5A014: 1 << 20,
            0x3FF66000 + 0x7C: 1 << 31,
            0x3FF40014: 347,
            0x3FF5F06C: 770 << 7,
        },
    ),
    "esp32s2": Chip(
        2, True, 0x3F41A044, 0x3F402000, 0x20, 0x58, {MAGIC_REGISTER: ESP32_S2_MAGIC}
    ),
    "esp32s3": Chip(
        9, True, 0x60007044, 0x60002000, 0x20, 0x58, {0x60007050: 2 << 18, 0x60000014: 347}
    ),
    "esp32c2": Chip(12, True, 0x60008840, 0x60002000, 0x20, 0x58, {0x60000014: 347}),
    "esp32c3": Chip(5, True, 0x60008844, 0x60002000, 0x20, 0x58, {0x60008850: 4 << 18}),
    "esp32c5": Chip(
        23, True, 0x600B4844, 0x60003000, 0x20, 0x58,
        {0x600B4848: 0xFFFE << 16, 0x60000014: 417, 0x60096110: 48 << 24},
    ),
    "esp32c6": Chip(
        13, True, 0x600B0844, 0x60003000, 0x20, 0x58,
        # The first is what makes its MAC one of eight bytes
        {0x600B0848: 0xFFFE << 16, 0x600B0850: 1 << 18, 0x600B0854: 1},
    ),
}  # fmt: skip


class Refused(Exception):
    """The loader answers with this error of the protocol."""

    def __init__(self, error: int) -> None:
        super().__init__(hex(error))
        self.error = error


class Flash:
    """A chip of flash in a file: erasing sets a sector to 0xFF, programming only clears bits.

    size: of a new one, in bytes, a power of two.
    erased: the number of each sector that was, in order. worn: those in which nothing can be
    programmed any more.
    """

    def __init__(self, path: Path, size: int = FLASH_BYTES) -> None:
        if not path.exists():
            path.write_bytes(b"\xff" * size)
        self.path = path
        self.size = path.stat().st_size
        self.erased: list[int] = []
        self.worn: set[int] = set()

    def read(self, at: int, size: int) -> bytes:
        with self.path.open("rb") as f:
            f.seek(at)
            return f.read(size)

    def erase(self, at: int, size: int) -> None:
        """Every sector that has a byte of these."""
        for sector in range(at // SECTOR_BYTES, (at + size + SECTOR_BYTES - 1) // SECTOR_BYTES):
            self._write(sector * SECTOR_BYTES, b"\xff" * SECTOR_BYTES)
            self.erased.append(sector)

    def program(self, at: int, data: bytes) -> None:
        sectors = ((at + offset) // SECTOR_BYTES for offset in range(len(data)))
        if self.worn:
            data = bytes(0xFF if sector in self.worn else new for sector, new in zip(sectors, data))
        old = int.from_bytes(self.read(at, len(data)), "little")
        self._write(at, (old & int.from_bytes(data, "little")).to_bytes(len(data), "little"))

    def _write(self, at: int, data: bytes) -> None:
        with self.path.open("r+b") as f:
            f.seek(at)
            f.write(data)


class Loader:
    """What answers esptool.

    chip: a key of CHIPS. ops: each command that was answered. baud: what it was told; 0 before
    that. is_forced: a reset of the core leads into the loader again. stub_fault: "start" if
    the stub crashes the chip, "write" if it can't program the flash. by_stub: its `ops`.
    """

    def __init__(self, chip: str, mac: str, flash: Flash) -> None:
        self.chip = CHIPS[chip]
        self.mac = mac
        self.flash = flash
        self.ops: list[int] = []
        self.by_stub: list[int] = []
        self.stub_fault = ""
        self.is_forced = False
        self._watchdog = WATCHDOGS.get(chip, (0, 0))
        # What is done with a command's data and checksum; gives a value and data
        self._handlers: dict[int, Callable[[bytes, int], tuple[int, bytes]]] = {
            SYNC: lambda data, checksum: (0 if self.is_stub else SYNC_VALUE, b""),
            MEM_BEGIN: lambda data, checksum: (0, b""),
            MEM_DATA: lambda data, checksum: (0, b""),
            MEM_END: self._run_stub,
            ERASE_REGION: self._erase,
            READ_FLASH: self._stream,
            READ_REG: self._read_register,
            WRITE_REG: self._write_register,
            SPI_ATTACH: self._attach,
            SPI_SET_PARAMS: self._set_parameters,
            CHANGE_BAUDRATE: self._change_baud,
            FLASH_BEGIN: self._begin,
            FLASH_DATA: self._data,
            FLASH_END: self._end,
            FLASH_DEFL_BEGIN: self._begin_deflated,
            FLASH_DEFL_DATA: self._data,
            FLASH_DEFL_END: self._end,
            SPI_FLASH_MD5: self._md5,
            READ_FLASH_SLOW: self._read,
        }
        if self.chip.has_security_info:
            self._handlers[GET_SECURITY_INFO] = self._security_info
        self.reset()

    def reset(self) -> None:
        mac = bytes.fromhex(self.mac.replace(":", ""))
        self._received = b""  # of a packet that hasn't ended yet
        self._registers = dict(self.chip.registers)
        self._registers[self.chip.mac] = int.from_bytes(mac[2:], "big")
        rest = self._registers.get(self.chip.mac + 4, 0)
        self._registers[self.chip.mac + 4] = rest | int.from_bytes(mac[:2], "big")
        self._flash_bytes = 0  # until the flash is attached
        self._at = self._left = self._next = 0
        self._inflate: Any = None
        self._following: list[bytes] = []  # packets behind the next reply
        self.is_stub = False
        self.baud = 0

    @property
    def is_watchdog_due(self) -> bool:
        """Whether the watchdog was started and locked again: it resets the whole chip."""
        config, protect = (self._registers.get(address, 0) for address in self._watchdog)
        return bool(config & WATCHDOG_ON) and protect != WATCHDOG_KEY

    def is_meant(self, data: bytes) -> bool:
        """Whether that can be the next that esptool sends: (the rest of) a packet."""
        return bool(self._received) or data[:1] in (b"", END, b"\0")

    def take(self, data: bytes) -> bytes:
        """What it answers to that."""
        *packets, self._received = (self._received + data).split(END)
        return b"".join(
            self._answer(packet.replace(b"\xdb\xdc", END).replace(b"\xdb\xdd", b"\xdb"))
            for packet in packets
        )

    def _answer(self, packet: bytes) -> bytes:
        if len(packet) < 8 or self.is_stub and self.stub_fault == "start":
            return b""
        _, op, size, checksum = struct.unpack_from("<BBHI", packet)
        data = packet[8:]
        lacking = (READ_FLASH_SLOW,) if self.is_stub else (ERASE_REGION, READ_FLASH)
        if size != len(data) or op not in self._handlers or op in lacking:
            # esptool knows this by its belonging to no command, and by its coming eight times
            return 8 * _reply(0, error=INVALID)
        try:
            value, reply = self._handlers[op](data, checksum)
        except Refused as e:
            return _reply(op, error=e.error)
        except struct.error:
            return _reply(op, error=INVALID)
        self.ops.append(op)
        self.by_stub += [op] * self.is_stub
        following, self._following = b"".join(map(_packet, self._following)), []
        return (8 if op == SYNC else 1) * _reply(op, value, reply) + following

    def _run_stub(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        self.is_stub, self._flash_bytes = True, REACHED_BYTES
        self._following = [] if self.stub_fault == "start" else [b"OHAI"]
        return 0, b""

    def _erase(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        at, size = struct.unpack("<II", data)
        self._check_range(at, size)
        self.flash.erase(at, size)
        return 0, b""

    def _stream(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        at, size, step, _ = struct.unpack("<IIII", data)
        self._check_range(at, size)
        read = self.flash.read(at, size)
        self._following = [read[start : start + step] for start in range(0, size, step)]
        self._following.append(hashlib.md5(read).digest())
        return 0, b""

    def _change_baud(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        self.baud, _ = struct.unpack("<II", data)
        return 0, b""

    def _read_register(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        (address,) = struct.unpack("<I", data)
        return self._registers.get(address, 0), b""

    def _write_register(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        for address, value, mask, _ in struct.iter_unpack("<IIII", data):
            self._registers[address] = self._registers.get(address, 0) & ~mask | value & mask
            if address == FORCE_DOWNLOAD and mask & 1:
                self.is_forced = bool(value & 1)
        if self._registers.get(self.chip.spi, 0) & SPI_USER:
            self._run_spi_command()
        return 0, b""

    def _run_spi_command(self) -> None:
        """What a flash chip says to a command of its own, which esptool sends by registers."""
        spi, registers = self.chip.spi, self._registers
        command, address = registers[spi + self.chip.usr2] & 0xFF, registers.get(spi + 4, 0)
        flash_id = (self.flash.size.bit_length() - 1) << 16 | FLASH_ID
        answers = {READ_ID: flash_id, READ_SFDP: SFDP if address == 0 else 0}
        registers[spi + self.chip.w0] = answers.get(command, 0)
        registers[spi] = 0  # done

    def _security_info(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        info = struct.pack("<I8xII", 0, self.chip.id, 0)
        # Who is known by that register doesn't tell its number
        return 0, info[:12] if MAGIC_REGISTER in self.chip.registers else info

    def _attach(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        struct.unpack("<II", data)
        self._flash_bytes = ROM_FLASH_BYTES
        return 0, b""

    def _set_parameters(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        self._flash_bytes = struct.unpack("<IIIIII", data)[1]
        return 0, b""

    def _begin(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        # All but the oldest ROM want to know whether the data is to be encrypted
        size, blocks, block_bytes, at, *_ = struct.unpack(
            "<IIIII" if self.chip.has_security_info or self.is_stub else "<IIII", data
        )
        self._check_range(at, size)
        if block_bytes > (STUB_BLOCK_BYTES if self.is_stub else BLOCK_BYTES):
            raise Refused(INVALID)
        self.flash.erase(at, size)
        self._at, self._left, self._next, self._inflate = at, blocks, 0, None
        return 0, b""

    def _begin_deflated(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        answer = self._begin(data, checksum)
        self._inflate = zlib.decompressobj()
        return answer

    def _data(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        size, number = struct.unpack_from("<II", data)
        block = data[16:]
        if size != len(block) or number != self._next or self._left == 0:
            raise Refused(FAILED)
        if checksum != _checksum(block):
            raise Refused(BAD_CHECKSUM)
        if self._inflate:
            try:
                block = self._inflate.decompress(block)
            except zlib.error:
                raise Refused(INFLATE_FAILED) from None
        if not (self.is_stub and self.stub_fault == "write"):
            self.flash.program(self._at, block)
        self._at += len(block)
        self._next += 1
        self._left -= 1
        return 0, b""

    def _end(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        (stays,) = struct.unpack("<I", data)
        if not (stays and self.is_stub):
            self.reset()
        return 0, b""

    def _md5(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        at, size, _, _ = struct.unpack("<IIII", data)
        self._check_range(at, size)
        digest = hashlib.md5(self.flash.read(at, size)).digest()
        return 0, digest if self.is_stub else digest.hex().encode()

    def _read(self, data: bytes, checksum: int) -> tuple[int, bytes]:
        at, size = struct.unpack("<II", data)
        self._check_range(at, size)
        return 0, self.flash.read(at, size).ljust(64, b"\0")

    def _check_range(self, at: int, size: int) -> None:
        if at + size > min(self._flash_bytes, REACHED_BYTES):
            raise Refused(FAILED)


def _reply(op: int, value: int = 0, data: bytes = b"", error: int = 0) -> bytes:
    data += bytes((error != 0, error, 0, 0))
    return _packet(struct.pack("<BBHI", 1, op, len(data), value) + data)


def _packet(packet: bytes) -> bytes:
    return END + packet.replace(b"\xdb", b"\xdb\xdd").replace(END, b"\xdb\xdc") + END


def _checksum(data: bytes) -> int:
    """The exclusive or of all bytes."""
    total = CHECKSUM_SEED
    for byte in data:
        total ^= byte
    return total
