"""The module `machine` for an app that uses the RTC's memory, whose first bytes are the node's.

Deployed as it is written, and only with such an app (host_tools/toolchain/apps/sharing.py).
"""

import sys

import machine as _machine

_BYTES = 2048
_Real = _machine.RTC
_given: list = []


def install(record: bytearray, own_bytes: int, save) -> None:
    """record: the board's copy of that memory, of which it has own_bytes. save: writes it there."""
    _given.extend((record, own_bytes, save))
    this = sys.modules[__name__]
    for name in dir(_machine):
        if name[0] != "_" and name != "RTC":
            setattr(this, name, getattr(_machine, name))
    sys.modules["machine"] = this


class RTC:
    def __init__(self, *args) -> None:
        self._real = _Real(*args)

    def __getattr__(self, name: str):
        return getattr(self._real, name)

    def memory(self, data=None):
        record, own_bytes, save = _given
        if data is None:
            return bytes(record[own_bytes:])
        data = data.encode() if isinstance(data, str) else bytes(data)
        if len(data) > _BYTES - own_bytes:
            raise ValueError("buffer too long: the node has %d bytes of it" % own_bytes)
        record[own_bytes:] = data
        return save()
