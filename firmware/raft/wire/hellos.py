"""Receives a hello (handshake.py). That is rare work: no hello is sent while all is well.

The linker moves the methods of `Greeter` that only this function calls into this module. It is
kept while it runs, because it loads further code, and hellos come in bursts.
"""

from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Address
    from raft.wire.handshake import Greeter
    from raft.wire.seal import Key


def receive(greeter: "Greeter", key: "Key", frame: bytes, sender: "Address") -> None:
    keep(__name__)
    greeter._take_hello(key, frame, sender)
    keep(__name__, False)
