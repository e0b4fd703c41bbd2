"""espnow.py with what a real driver and a real address space do, and no virtual board does."""

import importlib
import struct
import sys
from types import SimpleNamespace

import pytest

C6_ADDRESS = 0x40812340


class Driver:
    def __init__(self):
        self.peers_table = {}
        self.sent = self.done = 0

    def active(self, on):
        pass

    def config(self, rxbuf):
        pass

    def add_peer(self, mac):
        pass

    def stats(self):
        return self.sent, self.done, 0, 0, 0

    def send(self, mac, data, sync):
        self.sent += 1

    def recvinto(self, buffers, timeout_ms):
        return 0


@pytest.fixture
def espnow(monkeypatch):
    monkeypatch.setitem(
        sys.modules, "_espnow", SimpleNamespace(ESPNowBase=Driver, MAX_DATA_LEN=250)
    )
    monkeypatch.setitem(sys.modules, "uctypes", SimpleNamespace())
    module = importlib.import_module("board.radio.espnow")
    module.now = 0
    module.ticks_ms = lambda: module.now
    yield module
    del sys.modules["board.radio.espnow"]


def test_on_a_c6_the_table_of_senders_is_unlocked_at_its_own_address(espnow):
    written = []
    espnow.uctypes.bytearray_at = lambda address, size: written.append(address) or bytearray(1)
    espnow.id = lambda table: C6_ADDRESS - (1 << 31)  # as a small int of 31 bits
    radio = espnow.EspNow()
    radio.socket.peers_table.update(dict.fromkeys(range(espnow.MAX_SENDERS + 1)))

    radio.read_into(bytearray(1400), ())

    assert written == [C6_ADDRESS + struct.calcsize("P")] and not radio.socket.peers_table


def test_lost_send_callbacks_stop_counting_and_late_ones_do_no_harm(espnow):
    radio = espnow.EspNow()
    driver = radio.socket
    for _ in range(2 * espnow.MAX_PENDING):
        radio.send(b"frame", None)
    espnow.now += 2400  # a scan holds frames back for so long
    assert radio.pending() == driver.sent == espnow.MAX_PENDING

    espnow.now += 1000
    assert radio.pending() == 0
    radio.send(b"frame", None)
    assert radio.pending() == 1

    driver.done = driver.sent
    assert radio.pending() == 0
    radio.send(b"frame", None)
    assert radio.pending() == 1


def test_a_driver_that_gets_no_memory_for_its_ring_is_closed_and_counts_as_jammed(espnow):
    radio, calls = espnow.EspNow(), []

    def active(on):
        calls.append(on)
        if on:
            raise MemoryError

    radio.socket.active = active
    with pytest.raises(MemoryError):
        radio.reopen()
    radio.send(b"frame", None)

    assert calls == [False, True, False] and radio.jams > 1 and not radio.socket.sent
