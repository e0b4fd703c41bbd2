"""The Wi-Fi network of a process, which files in its working directory control.

wifi.off       the network is out of reach; it may hold ESP-IDF's number of the reason
wifi.password  the only password that is accepted
wifi.address   the address that is given, which may change at any time
wifi.max_dbm   with more transmit power, attempts fail as a C3 SuperMini's do. Behind a space it
               may hold the reason
wifi.points    the signal of each access point in dBm, in the order in which they are found. Below
               -90, the handshake fails
wifi.refusals  the reasons with which the first attempts after each start fail

The reason 1001 stands for an attempt that gets no address. A blank board has no files, so a
variable such as RAFT_DESK_MAX_DBM can take the place of each but the first.
"""

import os
import socket

from host_tools.virtual import loopback
from host_tools.virtual.hardware.radio import AUTH_EXPIRED, HANDSHAKE_TIMEOUT, NO_AP_FOUND, Radio

LONG_RANGE = 8  # a protocol that no access point speaks
MIN_DBM = -90
EMPTIES = 5  # something else may come between any two, though hardly between all


def failure(radio: Radio) -> int:
    """As `Chip.link_failure`."""
    off, password = read("wifi.off"), _setting("password")
    if off is not None:
        return int(off or NO_AP_FOUND)
    if radio.settings["protocol"] == LONG_RANGE:
        return NO_AP_FOUND
    refusals = (_setting("refusals") or "").split()
    if 0 < radio.attempts <= len(refusals):
        return int(refusals[radio.attempts - 1])
    max_dbm, _, reason = (_setting("max_dbm") or "20").partition(" ")
    if radio.settings["txpower"] > float(max_dbm):
        return int(reason or AUTH_EXPIRED)
    is_too_far = (signals() or [0])[radio.point] < MIN_DBM
    return HANDSHAKE_TIMEOUT if is_too_far or password not in (None, radio.password) else 0


def signals():
    return [int(dbm) for dbm in (_setting("points") or "").split()]


def _setting(name: str) -> "str | None":
    text: str | None = read("wifi." + name) or os.getenv("RAFT_DESK_" + name.upper())
    return text


def read(path):
    """What stands in a file; None if there is none."""
    try:
        os.stat(path)  # a file takes a piece of heap that a real chip doesn't need here
        with open(path) as f:
            return f.read()
    except OSError:
        return None


def given_address():
    return _setting("address") or loopback.ADDRESSES[0]


def force_reopen(host: str, port: int) -> None:
    """Make the endpoint there reopen its socket, which only the task that reads it can do."""
    sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    # An empty datagram does that (raft/wire/udp.py), but not one behind another datagram, which
    # `readinto` takes for the end of that.
    for _ in range(EMPTIES):
        sender.sendto(b"", socket.getaddrinfo(host, port)[0][-1])
    sender.close()
