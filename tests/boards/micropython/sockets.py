"""The module `socket` of a virtual board: loopback stands for its Wi-Fi.

The board has one of the addresses 127.0.0.x; what it sends to 255.255.255.255 goes to all of them.
Addresses are tuples, as on an ESP32 (ports/esp32/modsocket.c). A board whose memory has no room
left for its radio (memory.py) neither sends nor hears, nor does one whose station has no link.
"""

import errno
import io
import struct
from socket import SO_BROADCAST, SO_REUSEADDR, SOL_SOCKET  # noqa: F401
from socket import getaddrinfo as real_getaddrinfo
from socket import socket as RealSocket

from host_tools.virtual.loopback import ADDRESSES
from tests.boards.micropython import wear
from tests.boards.micropython.chip import chip

AF_INET = 2
SOCK_STREAM = 1
SOCK_DGRAM = 2
SO_RCVBUF = 8 if SOL_SOCKET == 1 else 0x1002  # of Linux and of macOS; MicroPython lacks it
MSG_PEEK = 2  # of both. An ESP32 has it from MicroPython 1.26 on.

MAILBOX = 4000  # for Linux: of datagrams like a client's, then, six wait, as on an ESP32

ANY, OWN, BROADCAST = "0.0.0.0", "127.0.0.1", "255.255.255.255"
GET_FILE_NUMBER = 10  # a request to streams (py/stream.h)

address = OWN  # of this board
memory = None  # memory.Memory


def getaddrinfo(host, port, *how):
    # Here, for another board may have that address on this network, and sends from there.
    raw = real_getaddrinfo(address if host == OWN else host, port)[0][-1]
    kind = how[1] if how[1:] and how[1] else SOCK_STREAM
    return [(AF_INET, kind, 0, "", _told(raw))]


def _told(raw):
    return "%d.%d.%d.%d" % tuple(raw[4:8]), struct.unpack_from(">H", raw, 2)[0]


def _raw(to):
    return real_getaddrinfo(to[0], to[1])[0][-1]


def socket(family=AF_INET, kind=SOCK_STREAM, protocol=0):
    return Datagrams() if kind == SOCK_DGRAM else Stream(RealSocket(AF_INET, SOCK_STREAM))


class Stream(io.IOBase):
    """A TCP socket. While the radio lacks memory, it makes and takes no connections."""

    def __init__(self, inner):
        self._inner = inner

    def __getattr__(self, name):
        return getattr(self._inner, name)

    def ioctl(self, request, arg):
        return self._inner.fileno() if request == GET_FILE_NUMBER else -1

    def bind(self, to):
        self._inner.bind(_raw((address, to[1]) if to[0] in (ANY, "") else to))

    def connect(self, to):
        if memory.is_deaf():
            raise OSError(errno.ENOMEM)
        self._inner.connect(_raw(to))

    def accept(self):
        inner, peer = self._inner.accept()
        if memory.is_deaf():
            inner.close()
            raise OSError(errno.ECONNABORTED)
        return Stream(inner), _told(peer)


class Datagrams(io.IOBase):
    """A UDP socket, non-blocking. Without `needs_router` it carries the frames of ESP-NOW."""

    def __init__(self, needs_router=True):
        self._needs_router = needs_router
        self._inner = RealSocket(AF_INET, SOCK_DGRAM)
        self._inner.setsockopt(SOL_SOCKET, SO_RCVBUF, MAILBOX)
        wear.counts[wear.SOCKETS] += 1

    def ioctl(self, request, arg):
        return self.fileno() if request == GET_FILE_NUMBER else -1

    def fileno(self):
        return self._inner.fileno()

    def setblocking(self, is_blocking):
        self._inner.setblocking(is_blocking)

    def setsockopt(self, level, option, value):
        self._inner.setsockopt(level, option, value)

    def bind(self, to):
        memory.look()  # a node that opens has loaded its app
        memory.join()
        self._inner.bind(_raw((address, to[1]) if to[0] == ANY else to))

    def _is_cut_off(self):
        is_away = chip.radio.settings["ssid"] and not chip.radio.has_link
        return memory.is_deaf() or self._needs_router and is_away

    def sendto(self, data, to):
        if self._is_cut_off():
            return len(data)
        if to[0] == BROADCAST:
            self._broadcast(data, to[1])
        else:
            self._inner.sendto(data, _raw(to))
        return len(data)

    def _broadcast(self, data, port):
        for host in ADDRESSES:
            try:
                self._inner.sendto(data, _raw((host, port)))
            except OSError:
                if host == OWN:  # macOS has no other on loopback
                    raise

    def recvfrom(self, most, flags=0):
        is_deaf = self._is_cut_off()
        data, sender = self._inner.recvfrom(most, 0 if is_deaf else flags)
        if is_deaf:
            raise OSError(errno.EAGAIN)
        return data, _told(sender)

    def readinto(self, buf):
        n = self._inner.readinto(buf)
        return None if n is None or self._is_cut_off() else n

    def close(self):
        self._inner.close()
        wear.counts[wear.SOCKETS] -= 1
