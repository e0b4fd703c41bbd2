"""What stock MicroPython does on an ESP32 and a desk doesn't, each habit to be had by its name.

A node on a desk has those that its raft-node.json lists as `habits` of `desk`; that comes from
`[desk]` in cluster.toml, or from `raftctl demo --habit`. lwip.py describes those of a socket.
The others are:

    flash  writes and erases stall; a kill meanwhile acts as a power cut
    nvs    NVS is empty at each start
    wrap   ticks wrap two seconds after each start
"""

import time

from host_tools.virtual import config

HABITS = (
    "empty", "mailbox", "mtu", "enomem", "speed", "wakeups", "powersave", "flash", "nvs", "wrap",
)  # fmt: skip
ALL = "all"

TICKS_PERIOD = 1 << 30  # ms
BEFORE_WRAP_MS = 2000  # so soon after the start the ticks begin again at 0
RTOS_TICK_MS = 10
TURN_S = 0.0001  # that a turn of its event loop takes at least

_awake = 0  # tasks that wait for nothing but their next turn

_OF_SOCKETS = {"empty", "mailbox", "mtu", "enomem", "speed", "wakeups", "powersave"}


def wanted():
    """The names (set) that the node's configuration lists."""
    return set(config.read().get("desk", {}).get("habits", ()))


def apply():
    """To be called before anything of the node is imported but `raft.interpreter`."""
    names = wanted()
    if "wrap" in names:
        _wrap_soon()
    if "wakeups" in names:
        _wake_by_ticks()
    if "nvs" in names:
        _wipe_nvs()
    if names & _OF_SOCKETS:
        from host_tools.virtual import lwip

        lwip.install(lwip.Board(names))


def ticks_diff(later, earlier):
    """The time from one to the other, of ticks that wrap."""
    half = TICKS_PERIOD // 2
    return (later - earlier + half) % TICKS_PERIOD - half


def ticks_after(elapsed_ms):
    """The ticks of a clock that was started so long ago, shortly before they wrap."""
    return (elapsed_ms - BEFORE_WRAP_MS) % TICKS_PERIOD


def _wrap_soon():
    from raft import interpreter

    real_ms, real_diff = interpreter.ticks_ms, interpreter.ticks_diff
    begun = real_ms()
    interpreter.ticks_ms = lambda: ticks_after(real_diff(real_ms(), begun))
    interpreter.ticks_diff = ticks_diff


def _wake_by_ticks():
    from host_tools.virtual import lwip
    from raft import interpreter

    ticks_ms, sleep_ms = interpreter.ticks_ms, interpreter.sleep_ms

    async def sleep(ms):
        if ms > 0:
            await sleep_ms(ms + -(ticks_ms() + ms) % RTOS_TICK_MS)
        else:  # the event loop goes on at once, and looks at the sockets each time
            global _awake
            time.sleep(TURN_S)
            _awake += 1
            try:
                await sleep_ms(0)
            finally:
                _awake -= 1

    async def wait():
        begun = ticks_ms()
        while True:
            await sleep_ms(0 if _awake else 1)
            if _awake or ticks_ms() // RTOS_TICK_MS != begun // RTOS_TICK_MS:
                return

    interpreter.sleep_ms = sleep
    interpreter.WAKES_LATE = True
    lwip.wait = wait  # type: ignore[assignment]


def _wipe_nvs():
    from host_tools.virtual.nvs_file import NvsFile

    NvsFile().wipe()
