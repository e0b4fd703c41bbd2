"""For a node that runs on a desk: a clock that goes wrong, a network that takes detours, names.

They are told by the environment of its process:

    RAFT_DESK_CLOCK   how fast its clock is, in thousandths of the real one: 1100 is 10 % fast
    RAFT_DESK_VIA     "7101:31001 7102:31002": what it sends to port 7101 of this machine goes to
                      port 31001 instead, where somebody passes it on or doesn't
    RAFT_DESK_NAMES   a folder in place of a name server: a file has the address of the host it is
                      named after, and while one is empty, who asks for it waits
"""

import os
import time

from host_tools.local.runtime.clock import Clock

_CLOCK = "RAFT_DESK_CLOCK"
_VIA = "RAFT_DESK_VIA"
_NAMES = "RAFT_DESK_NAMES"
_LOOK_S = 0.01
_HOST = "127.0.0.1"


def apply():
    """To be called before anything of the node is imported but `raft.interpreter`."""
    clock = os.getenv(_CLOCK)
    if clock:
        _skew(int(clock))
    routes = os.getenv(_VIA)
    if routes:
        _divert(routes)
    names = os.getenv(_NAMES)
    if names:
        _name(names)


def _skew(permille):
    from raft import interpreter

    clock = Clock(permille, interpreter.ticks_ms, interpreter.ticks_diff, interpreter.sleep_ms)
    interpreter.ticks_ms = clock.ticks_ms
    interpreter.sleep_ms = clock.sleep_ms


def _divert(routes):
    from raft.wire import udp

    detours = {}
    for route in routes.split():
        port, via = route.split(":")
        detours[_hashable(udp.resolve(_HOST, int(port)))] = udp.resolve(_HOST, int(via))
    send = udp.Endpoint.send

    def send_by_detour(endpoint, data, address):
        send(endpoint, data, detours.get(_hashable(address), address))

    udp.Endpoint.send = send_by_detour  # type: ignore[method-assign]


def _name(folder):
    from raft.wire import udp

    resolve = udp.resolve

    def look_up(host, port):
        if not host.replace(".", "").isdigit():
            name, host = host, ""
            while not host:
                with open(folder + "/" + name) as f:
                    host = f.read()
                if not host:
                    time.sleep(_LOOK_S)
        return resolve(host, port)

    udp.resolve = look_up


def _hashable(address):
    return address if isinstance(address, tuple) else bytes(address)
