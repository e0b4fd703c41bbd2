"""A board in a world whose app may block: it has threads, and TCP to servers on loopback.

Run in place of in_world.py. A server that runs answers in no time. One that doesn't is a machine
that is switched off: it is silent, and lwIP takes its time to give up.
"""

import _thread
import errno
import io
import socket as real
import sys

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
POWER_ON = "tests.boards.micropython.power_on"
LOOPBACK = "127.0.0.1"  # where every server really is
CONNECT_MS = 18000  # until `connect` gives up
ABORT_MS = 60000  # until a connection does whose data aren't acknowledged
STACK_BYTES = 6 * 1024  # that a thread takes of the radio's memory
GET_FILE_NUMBER = 10  # a request to streams (py/stream.h)

sys.modules[POWER_ON] = sys  # not yet
from tests.boards.micropython import in_world  # noqa: E402

del sys.modules[POWER_ON]

from tests.boards.micropython import sockets  # noqa: E402
from tests.boards.micropython.module import Module  # noqa: E402

world = in_world.world


class Thread:
    """Runs while all others stand still, until it sleeps: as under an ESP32's global lock."""

    running = None
    sleeping = []

    def __init__(self, function, args):
        self._goes, self._stands = _thread.allocate_lock(), _thread.allocate_lock()
        self._goes.acquire()
        self._stands.acquire()
        self.wakes_at = 0
        sockets.memory.left -= STACK_BYTES
        _thread.start_new_thread(self._run, (function, args))
        self.go_on()

    def _run(self, function, args):
        self._goes.acquire()
        try:
            function(*args)
        finally:
            sockets.memory.left += STACK_BYTES
            self._stands.release()

    def go_on(self):
        Thread.running = self
        self._goes.release()
        self._stands.acquire()
        Thread.running = None

    def sleep(self, ms):
        self.wakes_at = world.now + ms
        Thread.sleeping.append(self)
        self._stands.release()
        self._goes.acquire()


def sleep_ms(ms):
    (Thread.running or world).sleep(ms)


def run_until(time, plain=world.run_until):
    plain(time)
    if Thread.sleeping and Thread.sleeping[0].wakes_at <= world.now:
        Thread.sleeping.pop(0).go_on()


class Stream(io.IOBase):
    """A TCP client."""

    def __init__(self):
        self._inner = real.socket()
        self._timeout_ms = None
        self._aborts_at = None  # known once the server has gone

    def ioctl(self, request, arg):
        return self._inner.fileno() if request == GET_FILE_NUMBER else -1

    def close(self):
        self._inner.close()

    def settimeout(self, seconds):
        self._timeout_ms = None if seconds is None else int(1000 * seconds)

    def setblocking(self, is_blocking):
        self.settimeout(None if is_blocking else 0)

    def connect(self, to):
        try:
            self._inner.connect(real.getaddrinfo(LOOPBACK, to[1])[0][-1])
        except OSError:
            self._aborts_at = world.now + CONNECT_MS
            self._wait()

    def write(self, data, size=None):
        data = data if size is None else data[:size]
        try:
            self._inner.write(data)
        except OSError:
            self._lose()
        return len(data)

    def read(self, size):
        self._inner.setblocking(self._timeout_ms != 0)
        try:
            data = self._inner.read(size)
        except OSError:
            data = b""
        if data != b"" or not size:
            return data
        self._lose()
        return self._wait() if self._timeout_ms != 0 else None

    def readline(self):
        return self._inner.readline()

    def _lose(self):
        self._aborts_at = self._aborts_at or world.now + ABORT_MS
        if world.now >= self._aborts_at:
            raise OSError(errno.ECONNABORTED)

    def _wait(self):
        left_ms = self._aborts_at - world.now
        sleep_ms(min(left_ms, self._timeout_ms or left_ms))
        raise OSError(errno.ECONNABORTED if world.now >= self._aborts_at else errno.ETIMEDOUT)


def socket(family=sockets.AF_INET, kind=sockets.SOCK_STREAM, protocol=0, plain=sockets.socket):
    return Stream() if kind == sockets.SOCK_STREAM else plain(family, kind, protocol)


world.run_until = run_until
sockets.socket = socket
sys.modules["time"].sleep_ms = sleep_ms
sys.modules["time"].sleep = lambda seconds: sleep_ms(int(1000 * seconds))
sys.modules["_thread"] = Module(_thread, start_new_thread=Thread)

import tests.boards.micropython.power_on  # noqa: E402, F401
