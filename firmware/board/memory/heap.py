"""Collects garbage while nobody waits for the node, and before the interpreter has to.

A collection stops everything. But it has to come long before the heap is full: what lives long then
lies together, and leaves room for things of some size.
"""

from raft.heap_gate import make_room
from raft.interpreter import LEAST_GARBAGE, SPARED_BYTES, collect_early, ticks_diff, ticks_ms

# Garbage is estimated, for MicroPython goes through all of its heap to count it.
DATAGRAM_BYTES = 600  # to or from a peer: mostly for its tag
REQUEST_DATAGRAMS = 5  # a client's request and its answer leave as much as so many
OVERDUE_BYTES = 16384  # of garbage: MicroPython has collected by itself meanwhile
TURN_BYTES = 80  # of the event loop


def collections(node, facts):
    """A generator for `Node.idle`. facts: where it counts them, and keeps the longest (ms)."""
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
            left = max(room // 3, room - SPARED_BYTES, LEAST_GARBAGE)
            if room == LEAST_GARBAGE:  # Necessary work may have taken the margin without an import.
                make_room()
            facts["gc"] += 1
            facts["gc_ms"] = max(facts["gc_ms"], ticks_diff(ticks_ms(), begun))
