"""Counts what a board takes of the chip, and charges it as the chip does."""

from host_tools.virtual.wear import NVS_HANDLE_BYTES, TIMER_STARTS

# Of `counts`: NVS handles and timer starts since the reset; sockets that are open; ESP-NOW's peers
HANDLES, TIMERS, SOCKETS, PEERS = range(4)
START_HANDLES = 16  # these fit into the holes beside the radio's largest block

counts = [0] * 4


def is_clock_stopped():
    """Only virtual time then stops (in_world.py)."""
    return counts[TIMERS] >= TIMER_STARTS


def install(esp32, machine, sockets):
    open_handle = esp32.NVS.__init__

    def open_and_charge(nvs, namespace):
        open_handle(nvs, namespace)
        counts[HANDLES] += 1
        if counts[HANDLES] > START_HANDLES:
            sockets.memory.left -= NVS_HANDLE_BYTES

    def start_timer(timer, period, callback):
        counts[TIMERS] += 1

    esp32.NVS.__init__ = open_and_charge
    machine.Timer.init = start_timer
