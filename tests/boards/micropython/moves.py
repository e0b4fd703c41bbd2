"""A board in a world, whose address may change, and that has to look names up.

Run in place of in_world.py: what this takes would else be missing in the heap of all boards.
"""

import _thread
import sys

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
POWER_ON = "tests.boards.micropython.power_on"
LOOK_UP = 8  # as in tests/boards/world.py

sys.modules[POWER_ON] = sys  # not yet
from tests.boards.micropython import in_world  # noqa: E402

del sys.modules[POWER_ON]

from host_tools.local.runtime import access_point  # noqa: E402
from tests.boards.micropython import sockets  # noqa: E402
from tests.boards.micropython.module import Module  # noqa: E402


def look_up(name):
    in_world.world.tell(LOOK_UP, data=name.encode())
    host = in_world.world.ask(LOOK_UP)[in_world.HOST]
    if not host:
        raise OSError(-2)
    return in_world.unpacked(host)


def getaddrinfo(host, port):
    return [((host if host.replace(".", "").isdigit() else look_up(host), port),)]


sockets.real_getaddrinfo = getaddrinfo
access_point.given_address = lambda: look_up("own")
# No time passes in a thread, either
sys.modules["_thread"] = Module(_thread, start_new_thread=lambda call, args: call(*args))  # type: ignore[assignment]

import tests.boards.micropython.power_on  # noqa: E402, F401
