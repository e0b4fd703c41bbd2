"""A datagram endpoint for asyncio that knows the habits of MicroPython and of lwIP."""

import errno
import socket
import struct

from raft import interpreter
from raft.interpreter import IS_CPYTHON, SMALL_HEAP
from raft.wire.messages import MAX_DATAGRAM, frame_bytes, next_frame

AUTO = "auto"  # a host that is to be found (handshake.py)

ANY = "0.0.0.0"  # to listen at all addresses of a board, whatever they become
LOOPBACK = "127.0.0.1"
BROADCAST = ("255.255.255.255",)


def resolve(host, port):
    """The address of host (str) and port (int), in the form this interpreter sends to.

    Blocks for seconds if the host is a name: see resolver.py. Raises OSError.
    """
    # A tuple on a board and on CPython, raw bytes on MicroPython's unix port.
    return socket.getaddrinfo(host, port, socket.AF_INET, socket.SOCK_DGRAM)[0][-1]


def loopback_of(host: str) -> str:
    """The address of that host if it is on loopback; otherwise empty."""
    if host == "localhost":
        return LOOPBACK
    return host if host[:4] == "127." else ""


def with_port(address, port):
    """The same host's address with another port."""
    if isinstance(address, tuple):
        return address[0], port
    return bytes(address[:2]) + struct.pack(">H", port) + bytes(address[4:])  # a struct sockaddr_in


def host_of(address):
    """The host of an address (str), for people."""
    return address[0] if isinstance(address, tuple) else "%d.%d.%d.%d" % tuple(address[4:8])


MAX_SEARCHES = 16  # for frames inside of what was none, in what was read at one time
SHORT_BYTES = 224  # a small heap is asked for no more; longer datagrams stay in the buffer
PEEK_BYTES = 47  # of the shortest request
PEEK = getattr(socket, "MSG_PEEK", 0)  # an ESP32 has it from MicroPython 1.26 on


class Endpoint:
    """A non-blocking UDP socket bound to `address`, from which broadcasts may be sent.

    address: from `resolve`; an int is a port at `host`; None: any free port.

    buf: a bytearray for `receive`; others may use it while `is_empty()`. heads: of the frames that
    are expected there (messages.heads_of). received, sent: datagrams. errors: failed calls.
    reopened: how often the socket was opened anew; `on_reopen` is called then. joins: whether a
    read may give several datagrams in one piece. max_empty: after so many empty datagrams in a
    row the socket is reopened, at the `host` that it has by then.
    """

    joins = interpreter.JOINS_DATAGRAMS
    max_empty = interpreter.MAX_EMPTY

    def __init__(self, address, buf=b"", heads=(), host: str = ANY):
        self.host = host
        self.received = 0
        self.sent = 0
        self.errors = 0
        self.reopened = 0
        self.on_reopen = None
        self._address = address
        self._buf = buf
        self._view = memoryview(buf)
        self._heads = heads
        self._at = 0  # what was handed out last
        self._next = self._end = 0  # what of the buffer hasn't been handed out
        self._searches = 0  # that are left
        self._open()

    def _open(self):
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        address = self._address
        if isinstance(address, int):
            address = resolve(self.host, address)
        # Without an address it gets a port when it first sends, on lwIP too (udp_sendto binds it).
        if address is not None:
            self.socket.bind(address)

    def serve(self, handle):
        """Await it: calls `handle()` whenever a datagram waits. `handle` takes all there are."""
        return interpreter.serve(self, handle)

    # Not with `recv`, which wants a free piece of heap as large as the largest datagram: in a
    # small heap that has run for a while there is none. But `readinto`, on MicroPython, reads
    # on until its buffer is full, and so joins what waits (py/stream.c, mp_stream_rw).

    def receive(self):
        """The next frame (memoryview, valid until the next call), or None if there is none."""
        if self._next == self._end and not self._read():
            return None
        at = self._at = self._next
        self._next = self._end
        if self.joins:
            self._next = at + frame_bytes(self._buf, at, self._end)
        self.received += 1
        return self._view[at : self._next]

    def refuse(self):
        """What `receive` gave last is no frame of anybody who may speak.

        Its length may be a stranger's lie, and reach over what has come behind it.
        """
        if self.joins and self._searches:
            at = next_frame(self._buf, self._at + 1, self._next, self._heads)
            if at < self._next:
                self._next = at
                self._searches -= 1  # bounded: whoever knows what is looked for may send many

    def is_empty(self):
        """Whether all that was read has been handed out; more may wait in the socket."""
        return self._next == self._end

    def _read(self):
        n = tries = 0
        while n == 0 and tries < self.max_empty:
            tries += 1
            try:
                n = interpreter.read_into(self.socket, self._buf)
            except OSError:
                self.errors += 1
                return False
        if n == 0:
            self._reopen()
        self._next = 0
        self._end = n or 0
        self._searches = MAX_SEARCHES
        return self._end > 0

    def receive_from(self, most):
        """(datagram, cut off behind `most` bytes, and its sender's address), or None.

        If there is a buffer, a long datagram is a memoryview of its end, and the others are bytes.
        """
        for _ in range(self.max_empty):
            found = self._receive_from(most)
            if found is None or found[0]:
                return found
        self._reopen()
        return None

    def receive_whole(self):
        """(datagram, its sender's address), or None. For a heap that has room for the longest."""
        try:
            found = self.socket.recvfrom(MAX_DATAGRAM)
        except OSError:
            return None
        self.received += 1
        if not found[0]:
            self._reopen()
        return found

    def _receive_from(self, most):
        try:
            if SMALL_HEAP and self._buf:
                found = self._receive_into(self._view[-most:])
            else:
                found = self.socket.recvfrom(most)
        except OSError as e:
            if IS_CPYTHON and type(e).__name__ == "BlockingIOError":
                return None  # Windows has another number for it
            if e.errno != errno.EAGAIN:
                self.errors += 1
            return None
        if found[0]:
            self.received += 1
        return found

    def _receive_into(self, view: memoryview) -> tuple:
        # `recvfrom` allocates all that it may need, and `readinto` doesn't tell the sender.
        if PEEK:
            data, sender = self.socket.recvfrom(PEEK_BYTES, PEEK)  # type: ignore[call-arg, unused-ignore]
        else:
            data, sender = self._recvfrom(len(view))
        size = len(data)
        if not PEEK:
            view[:size] = data
        elif size == PEEK_BYTES <= data[6] | data[7] << 8 <= len(view):  # see messages.py
            size = self.socket.readinto(view[: data[6] | data[7] << 8]) or 0
        else:
            self.socket.recvfrom(1)  # which drops all of it, even if it is empty
            return data, sender
        return view[:size] if size > SHORT_BYTES else bytes(view[:size]), sender

    def _recvfrom(self, most: int) -> tuple:
        try:
            return self.socket.recvfrom(most)
        except MemoryError:  # a long request is then cut off, and its client repeats it
            return self.socket.recvfrom(SHORT_BYTES)

    def send(self, data, address):
        """Send one datagram. One that can't be sent is a lost datagram, nothing more."""
        # A dead peer's address gives ENOMEM on lwIP, others EHOSTUNREACH or ETIMEDOUT.
        try:
            self.socket.sendto(data, address)
            self.sent += 1
        except OSError:
            self.errors += 1

    def close(self):
        if IS_CPYTHON and "before_close" in self.__dict__:  # see interpreter.serve
            self.__dict__.pop("before_close")()
        self.socket.close()

    def _reopen(self):
        # An empty datagram marks an ESP32's socket as closed by its peer, for ever
        # (ports/esp32/modsocket.c); a fresh one hears again. Elsewhere, and if there are more
        # of them, it would only lose what waits.
        self.close()
        self._open()
        self.reopened += 1
        if self.on_reopen:
            self.on_reopen()  # whoever waits for the old one
