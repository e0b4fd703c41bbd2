"""Several requests of one client, or their replies, in one datagram under one tag.

A batch of requests is a READ numbered BATCH_NUMBER whose `how` is BATCH. A node that takes no
batches replies BAD to it, as to any unknown `how`. So a client first sends an empty one, which
the other nodes answer with OK. A batch of replies is an OK with the same number. After the `how`,
or as the result, come the *parts*, little endian:

    offset  size  what
    0       4     the number of the request
    4       1     its kind, WRITE or READ; in a reply, the status
    5       2     n
    7       n     its payload; in a reply, the result

Each part is a request like any other. Its reply may come alone, or in any later batch.
"""

import struct

from raft.wire import messages

BATCH = messages.LOCAL + 1
BATCH_NUMBER = messages.MAX_NUMBER + 1  # No other request has it.
PART_KINDS = messages.WRITE, messages.READ
HEAD_BYTES = 7
_HEAD = "<IBH"


def part(number: int, code: int, data: bytes) -> bytes:
    return struct.pack(_HEAD, number, code, len(data)) + data


def parts_in(data: bytes) -> "list[tuple[int, int, bytes]]":
    """(number, kind or status, payload or result) of each whole part."""
    parts, at = [], 0
    while at + HEAD_BYTES <= len(data):
        number, code, size = struct.unpack_from(_HEAD, data, at)
        at += HEAD_BYTES + size
        if at <= len(data):
            parts.append((number, code, data[at - size : at]))
    return parts


def grouped(parts: "list[bytes]", max_bytes: int) -> "list[bytes]":
    """The parts in their order, joined into as few batches of that size as possible."""
    batches = [b""]
    for one in parts:
        if len(batches[-1]) + len(one) > max_bytes:
            batches.append(b"")
        batches[-1] += one
    return batches
