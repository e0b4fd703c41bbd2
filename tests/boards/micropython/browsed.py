"""A board of tests/boards/garden.py: browsers reach its page, and it tells when a turn starts.

Run in place of in_world.py. A datagram to a listening socket stands for a connection that has sent
its whole request. Each write of the server goes back as a datagram, whose first byte is its number,
since the air reorders them. A write of nothing is the close.
"""

import sys

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
POWER_ON = "tests.boards.micropython.power_on"
REQUEST_BYTES = 224
TURN = 255  # as in tests/boards/garden.py

sys.modules[POWER_ON] = sys  # not yet
from tests.boards.micropython import in_world  # noqa: E402

del sys.modules[POWER_ON]


class Connection:
    def __init__(self, listener, request, peer):
        self._listener, self._unread, self._peer = listener, request, peer
        self._writes = 0

    def setblocking(self, is_blocking):
        pass

    def recv(self, most):
        data, self._unread = self._unread[:most], self._unread[most:]
        return data

    def send(self, data):
        self._listener.sendto(bytes((self._writes,)) + data, self._peer)
        self._writes += 1
        return len(data)

    def close(self):
        self.send(b"")


def accept(listener):
    request, peer = listener.recvfrom(REQUEST_BYTES)
    return Connection(listener, request, peer), peer


def ipoll(ms, plain=in_world.world.queue.ipoll):
    """The node handles each ready socket within this iteration, and a task runs after it."""
    for ready in plain(ms):
        yield ready
        in_world.world.tell(TURN)


in_world.Socket.accept = accept
in_world.world.queue.ipoll = ipoll

import tests.boards.micropython.power_on  # noqa: E402, F401
