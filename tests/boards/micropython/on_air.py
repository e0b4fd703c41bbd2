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

from host_tools.virtual.stubs import network  # noqa: E402
from tests.boards.micropython import espnow  # noqa: E402

Station = network.WLAN


def ask(what, channel=0):
    """Let the world's station do that; then the stub knows how it is. Whether it was done."""
    reply = in_world.world.ask(RADIO, what, channel)
    reason, state = reply[in_world.HOST], reply[in_world.PORT]
    Station._settings["channel"] = state & 15
    Station._has_joined = bool(state & 16)
    Station._asked = state & 32
    Station._reason = reason
    Station._address = in_world.address if Station._has_joined else ""
    espnow.is_jammed = state & 128
    return not state & 64


def connect(station, ssid, password=None, *, bssid=None):
    Station._ssid, Station._point = ssid, bssid[0] if bssid else 0
    if not ask(CONNECT):
        raise OSError("Wifi Internal Error")


def config(station, *name, **settings):
    if "channel" in settings and not ask(TUNE, settings.pop("channel")):
        raise RuntimeError("Wifi Unknown Error 0xffffffff")  # while it scans, or has joined
    return plain_config(station, *name, **settings)


def read_frame(socket):
    reply = in_world.world.ask(in_world.READ, socket.fileno(), len(espnow.frame))
    return in_world.world.take(espnow.frame, reply[in_world.SIZE])


espnow.read_frame = read_frame
plain_config = Station.config
Station.config = config
Station.connect = connect
Station.disconnect = lambda station: ask(DISCONNECT)
Station._look = lambda station: ask(LOOK)

import tests.boards.micropython.power_on  # noqa: E402, F401
