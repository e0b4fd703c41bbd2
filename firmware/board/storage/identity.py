"""The second place for the identity of the raft flash: NVS, a partition of its own.

A module with `load` and `save` is what node.Node.open wants as `memory`.
"""

import struct

from esp32 import NVS

from board.record import COMMIT_KEY, COMMIT_RECORD, NAMESPACE

KEY = "identity"
NOT_FOUND = -0x1102  # ESP_ERR_NVS_NOT_FOUND, as esp32.NVS raises it (ports/esp32/mphalport.c)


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


def restore_commit(node) -> None:
    """Let a node that has just been opened know the commit index that checkpoint.py has saved."""
    core, record = node.core, bytearray(struct.calcsize(COMMIT_RECORD))
    try:
        NVS(NAMESPACE).get_blob(COMMIT_KEY, record)
    except OSError:
        return  # there is none yet
    identity, index, term = struct.unpack(COMMIT_RECORD, record)
    # With that entry, by Log Matching, the log has all entries that were committed before it.
    is_in_log = core.commit < index <= core.log.last and core.log.term(index) == term
    if is_in_log and identity == node.store.identity and not core.doubt:
        core.commit = index
