"""Encrypts what a datagram carries, by AES-128 in CBC mode: a stock ESP32 has no CTR mode.

The tag covers the ciphertext, and is checked first. In the place of the text lie

    offset  size  what
    0       16    IV
    16      n     the text and 1 to 16 more bytes, each telling how many (RFC 5652, section 6.3)

Each side keeps one cipher object for all datagrams of a direction. The sender's chain starts at a
random IV, and it encrypts a block of zeros in front of each text. That block's ciphertext is the
datagram's IV: the cipher applied to a value that is never repeated, so nobody can predict it (NIST
SP 800-38A, appendix C). The receiver decrypts the IV too, and drops that block. So neither loss
nor order matters.

Terms, indexes, who speaks and how much aren't encrypted, and a heartbeat has nothing else.
"""

import os

from raft.interpreter import aes_cbc

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

    from raft._hints import Buffer

BLOCK_BYTES = 16  # also of the key, and of the IV
_ZEROS = bytes(BLOCK_BYTES)


def cipher_of(key: bytes) -> "Any":
    """A cipher for either `hide` or `reveal`. It takes the first half of the key's 32 bytes."""
    return aes_cbc(key[:BLOCK_BYTES], os.urandom(BLOCK_BYTES))


def hide(cipher: "Any", view: memoryview, start: int, end: int) -> int:
    """Encrypt in place the text from a block behind `start` up to `end`. Returns its new end."""
    more = BLOCK_BYTES - (end - start) % BLOCK_BYTES
    view = view[start : end + more]
    view[:BLOCK_BYTES] = _ZEROS
    view[-more:] = bytes((more,)) * more
    cipher.encrypt(view, view)
    # The AES of an S3 or C3 fails without DMA memory, and MicroPython ignores that error. The
    # frame then has no text, and its receiver drops it.
    return start if view[:BLOCK_BYTES] == _ZEROS else end + more


def reveal(cipher: "Any", data: "Buffer") -> "Buffer | None":
    """The text, or None if there is none. A memoryview is decrypted in place."""
    if len(data) <= BLOCK_BYTES or len(data) % BLOCK_BYTES:
        return None
    if type(data) is memoryview:
        cipher.decrypt(data, data)
    else:
        data = cipher.decrypt(data)
    return data[BLOCK_BYTES : -data[-1]] if 0 < data[-1] <= BLOCK_BYTES else None
