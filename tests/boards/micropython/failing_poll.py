"""A board in a world whose `poll` raises EIO for a second in every three, as an ESP32's does while
ESP-IDF's heap is empty. Run in place of in_world.py."""

import errno
import sys

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
POWER_ON = "tests.boards.micropython.power_on"

sys.modules[POWER_ON] = sys  # not yet
from tests.boards.micropython import in_world  # noqa: E402

del sys.modules[POWER_ON]

world = in_world.world


def run_until(time, plain=world.run_until):
    if world.queue.waiting and world.now // 1000 % 3 == 0:
        raise OSError(errno.EIO)
    plain(time)


world.run_until = run_until

import tests.boards.micropython.power_on  # noqa: E402, F401
