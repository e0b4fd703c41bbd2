"""The end of a board's life that is no failure; and safe mode: the REPL and nothing else.

Loaded when it comes to that.
"""

import asyncio
import sys
import time

import machine

from board.supervision.safe_mode import CRASHES, END, RETRY, RTC, WELL
from board.supervision.tasks import STEP_MS
from raft.interpreter import print_exception, sleep_ms, ticks_diff, ticks_ms

HELD_MS = 500  # the button
THREAD_MS = 1000  # that a thread gets to end; raftctl waits longer for a prompt
LOOKUP_MS = 25000  # lwIP waits 7 s for each of three name servers; see host_tools/device/repl.py
LONG_MS = 3600 * 1000
FIRST_REST_S, MAX_REST_S = 60, 900  # in safe mode after crashes


def end_well(how=WELL):
    """From now on no node runs in this life, and its end is no failure."""
    memory = RTC()
    record = bytearray(memory.memory())
    if len(record) > END:
        record[END] = how
        memory.memory(record)


def interrupted(tasks, events, has_watchdog) -> None:
    """Somebody has pressed Ctrl-C: end the jobs, and leave the board to the REPL.

    tasks: the board's tasks.Tasks.
    """
    tasks.lives.record[END] = WELL  # The tasks' steps would undo `end_well`.
    tasks.lives.note_running(b"")
    if tasks.node and not tasks.is_stopped:
        try:
            from micropython import kbd_intr

            kbd_intr(-1)  # tools send several Ctrl-C; the REPL enables it again
        except ImportError:
            pass  # CPython
        tasks.parts.clear()  # else the console may read what a tool has typed for the REPL
        asyncio.run(tasks.stop())  # MicroPython continues all other tasks meanwhile
    events("stopped")
    if has_watchdog:
        machine.WDT(timeout=LONG_MS)  # an ESP32's watchdog can't be stopped
    end_thread()


def end_thread():
    """Let the threads end, before somebody at the REPL resets softly.

    A soft reset hangs if it kills a thread that waits in a socket, or for a name server. Without
    the link, lwIP aborts all connections, but a look-up has to time out.
    """
    if "raft.app.worker" in sys.modules:
        from raft.app.worker import is_running

        if is_running():
            _station().disconnect()
            _wait_while(is_running, THREAD_MS)
    if "raft.wire.resolver" in sys.modules:
        from raft.wire.resolver import give_up

        if give_up():
            print("Waiting for the name server.")
            _wait_while(give_up, LOOKUP_MS)


def _wait_while(is_running, limit_ms: int) -> None:
    began = ticks_ms()
    while is_running() and ticks_diff(ticks_ms(), began) < limit_ms:
        time.sleep(0.02)


def _station():
    """The real one, also where the app has got another (app_wifi.py)."""
    import network

    return getattr(network, "raft_station", None) or network.WLAN(network.STA_IF)


async def is_held(pin):
    """Whether the button at that pin is down, and stays so."""
    # After the reset, and not over it: then the ROM would wait for a new firmware instead.
    button = machine.Pin(pin, machine.Pin.IN, machine.Pin.PULL_UP)
    begun = ticks_ms()
    while not button.value():
        if ticks_diff(ticks_ms(), begun) >= HELD_MS:
            return True
        await sleep_ms(20)
    return False


def enter(reason, events, board, crashes=0):
    """Switch the radio off and say why; main.py then ends, and leaves the REPL.

    board: that key of raft-node.json. crashes: in a row, if they are the reason. The watchdog
    then resets the board after a pause, which doubles with each of them.
    """
    if crashes:
        rest_s = min(FIRST_REST_S << min(crashes - CRASHES, 8), MAX_REST_S)
        end_well(RETRY)
        machine.WDT(timeout=1000 * rest_s)
        events("safe_mode", reason=reason, retry_s=rest_s)
        print("No node runs here. The board tries again in %d s, or at Ctrl-D." % rest_s)
    else:
        end_well()
        events("safe_mode", reason=reason)
        print("No node runs here. Put right what is wrong, then reset the board (Ctrl-D).")
    try:  # nothing must come in the way of the REPL
        _station().active(False)
        if "led" in board:
            from board.led import SAFE_MODE, without_node

            led = without_node(board)
            timer = machine.Timer(0)
            timer.init(period=STEP_MS, callback=lambda timer: led.show(SAFE_MODE))
    except Exception as e:
        print_exception(e)
