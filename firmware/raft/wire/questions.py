"""Sends the hellos that ask peers who and where they are (handshake.py).

The linker fills this module as it does hellos.py. The two are apart because a hello that arrives
also loads the code for claims, and a short heap has no room for all three beside a job's code.
"""

from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.wire.handshake import Greeter


def send(greeter: "Greeter") -> None:
    keep(__name__)
    greeter._ask_peers()
    keep(__name__, False)
