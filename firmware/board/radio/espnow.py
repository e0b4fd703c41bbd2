"""Datagrams over ESP-NOW, whose frames hold 250 bytes.

The first piece of a datagram is its first 250 bytes, so it begins with the mark and has the length
(raft/wire/messages.py). Each further piece is its number, from 1 on, and the next 249 bytes. Pieces
aren't authenticated: if one is wrong, the datagram's tag is.

A board reassembles one datagram at a time, and only from known MACs, so a lost piece loses the
datagram. If the radio's queue is full, a datagram is dropped, so sending never blocks.
"""

import struct

import _espnow
import uctypes

from raft.interpreter import ticks_diff, ticks_ms
from raft.wire.messages import MARK, MAX_DATAGRAM

PIECE_BYTES = 250
EVERYBODY = b"\xff" * 6
RING_BYTES = 1456  # of heap, for frames that wait: the longest datagram, a status, fits
MAX_PEERS = 20  # of ESP-IDF; others get broadcasts
MAX_PENDING = 20  # frames that the driver holds; with 32, `send` would block for up to 2 s
LOST_MS = 3000  # without a send callback, which is longer than a scan: then none will come
MAX_SENDERS = 16  # in MicroPython's `peers_table`
NO_MEM = -0x3067  # ESP_ERR_ESPNOW_NO_MEM, which `send` raises after those 2 s
FIXED = 2  # `is_fixed` among the flags of a dict (py/obj.h)


class EspNow:
    """socket: can be polled. sender: the MAC of the frame that was read last.

    is_muted: nothing is sent. jams: how often the driver has had no buffer since it last sent a
    frame. After the first it is reopened, and after others nothing is sent until heal.py does that.
    """

    def __init__(self) -> None:
        self.socket = _espnow.ESPNowBase()
        self.sender = b""
        self.is_muted = False
        self.jams = 0
        self._read: list = [b"", bytearray(_espnow.MAX_DATA_LEN)]
        self._pieces: list[bytes] = []  # of one datagram at a time
        self._joining = b""  # the MAC that they are from
        self.reopen()

    def reopen(self) -> None:
        self._peers: list[bytes] = []
        self._is_jammed = False
        self._moved = ticks_ms()  # when the last one came, or none was due
        self.socket.active(False)
        self.socket.config(rxbuf=RING_BYTES)
        try:
            self.socket.active(True)
        except (MemoryError, OSError):
            self.jams, self._is_jammed = 2, True  # so that heal.py takes over
            self.socket.active(False)  # it may be active without a ring, at which `poll` panics
            raise
        self._done, self._lost = self.socket.stats()[1], 0  # counts of send callbacks

    def pending(self) -> int:
        """How many frames have yet to be sent. ESP-IDF may lose the callback that says so."""
        counts, now = self.socket.stats(), ticks_ms()
        open_count = counts[0] - counts[1]
        if counts[1] != self._done:
            self.jams, self._is_jammed = 0, False
        if counts[1] != self._done or open_count <= self._lost:
            self._done, self._moved, self._lost = counts[1], now, min(self._lost, open_count)
        elif ticks_diff(now, self._moved) > LOST_MS:
            self._lost = open_count
        return open_count - self._lost

    def send(self, data, address, mac=EVERYBODY) -> None:
        """As `Endpoint.send`, but to a MAC. A datagram that can't be sent at once is lost."""
        is_full = self.pending() + len(data) // PIECE_BYTES >= MAX_PENDING
        if is_full or self.is_muted or self._is_jammed:
            return
        if mac not in self._peers and len(self._peers) >= MAX_PEERS - 1:
            mac = EVERYBODY
        try:
            if mac not in self._peers:
                self.socket.add_peer(mac)
                self._peers.append(mac)
            self.socket.send(mac, data[:PIECE_BYTES], False)
            for at in range(PIECE_BYTES, len(data), PIECE_BYTES - 1):
                piece = bytes((at // (PIECE_BYTES - 1),)) + data[at : at + PIECE_BYTES - 1]
                self.socket.send(mac, piece, False)
        except OSError as e:
            if e.args[0] == NO_MEM:
                self._is_jammed = True
                self.jams += 1
                if self.jams == 1:
                    self.reopen()

    def read_into(self, buf, macs) -> int:
        """Read one frame; the length of the datagram in `buf` if that completes one, else 0.

        -1: no frame waits. macs: of the senders whose long datagrams are joined.
        """
        try:
            size = self.socket.recvinto(self._read, 0)
        except ValueError:  # a frame of over 250 bytes up to MicroPython 1.28, or a race there
            self.reopen()
            return -1
        self._forget_senders()
        self.sender, piece = self._read
        if size < 2:
            return -1 if size == 0 else 0
        if piece[0] == MARK and size > 7 and piece[6] | piece[7] << 8 == size:
            buf[:size] = piece
            return size
        return self._join(piece, buf) if self.sender in macs and size <= PIECE_BYTES else 0

    def _join(self, piece, buf) -> int:
        pieces = self._pieces
        if piece[0] == MARK and len(piece) == PIECE_BYTES:
            pieces[:] = [bytes(piece)]
            self._joining = self.sender
        elif pieces and self.sender == self._joining and piece[0] == len(pieces):
            pieces.append(bytes(piece[1:]))
            size = sum(map(len, pieces))
            if size >= min(pieces[0][6] | pieces[0][7] << 8, MAX_DATAGRAM):
                at = 0
                while pieces:
                    buf[at : at + len(pieces[0])] = pieces[0]
                    at += len(pieces.pop(0))
                return size
            if len(piece) < PIECE_BYTES:  # only the last one is shorter
                pieces.clear()
        return 0

    def _forget_senders(self) -> None:
        """MicroPython keeps an entry for each MAC that it hears, in a read-only dict."""
        table = self.socket.peers_table  # type: ignore[attr-defined, unused-ignore]
        if len(table) > MAX_SENDERS:
            address = id(table)
            if address < 0:  # a small int has 31 bits, and the RAM of a C5 or C6 lies above 2^30
                address += 1 << 31
            uctypes.bytearray_at(address + struct.calcsize("P"), 1)[0] &= ~FIXED
            table.clear()
