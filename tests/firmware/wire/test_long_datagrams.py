"""udp.py in a small heap, where a piece for the longest datagram may cost a board its network."""

import socket
import struct

import pytest

from host_tools.virtual import lwip
from raft.wire import udp

SENDER = "10.0.0.9", 1
MOST = 1225


class Counting(lwip.Socket):
    """asked: how much each read has allocated. piece: the largest that the heap has."""

    def __init__(self, datagrams, piece):
        super().__init__(None, lwip.Board(set()))
        self._waiting = [(data, SENDER) for data in datagrams]
        self._piece = piece
        self.asked = []

    def _look(self):
        pass

    def recvfrom(self, most, flags=0):
        self.asked.append(most)
        if most > self._piece:
            raise MemoryError
        return super().recvfrom(most, flags)


def frame(size, claimed=None):
    return struct.pack("<6xH", size if claimed is None else claimed).ljust(size, b".")


@pytest.fixture
def read(monkeypatch):
    def read(datagrams, peek=socket.MSG_PEEK, piece=MOST):
        monkeypatch.setattr(udp, "SMALL_HEAP", True)
        monkeypatch.setattr(udp, "PEEK", peek)
        endpoint = udp.Endpoint(None, bytearray(1800))
        endpoint.close()
        endpoint.socket, found = Counting(datagrams, piece), []
        while datagram := endpoint.receive_from(MOST):
            assert datagram[1] == SENDER
            assert isinstance(datagram[0], memoryview) == (len(datagram[0]) > udp.SHORT_BYTES)
            found.append(bytes(datagram[0]))
        return found, max(endpoint.socket.asked)

    return read


FRAMES = [frame(size) for size in (40, 47, 48, 223, 224, 225, 900, 40, MOST, MOST, 8)]


def test_datagrams_of_any_length_need_only_a_short_piece(read):
    assert read(FRAMES, piece=256) == (FRAMES, udp.PEEK_BYTES)


@pytest.mark.parametrize("junk", [frame(40, 900), frame(900, 10), frame(900, 2000), b"x"])
def test_what_is_no_frame_takes_no_other_datagram_along(read, junk):
    assert read([junk, frame(500)])[0] == [junk[: udp.PEEK_BYTES], frame(500)]


def test_a_micropython_that_cannot_peek_needs_a_long_piece_for_a_moment(read):
    assert read(FRAMES, peek=0) == (FRAMES, MOST)
    assert read([frame(40), frame(900)], 0, 256)[0] == [frame(40), frame(900)[: udp.SHORT_BYTES]]
