"""The second place for the identity and the note of the raft flash: NVS, a partition of its own.

This module is both the `memory` and the `keeper` of `Node.open`.
"""

import struct

from esp32 import NVS

from board.record import COMMIT_KEY, COMMIT_RECORD, NAMESPACE
from raft.storage.sector import NOTE_BYTES

KEY = "identity"
NOT_FOUND = -0x1102  # ESP_ERR_NVS_NOT_FOUND, as esp32.NVS raises it (ports/esp32/mphalport.c)
NOTE_AT = 12  # in the checkpoint, after COMMIT_RECORD


def load():
    """The identity (int) that was saved, 0 if none ever was. Raises OSError."""
    try:
        return NVS(NAMESPACE).get_i32(KEY)
    except OSError as e:
        if e.args[0] != NOT_FOUND:
            raise  # it isn't known whether there is one
        return 0


def save(identity):
    """Keep it; durable on return. Raises OSError."""
    nvs = NVS(NAMESPACE)
    nvs.set_i32(KEY, identity)
    nvs.commit()


def _checkpoint() -> bytes:
    """What checkpoint.py has saved. Zeros, which claim nothing, stand for what is missing."""
    record = bytearray(NOTE_AT + NOTE_BYTES)
    try:
        NVS(NAMESPACE).get_blob(COMMIT_KEY, record)
    except OSError:
        pass
    return bytes(record)


def load_note() -> bytes:
    return _checkpoint()[NOTE_AT:]


def save_note(note: bytes) -> None:
    """Only a start that has found damage calls this, so the commit index is void."""
    nvs = NVS(NAMESPACE)
    try:
        nvs.set_blob(COMMIT_KEY, bytes(NOTE_AT) + note)
    except OSError:  # To erase needs no room, and the old note must not stay.
        nvs.erase_key(COMMIT_KEY)
    nvs.commit()


def restore_commit(node) -> None:
    """Let a node that has just been opened know the commit index that checkpoint.py has saved."""
    identity, index, term = struct.unpack_from(COMMIT_RECORD, _checkpoint())
    if identity == node.store.identity:
        node.core.restore_commit(index, term)
