"""A board of tests/boards/garden.py: browsers reach its page, and it tells when a turn starts.

Run in place of in_world.py. A datagram to a listening socket stands for a connection that has sent
its whole request. Each write of the server goes back as a datagram, whose first byte is its number,
since the air reorders them. A write of nothing is the close.

As in lwIP, a connection takes the radio's memory, and so does each segment until the browser has
acknowledged it. A request for `/gone` comes from a browser that leaves without doing that.
"""

import errno
import sys

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
POWER_ON = "tests.boards.micropython.power_on"
# An import takes 4 KB of this interpreter's stack, and under 1 KB of a chip's. The page nests one.
CALLS_MAIN = True
REQUEST_BYTES = 224
TURN = 255  # as in tests/boards/garden.py
CONNECTION_BYTES, SEGMENT_BYTES = 400, 1700
SEGMENT_DATA, MAX_SEGMENTS = 1440, 4  # TCP_MSS, and TCP_SND_BUF in those
ACK_MS, GONE_MS = 200, 20000  # A phone that saves power acknowledges late.

sys.modules[POWER_ON] = sys  # not yet
from tests.boards.micropython import in_world  # noqa: E402

del sys.modules[POWER_ON]


class Connection:
    def __init__(self, listener, request, peer):
        self._listener, self._unread, self._peer = listener, request, peer
        self._writes = 0
        self._ack_ms = GONE_MS if b"/gone" in request else ACK_MS
        self._own = in_world.sockets.memory.hold(CONNECTION_BYTES)
        self._segments = ()  # when each is acknowledged
        self._room = 0  # for more data in the last one, which waits for the others

    def setblocking(self, is_blocking):
        pass

    def recv(self, most):
        data, self._unread = self._unread[:most], self._unread[most:]
        return data

    def send(self, data):
        now = in_world.world.now
        self._segments = tuple([due for due in self._segments if due > now])
        if len(self._segments) < 2 or len(data) > self._room:
            if len(self._segments) == MAX_SEGMENTS:
                raise OSError(errno.EAGAIN)
            due = max(self._segments + (now,)) + self._ack_ms
            in_world.sockets.memory.hold(SEGMENT_BYTES)[0] = due
            self._segments, self._room = self._segments + (due,), SEGMENT_DATA
        self._room -= len(data)
        self._deliver(data)
        return len(data)

    def _deliver(self, data):
        self._listener.sendto(bytes((self._writes & 255,)) + data, self._peer)
        self._writes += 1

    def close(self):
        self._own[0] = max(self._segments + (in_world.world.now,))
        self._deliver(b"")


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

from tests.boards.micropython import power_on  # noqa: E402

power_on.main()
