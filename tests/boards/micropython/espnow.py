"""Stands in for the module `_espnow`, as ports/esp32/modespnow.c has it up to MicroPython 1.28.

A frame travels in a UDP broadcast to PORT, behind the sender's channel and both MACs. Between
processes on loopback each receiver picks its own. In a world (tests/boards/radio.py), the air does
that, and also bounds what waits for a board.
"""

import errno
import io
import struct
import time

import uctypes

from tests.boards.micropython import sockets, wear
from tests.boards.micropython.chip import chip

MAX_DATA_LEN = 250
PORT = 7300
HEAD_BYTES = 13
EVERYBODY = b"\xff" * 6
MAX_PEERS = 20
TX_BUFFERS = 32
FRAME_US, BYTE_US = 700, 8  # on the air, at 1 Mbit/s
NOT_INIT, ARG, FULL, NOT_FOUND, EXIST = -0x3065, -0x3066, -0x3068, -0x3069, -0x306B
NO_MEM, NO_MEM_MS = -0x3067, 2000
UNREACHABLE = 118  # EHOSTUNREACH of an ESP32
FIXED = 2  # `is_fixed` among the flags of a dict (py/obj.h)
RECEIVE_BYTES = 1 << 15  # for Linux

port = PORT
is_jammed = False  # the driver has no buffers to send with (on_air.py)
frame = memoryview(bytearray(HEAD_BYTES + MAX_DATA_LEN + 1))
plain_sendto = sockets.Datagrams.sendto


def read_frame(socket):
    """One datagram into `frame`; its size, or 0. on_air.py has a way that leaves no garbage."""
    try:
        data = socket.recvfrom(len(frame))[0]
    except OSError as e:
        assert e.errno == errno.EAGAIN
        return 0
    frame[: len(data)] = data
    return len(data)


def sendto(socket, data, to):
    """A board that has not joined a network reaches only itself by UDP."""
    if to[1] != port and to[0] != sockets.address and not chip.radio.has_link:
        raise OSError(UNREACHABLE)
    return plain_sendto(socket, data, to)


sockets.Datagrams.sendto = sendto


class ESPNowBase(io.IOBase):
    def __init__(self):
        self.peers_table = {}
        self._flags = uctypes.bytearray_at(id(self.peers_table) + struct.calcsize("P"), 1)
        self._flags[0] |= FIXED
        self._mac = chip.radio.settings["mac"]
        self._socket = sockets.Datagrams(needs_router=False)
        self._socket.setblocking(False)
        self._socket.setsockopt(sockets.SOL_SOCKET, sockets.SO_RCVBUF, RECEIVE_BYTES)
        self._socket.bind((sockets.ANY, port))
        self._rxbuf = 526
        self._ring = None
        self._sent = 0
        self._leaving = []  # when each frame that the driver holds will have left, in ticks

    def ioctl(self, request, arg):
        return self._socket.ioctl(request, arg)

    def fileno(self):
        return self._socket.fileno()

    def config(self, rxbuf):
        self._rxbuf = rxbuf

    def active(self, on):
        self._peers = []
        self._is_broken = False
        self._ring = bytearray(self._rxbuf) if on else None  # only for the heap that it takes
        while self._next():
            pass

    def add_peer(self, mac):
        if mac in self._peers:
            raise OSError(EXIST, "ESP_ERR_ESPNOW_EXIST")
        if len(self._peers) == MAX_PEERS:
            raise OSError(FULL, "ESP_ERR_ESPNOW_FULL")
        self._peers.append(mac)
        wear.counts[wear.PEERS] = len(self._peers)

    def stats(self):
        while self._leaving and time.ticks_diff(time.ticks_ms(), self._leaving[0]) >= 0:
            self._leaving.pop(0)
        return self._sent, self._sent - len(self._leaving), 0, 0, 0

    def send(self, mac, data, sync=True):
        assert not sync, "that would block for up to 100 ms"
        if self._ring is None:
            raise OSError(NOT_INIT, "ESP_ERR_ESPNOW_NOT_INIT")
        if len(data) > MAX_DATA_LEN:
            raise OSError(ARG, "ESP_ERR_ESPNOW_ARG")
        if mac not in self._peers:
            raise OSError(NOT_FOUND, "ESP_ERR_ESPNOW_NOT_FOUND")
        if is_jammed:
            time.sleep_ms(NO_MEM_MS)
            raise OSError(NO_MEM, "ESP_ERR_ESPNOW_NO_MEM")
        self.stats()
        assert len(self._leaving) < TX_BUFFERS, "that would block for up to 2 s"
        self._sent += 1
        begins = self._leaving[-1] if self._leaving else time.ticks_ms()
        self._leaving.append(time.ticks_add(begins, (FRAME_US + BYTE_US * len(data)) // 1000 + 1))
        head = bytes((chip.radio.settings["channel"],)) + self._mac + mac
        frame[:HEAD_BYTES] = head
        frame[HEAD_BYTES : HEAD_BYTES + len(data)] = data
        self._socket.sendto(frame[: HEAD_BYTES + len(data)], (sockets.BROADCAST, port))

    def recvinto(self, buffers, timeout_ms):
        assert timeout_ms == 0
        size = 0 if self._is_broken else self._next()
        self._is_broken = self._is_broken or size > HEAD_BYTES + MAX_DATA_LEN
        if self._is_broken:
            raise ValueError("ESPNow.recv(): buffer error")
        if not size:
            return 0
        buffers[0] = bytes(frame[1:7])
        buffers[1][:] = frame[HEAD_BYTES:size]
        self._flags[0] &= ~FIXED
        if buffers[0] not in self.peers_table:
            self.peers_table[buffers[0]] = [-55, 0]
        self._flags[0] |= FIXED
        return size - HEAD_BYTES

    def _next(self):
        """Read the next frame for this board into `frame`; its size, or 0."""
        while True:
            size = read_frame(self._socket)
            if not size:
                return 0
            is_mine = frame[7:HEAD_BYTES] in (self._mac, EVERYBODY) and frame[1:7] != self._mac
            if is_mine and frame[0] in (0, chip.radio.settings["channel"]):
                return size
