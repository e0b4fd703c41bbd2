"""Builds the command for a key that expires; expiry.py has the layout."""

import struct

from raft.fsm.machines import EXPIRING
from raft.kv import MAX_EXPIRY_S


def expiring(put: bytes, ttl_s: int) -> bytes:
    """put: the command without expiry. Raises ValueError."""
    if not isinstance(ttl_s, int) or not 1 <= ttl_s <= MAX_EXPIRY_S:
        raise ValueError("ttl_s is a whole number from 1 to %d, not %r" % (MAX_EXPIRY_S, ttl_s))
    return EXPIRING + struct.pack("<I", ttl_s) + put[1:]
