"""Collects garbage while nobody waits for the node, and before the interpreter has to.

A collection stops everything. But it has to come long before the heap is full: what lives long then
lies together, and leaves room for things of some size.
"""

from raft.consensus.rpc import MAX_NUMBER
from raft.interpreter import LEAST_GARBAGE, collect_early, free_heap, ticks_diff, ticks_ms
from raft.limits import CHANNEL_BYTES, MAX_CHANNELS, MIN_CHANNELS, SHORT_BYTES, SPARE_BYTES

# Garbage is estimated, for MicroPython goes through all of its heap to count it.
DATAGRAM_BYTES = 600  # to or from a peer: mostly for its tag
REQUEST_DATAGRAMS = 5  # a client's request and its answer leave as much as so many
OVERDUE_BYTES = 16384  # of garbage: MicroPython has collected by itself meanwhile
WRITE_BYTES = 10240  # kept free for the garbage of a write that is under way
TURN_BYTES = 80  # of the event loop


def collections(node, facts, health):
    """A generator for `Node.idle`. facts: where it counts them, and keeps the longest (ms).

    health: the board's health.Health; None without a radio.
    """
    counted = left = 0
    while True:
        yield
        datagrams = node.endpoint.sent + node.endpoint.received
        datagrams += REQUEST_DATAGRAMS * node.service.endpoint.received
        left -= (datagrams - counted) * DATAGRAM_BYTES + TURN_BYTES
        counted = datagrams
        # A leader without a majority is awaited for long, and that is when its heap fills up.
        if left <= 0 and (left <= -OVERDUE_BYTES or not node.is_awaited()):
            begun = ticks_ms()
            # The rest is for a write that begins just before the next one is due.
            room = collect_early()
            left = max(room // 3, room - WRITE_BYTES, LEAST_GARBAGE)
            free = free_heap() if room == LEAST_GARBAGE else MAX_NUMBER  # to count it takes time
            affordable = len(node.gate.channels) + (free - SPARE_BYTES) // CHANNEL_BYTES
            node.gate.most = min(max(MIN_CHANNELS, affordable), MAX_CHANNELS)
            if free < SHORT_BYTES:
                node.make_room(SHORT_BYTES)
            facts["gc"] += 1
            facts["gc_ms"] = max(facts["gc_ms"], ticks_diff(ticks_ms(), begun))
            if health and free < 0:
                health.check_memory()
