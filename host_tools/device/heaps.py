"""Measures a board's heap, and keeps the result beside cluster.toml.

A kind only says what is usual. The firmware is linked, and the store is sized, for the heap that a
board has. Commands that don't stop the board, such as `deploy --check` and a deployment over the
network, use the last measurement.
"""

import json
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from host_tools.config import boards
from host_tools.config.boards import PSRAM_BYTES, USUAL_HEAP_BYTES, Board
from host_tools.config.cluster import Cluster, Member
from host_tools.device.images import firmware_image
from host_tools.files import make_folder, write_whole

if TYPE_CHECKING:
    from host_tools.device.repl import Repl

FOLDER = "symbols"  # beside cluster.toml, with the other records of deployments
# A heap grows a second time only if ESP-IDF keeps this much. A node on an ESP32 works with 34 KB;
# the rest is for joining the network and opening sockets, which come after the measurement.
RADIO_BYTES = 48_000
AREA_SHARE = 43 / 42  # an area of the heap also holds the collector's tables
# From MicroPython 1.30 on, a third table takes 4 more bits for each 64 bytes of an area (py/gc.c).
# That leaves 55,552 bytes of an ESP32's 56,000, and 63,488 of another chip's 64,000.
THIRD_TABLE_FROM, THIRD_TABLE_SHARE = (1, 30), 0.992
MIN_HEAP_BYTES = round(USUAL_HEAP_BYTES * THIRD_TABLE_SHARE)

# The Wi-Fi driver is created first. It survives soft resets, so the result would otherwise depend
# on what ran before.
MEASURE = """
def measure():
    import esp32, gc, network, sys
    try:
        was_on = network.WLAN(network.STA_IF).active()
    except OSError:
        was_on = False
    gc.collect()
    total = gc.mem_alloc() + gc.mem_free()
    parts = esp32.idf_heap_info(esp32.HEAP_DATA)
    largest, free = max(p[2] for p in parts), sum(p[1] for p in parts)
    about = sys.implementation
    print(repr((total, largest, free, was_on, about._machine, about.version[:2])))
measure()
"""


@dataclass(frozen=True)
class Measured:
    """bytes: the size that Python's heap may reach.

    variant: of stock MicroPython that makes the board's PSRAM usable; empty if none is needed.
    is_released: see bluetooth_memory.py; `bytes` doesn't count that memory.
    """

    bytes: int = USUAL_HEAP_BYTES
    variant: str = ""
    has_romfs: bool = False
    is_released: bool = False

    @property
    def has_psram(self) -> bool:
        return self.bytes >= PSRAM_BYTES


def measure(repl: "Repl") -> Measured:
    """Raises ReplError."""
    total, largest, free, was_on, machine, version = repl.value(MEASURE)
    if total >= PSRAM_BYTES:
        return Measured(total, firmware_image.variant(machine.encode()))
    share = THIRD_TABLE_SHARE if version >= THIRD_TABLE_FROM else 1
    heap = round((total - largest) / share)  # `gc.mem_free` includes ESP-IDF's largest free block
    if was_on:
        # The radio's buffers split that block now. The node's start then resets the board
        # (firmware/board/memory/heap_loan.py), after which the heap can double at least once.
        largest = max(largest, min(free, int(round(heap, -3) * AREA_SHARE)))
    return Measured(round(share * reach(heap, largest, free)))


def reach(heap: int, largest: int, free: int) -> int:
    """The size to which a heap without PSRAM may grow; it doubles each time (py/gc.c).

    largest, free: ESP-IDF's largest free block, and all that it has free. All in bytes.
    """
    heap = round(heap, -3)  # the two reads that it comes from may differ by a few bytes
    while 0 < (area := int(heap * AREA_SHARE)) <= largest:
        if heap >= USUAL_HEAP_BYTES and free - area < RADIO_BYTES:
            break
        heap, largest, free = 2 * heap, largest - area, free - area
    return max(heap, USUAL_HEAP_BYTES)


def save(described: Cluster, member: Member, measured: Measured) -> None:
    """Raises OSError, BoardFileError."""
    file = _file(described, member)
    if measured == _assumed(described, member):
        file.unlink(missing_ok=True)
    else:
        make_folder(file.parent)
        write_whole(file, json.dumps(asdict(measured)).encode())


def load(described: Cluster, member: Member, kind: Board | None = None) -> Measured:
    """The last measurement of that board; its chip's heap if there is none, or a damaged one.

    kind: replaces the member's own. Raises BoardFileError.
    """
    with suppress(OSError, ValueError, TypeError):
        found = Measured(**json.loads(_file(described, member).read_text(encoding="utf-8")))
        is_size = isinstance(found.bytes, int) and found.bytes >= MIN_HEAP_BYTES
        if is_size and found.variant in ("", *boards.VARIANTS.values()):
            return found
    return _assumed(described, member, kind)


def _assumed(described: Cluster, member: Member, kind: Board | None = None) -> Measured:
    kind = kind or boards.load(member.board, project=described.folder)
    return Measured(kind.measured_bytes)


def kind_of(described: Cluster, member: Member, kind: Board | None = None) -> Board:
    """The member's kind, with the heap that was measured on its board. Raises BoardFileError.

    The partitions stay those of the kind, so the log stays where it is. A kind whose
    `is_released` is set keeps that: it is the form which the board is about to get.
    """
    kind = kind or boards.load(member.board, project=described.folder)
    measured = load(described, member, kind)
    if kind.has_psram:
        return kind
    if not measured.has_psram:
        if kind.is_released is None:
            kind = replace(kind, is_released=measured.is_released is True)
        return replace(kind, measured_bytes=measured.bytes, has_romfs=measured.has_romfs is True)
    build = kind.micropython
    if measured.variant and build in boards.VARIANTS:
        build += f"-{measured.variant}"
    return replace(kind, heap_kb=measured.bytes >> 10, micropython=build)


def _file(described: Cluster, member: Member) -> Path:
    return described.path.parent / FOLDER / f"heap-{member.mac.replace(':', '-')}.json"
