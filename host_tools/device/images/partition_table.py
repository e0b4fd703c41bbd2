"""ESP-IDF's partition table as it lies in the flash: what `gen_esp32part.py` makes of the CSV.

https://docs.espressif.com/projects/esp-idf/en/stable/esp32/api-guides/partition-tables.html and
ESP-IDF's `esp_flash_partitions.h` tell the format.
"""

import hashlib
import re
import struct
from collections.abc import Sequence

from host_tools.config.partitions import RAFT, Partition

OFFSET = 0x8000  # in the flash, for each chip
TABLE_BYTES = 0xC00
ENTRY = struct.Struct("<2sBBII16sI")  # magic, type, subtype, offset, size, label, flags
MAGIC = b"\xaa\x50"
MD5_HEAD = b"\xeb\xeb" + b"\xff" * 14  # then the MD5 of all entries before


def encode(partitions: Sequence[Partition]) -> bytes:
    """The table, with its MD5 and padded as for the flash."""
    entries = b"".join(
        ENTRY.pack(MAGIC, p.type, p.subtype, p.offset, p.size, p.name.encode(), 0)
        for p in partitions
    )
    return (entries + MD5_HEAD + hashlib.md5(entries).digest()).ljust(TABLE_BYTES, b"\xff")


def decode(table: bytes) -> tuple[Partition, ...] | None:
    """The partitions of a table that is whole; None if it isn't, or if there is none."""
    entries = re.match(rb"(?s)(%s.{30})*" % MAGIC, table)[0]  # type: ignore[index]
    end = table[len(entries) :][: ENTRY.size]
    # Factory firmware of some clones has no MD5. A table of ours without one was cut off.
    is_foreign = end == b"\xff" * ENTRY.size and RAFT.encode().ljust(16, b"\0") not in entries
    if not entries or not (is_foreign or end == MD5_HEAD + hashlib.md5(entries).digest()):
        return None
    return tuple(
        Partition(label.rstrip(b"\0").decode("utf-8", "replace"), type, subtype, offset, size)
        for _, type, subtype, offset, size, label, _ in ENTRY.iter_unpack(entries)
    )
