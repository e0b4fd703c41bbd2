"""Reads a board's flash log and its note through its REPL, without writing to it."""

import binascii
from contextlib import suppress

from host_tools.device import detect
from host_tools.device.repl import Repl, ReplError

ATTEMPTS = 3  # for each sector

ON_BOARD = """
from binascii import b2a_base64, crc32
from esp32 import NVS, Partition

logs = Partition.find(Partition.TYPE_DATA, label="raft")

def dump(sector):
    data, crc = bytearray(512), 0
    for at in range(0, 4096, len(data)):
        logs[0].readblocks(sector, data, at)
        crc = crc32(data, crc)
        print(b2a_base64(data).decode(), end="")
    print(crc)

def checkpoint():
    record = bytearray(32)
    try:
        return list(record[: NVS("raft").get_blob("commit", record)])
    except OSError:
        return []
"""
NOTE_AT = 12  # in the checkpoint (firmware/board/storage/identity.py)


def read(port: str) -> tuple[bytes, bytes]:
    """The log and its note. What ran on the board runs again afterwards.

    Raises PortError, ReplError, FlashError.
    """
    board = detect.ask(port, may_reset=False)
    with Repl(board.port) as repl:
        try:
            repl.run(ON_BOARD)
            sectors = repl.value("print(logs[0].ioctl(4, 0) if logs else 0)")
            if not sectors:
                raise ReplError(f"{port} has no partition for the raft log: choose a node's board")
            image = b"".join(_sector(repl, sector) for sector in range(sectors))
            return image, bytes(repl.value("print(checkpoint())"))[NOTE_AT:]
        finally:
            if board.runs != detect.AT_REPL:
                repl.restart()


def _sector(repl: Repl, sector: int) -> bytes:
    """With a CRC, so that noise on the cable doesn't pass for damage of the flash."""
    for _ in range(ATTEMPTS):
        with suppress(ValueError):
            *lines, crc = repl.run(f"dump({sector})").split()
            data = b"".join(map(binascii.a2b_base64, lines))
            if binascii.crc32(data) == int(crc):
                return data
    raise ReplError(
        f"{repl.port}: the log was corrupted in transfer: check the cable and try again"
    )
