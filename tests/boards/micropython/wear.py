"""Counts what a board takes of the chip."""

from host_tools.virtual.wear import TIMER_STARTS

# Of `counts`: NVS handles and timer starts since the reset; sockets that are open; ESP-NOW's peers
HANDLES, TIMERS, SOCKETS, PEERS = range(4)
START_HANDLES = 16  # these fit into the holes beside the radio's largest block

counts = [0] * 4


def is_clock_stopped():
    """Only virtual time then stops (in_world.py)."""
    return counts[TIMERS] >= TIMER_STARTS
