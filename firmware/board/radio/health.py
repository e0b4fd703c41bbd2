"""Notices a radio that has stopped working, and reports ESP-IDF's heap.

This module stays loaded, so it only counts. What to do about a fault is in heal.py.
"""

import gc

import esp32

from raft.interpreter import IS_CLIENT, MAY_USE_ESPNOW, SMALL_HEAP, WAKES_LATE, free_heap
from raft.limits import RADIO_BYTES

INTERNAL_DATA = 0x804  # MALLOC_CAP_INTERNAL | MALLOC_CAP_8BIT: the radio can't do with PSRAM alone
GROWTH_BYTES = 4096  # a heap that exceeds its plan by less is only rounded differently
CHECKS_PER_MINUTE = 6
CHECK_S = 60 // CHECKS_PER_MINUTE
DEAF_S = 3  # in a row, after which a node without memory for its radio restarts


class Health:
    """A part of the board's beat.

    link: the radio.link.Link of a board with ESP-NOW, or None. is_alone: the board is on its
    network, and has received nothing since the last check. deaf_minutes, well_minutes: see heal.py.
    """

    NAME = "wifi"
    EVERY = 8  # steps: a second
    _seconds = 0  # since the last check
    _deaf_s = _heard = _sent = 0  # the latter two count datagrams, as of the last step

    def __init__(self, tasks, node, wifi, link) -> None:
        self.tasks = tasks
        self.node = node
        self.wifi = wifi
        self.link = link
        self.is_alone: int = False
        # Checks in a row without a working network, and with a driver that is out of resources
        self._offline_checks = self._faulty_checks = 0
        self._received = self.deaf_minutes = self.well_minutes = 0
        measure_radio(tasks.lives.facts)

    def step(self) -> None:
        if not IS_CLIENT:
            self._check_memory()
        self._seconds = (self._seconds + 1) % CHECK_S
        if not self._seconds:
            self.check()

    def check(self) -> None:
        wifi = self.wifi
        self._listen()
        measure_radio(self.tasks.lives.facts)
        is_offline = self.is_alone or not wifi.is_up or wifi.ip == "0.0.0.0"
        is_faulty = self.tasks.lives.facts["idf_free"] < RADIO_BYTES
        if MAY_USE_ESPNOW and self.link:
            is_offline = is_offline or self.link.lacks_udp()
            self.link.radio.pending()  # which clears `jams` if a frame has left
            is_faulty = is_faulty or self.link.radio.jams > 1
        offline = self._offline_checks = self._offline_checks + 1 if is_offline else 0
        faulty = self._faulty_checks = self._faulty_checks + 1 if is_faulty else 0
        checks = max(offline, faulty)
        if checks and checks % CHECKS_PER_MINUTE == 0:
            from board.radio.heal import heal

            heal(self, offline // CHECKS_PER_MINUTE, faulty // CHECKS_PER_MINUTE)

    def _listen(self) -> None:
        """Update `is_alone`. The cause may be a deaf radio, peers that are off, or an access point
        that isolates its stations from each other."""
        node, was_alone = self.node, self.is_alone
        if IS_CLIENT:
            received = node.connection.endpoint.received
            expected: int = not node.connection.leader  # then it keeps asking all nodes
        else:
            received = node.endpoint.received - node.dropped + node.greeter.refused
            expected = len(node.others())
        self.is_alone = expected and self.wifi.is_up and received == self._received
        self._received = received
        if not IS_CLIENT and self.is_alone and not was_alone:
            node.events("alone", heard=0, of=expected, **self.wifi.facts)

    def _check_memory(self) -> None:
        """End the node if its radio lacks memory, and has stopped receiving or sending."""
        facts, endpoint = self.tasks.lives.facts, self.node.endpoint
        measure_radio(facts)
        is_silent = endpoint.received == self._heard or endpoint.sent == self._sent
        is_deaf = is_silent and facts["idf_free"] < RADIO_BYTES and self.node.others()
        self._heard, self._sent = endpoint.received, endpoint.sent
        self._deaf_s = self._deaf_s + 1 if is_deaf else 0
        if self._deaf_s >= DEAF_S:
            self.node.failed("wifi", MemoryError(
                "Wi-Fi has %d bytes left, too few to send: the app or the store is too "
                "large for this board (room_kb)" % facts["idf_free"]
            ))  # fmt: skip


def measure_radio(facts: dict) -> None:
    """Put ESP-IDF's heap into those fields."""
    free = largest = lowest = 0
    for region in esp32.idf_heap_info(INTERNAL_DATA):
        free += region[1]
        largest = max(largest, region[2])
        lowest += region[3]
    facts["idf_free"], facts["idf_min"] = free, lowest
    # `mem_free` counts the whole heap and that block, and `free_heap` only the planned heap.
    taken = SMALL_HEAP and WAKES_LATE and gc.mem_free() - largest - free_heap()
    if taken > GROWTH_BYTES:
        facts["idf_taken"] = taken
    else:  # MicroPython returns an area of its heap when that is empty again
        facts.pop("idf_taken", None)
