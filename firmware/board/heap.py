"""Collects garbage while nobody waits for the node, and before the interpreter has to.

A collection stops everything. But it has to come long before the heap is full: what lives long then
lies together, and leaves room for things of some size.
"""

from raft.interpreter import LEAST_GARBAGE, collect_early, free_heap, ticks_diff, ticks_ms
from raft.wire.access import MAX_CHANNELS
from raft.wire.messages import MAX_NUMBER

FEW_CHANNELS = 6  # of clients, while the heap is nearly full: others need another round trip
SPARE_BYTES = 6000  # of heap that channels never take
CHANNEL_BYTES = 256  # that must be free besides for each one; it takes less than half of that

# Garbage is estimated, for MicroPython goes through all of its heap to count it.
DATAGRAM_BYTES = 600  # to or from a peer: mostly for its tag
REQUEST_DATAGRAMS = 5  # a client's request and its answer leave as much as so many
TURN_BYTES = 80  # of the event loop


def collections(node, facts, wifi):
    """A generator for `Node.idle`. facts: where it counts them, and keeps the longest (ms).

    wifi: None if there is none.
    """
    counted = left = 0
    while True:
        yield
        datagrams = node.endpoint.sent + node.endpoint.received
        datagrams += REQUEST_DATAGRAMS * node.service.endpoint.received
        left -= (datagrams - counted) * DATAGRAM_BYTES + TURN_BYTES
        counted = datagrams
        if left <= 0:
            begun = ticks_ms()
            # The rest is for a write that begins just before the next one is due.
            room = collect_early()
            left = max(room // 3, LEAST_GARBAGE)
            free = free_heap() if room == LEAST_GARBAGE else MAX_NUMBER  # to count it takes time
            affordable = (free - SPARE_BYTES) // CHANNEL_BYTES
            node.gate.most = min(max(FEW_CHANNELS, affordable), MAX_CHANNELS)
            facts["gc"] += 1
            facts["gc_ms"] = max(facts["gc_ms"], ticks_diff(ticks_ms(), begun))
            if wifi and free < 0:
                wifi.check_memory()
