"""Carries the time of day through a restart that the board orders itself, or a deployment.

The chip's calendar counts on through a software reset, and starts again at power-on. After a panic
or a watchdog reset it can be hours off (esp-idf#13066). So its difference from the true time is
saved only when the node stops in order, and only the next start can use it. Loaded for either.
"""

import json
import time

import machine
from esp32 import NVS

from board.record import NAMESPACE

KEY = "time"  # the JSON list [calendar, utc, set_at, source], in seconds
MAX_BYTES = 64
LAST_LIFE = 8  # where the RTC's record has the length of the life before; 0 after a power cut
MAX_STOP_S = 3600  # a calendar that an app or a tool has set shows as a longer stop


def save(clock) -> None:
    """clock: a raft.app.daytime.clock.Clock."""
    if clock.is_settled and clock.utc():
        fields = int(time.time()), clock.seconds(), clock.set_at, clock.source
        nvs = NVS(NAMESPACE)
        nvs.set_blob(KEY, json.dumps(fields))
        nvs.commit()


def restore(clock, lives) -> None:
    """lives: the board's safe_mode.Lives."""
    nvs, buffer = NVS(NAMESPACE), bytearray(MAX_BYTES)
    try:
        length = nvs.get_blob(KEY, buffer)
        nvs.erase_key(KEY)
        nvs.commit()
        calendar, utc, set_at, source = json.loads(bytes(buffer[:length]))
    except (OSError, ValueError):
        return
    stop_s = int(time.time()) - calendar
    has_counted = machine.reset_cause() not in (machine.PWRON_RESET, machine.DEEPSLEEP_RESET)
    if machine.reset_cause() == machine.WDT_RESET:  # Older chips say that at power-on too.
        has_counted = any(lives.record[LAST_LIFE : LAST_LIFE + 4])
    if has_counted and lives.cause in (None, "crash") and 0 <= stop_s <= MAX_STOP_S:
        clock.adopt(1000 * (utc + stop_s) + 500, set_at, source)
