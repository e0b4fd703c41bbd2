"""The entry points of the handshake's rare work (handshake.py): no hello is sent while all is well.

The linker moves the methods of `Greeter` that only these functions call into this module.
"""


def send(greeter) -> None:
    greeter._ask_peers()


def receive(greeter, key, frame, sender) -> None:
    greeter._take_hello(key, frame, sender)
