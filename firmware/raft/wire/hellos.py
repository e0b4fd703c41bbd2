"""The entry points of the handshake's rare work (handshake.py): no hello is sent while all is well.

The linker moves the methods of `Greeter` that only these functions call into this module. It is
kept while they run, because they load further code, and hellos come in bursts.
"""

from raft.loader import keep


def send(greeter) -> None:
    keep(__name__)
    greeter._ask_peers()
    keep(__name__, False)


def receive(greeter, key, frame, sender) -> None:
    keep(__name__)
    greeter._take_hello(key, frame, sender)
    keep(__name__, False)
