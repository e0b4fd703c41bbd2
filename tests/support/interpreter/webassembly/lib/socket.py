"""UDP sockets as an ESP32 has them, whose datagrams stay within this process."""

import errno
import io
import select

AF_INET = 2
SOCK_DGRAM = 2
SOL_SOCKET = 0xFFF
SO_BROADCAST = 0x20
FIRST_FREE_PORT = 49152

_POLL = 3  # MP_STREAM_POLL in py/stream.h, and what a closed stream answers
_POLLNVAL = 0x20
_ANY = "0.0.0.0"
_ALL = "255.255.255.255"
_bound = {}  # address -> socket


def getaddrinfo(host, port, *how):
    if not host.replace(".", "").isdigit():
        raise OSError(-202)  # as lwIP says of a name that nobody knows
    return [(AF_INET, SOCK_DGRAM, 0, "", (host, port))]


class socket(io.IOBase):
    def __init__(self, *how):
        self._address = None
        self._is_closed = False
        self._waits = True
        self._inbox = []  # (datagram, sender)

    def setblocking(self, waits):
        self._waits = waits

    def setsockopt(self, *option):
        pass

    def bind(self, address):
        host, port = address
        if port == 0:
            port = FIRST_FREE_PORT
            while (host, port) in _bound:
                port += 1
        elif address in _bound:
            raise OSError(errno.EADDRINUSE)
        self._address = host, port
        _bound[self._address] = self

    def sendto(self, data, address):
        if not self._address:
            self.bind((_ANY, 0))
        host, port = self._address
        sender = ("127.0.0.1" if host == _ANY else host, port)
        for (host, port), receiver in _bound.items():
            if port == address[1] and (host in (address[0], _ANY) or address[0] == _ALL):
                receiver._inbox.append((bytes(data), sender))
        return len(data)

    def recvfrom(self, most):
        if not self._inbox:
            assert not self._waits, "nobody else runs who could send something"
            raise OSError(errno.EAGAIN)
        datagram, sender = self._inbox.pop(0)
        return datagram[:most], sender

    def recv(self, most):
        return self.recvfrom(most)[0]

    def readinto(self, buf):
        """Reads on until `buf` is full (py/stream.c), and so joins datagrams."""
        if not self._inbox:
            return None
        size = 0
        while size < len(buf) and self._inbox:
            datagram = self.recv(len(buf) - size)
            if not datagram:
                break  # the end, as it looks
            buf[size : size + len(datagram)] = datagram
            size += len(datagram)
        return size

    def ioctl(self, request, events):
        if request != _POLL:
            return 0
        if self._is_closed:
            return _POLLNVAL
        return events & (select.POLLIN | select.POLLOUT if self._inbox else select.POLLOUT)

    def close(self):
        self._is_closed = True
        if _bound.get(self._address) is self:
            del _bound[self._address]
