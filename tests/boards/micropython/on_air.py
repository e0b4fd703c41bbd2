"""A board in a world with access points and channels (tests/boards/radio.py).

Run in place of in_world.py: what this takes would else be missing in the heap of all boards.
"""

import os
import sys

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
POWER_ON = "tests.boards.micropython.power_on"
RADIO = 10  # as in tests/boards/radio.py
LOOK, CONNECT, DISCONNECT, TUNE = range(4)

os.putenv("BOARD_ESPNOW", "7400")
sys.modules[POWER_ON] = sys  # not yet
from tests.boards.micropython import in_world  # noqa: E402

del sys.modules[POWER_ON]

from tests.boards.micropython import espnow  # noqa: E402
from tests.boards.micropython.chip import chip  # noqa: E402

radio = chip.radio


def ask(what, channel=0):
    """Let the world's station do that; then the radio knows how it is. Whether it was done."""
    reply = in_world.world.ask(RADIO, what, channel)
    reason, state = reply[in_world.HOST], reply[in_world.PORT]
    radio.settings["channel"] = state & 15
    radio.has_link = bool(state & 16)
    radio.wants_link = state & 32
    radio.reason = reason
    radio.address = in_world.address if radio.has_link else "0.0.0.0"
    espnow.is_jammed = state & 128
    return not state & 64


def join():
    if not ask(CONNECT):
        raise OSError("Wifi Internal Error")


def tune(channel):
    if not ask(TUNE, channel):
        raise RuntimeError("Wifi Unknown Error 0xffffffff")  # while it scans, or has joined


def read_frame(socket):
    reply = in_world.world.ask(in_world.READ, socket.fileno(), len(espnow.frame))
    return in_world.world.take(espnow.frame, reply[in_world.SIZE])


espnow.read_frame = read_frame
radio.tune, radio.join = tune, join
radio.leave = lambda: ask(DISCONNECT)
radio.poll = lambda: ask(LOOK)

import tests.boards.micropython.power_on  # noqa: E402, F401
