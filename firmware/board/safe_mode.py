"""How a board's lives end: one that goes on crashing comes to safe mode (board/halt.py).

Crashes are counted in the RTC's memory, which survives every reset and is lost with the power
(RTC_NOINIT_ATTR in ports/esp32/machine_rtc.c): that is what a crash loop is, and a board that is
plugged in again may try again. NVS would survive the power, and cost a program of the flash,
with all caches off, for each start and each second of a life.
"""

import struct
import sys
import time

import machine

from raft.interpreter import ticks_diff, ticks_ms

CRASHES = 3
WITHIN_MS = 60000
ALIVE_MS = 1000  # between two notes of how long a life lasts (Lives.EVERY)
RESTART_S = 1  # a pause before a reset, so that a crash at start can be read and stopped

# magic; bad ends in a row; how this life ends, and how the one before has, as places in CAUSES; ms
# of the life before, and of this; and since power came, how many have ended badly, and how often a
# task beside the node has failed
_FORMAT = "<4sHBBIIII"
_MAGIC = b"raft"
END = 6  # where it is
_NEW = 0, 0, 0, WITHIN_MS, WITHIN_MS, 0, 0
CAUSES = (None, "crash", "watchdog", "panic", "brown_out")
_CRASH, _WATCHDOG, _PANIC, _BROWN_OUT = 1, 2, 3, 4
WELL = 255  # somebody has stopped the node: whatever resets the board then is no failure of it
UPDATING = 254  # the same, and the next life is one without the program

_POWER_ON = 1  # as a chip's register has it


class Lives:
    """What is known of a board's lives since power came. A life lasts from a reset to the next.

    cause: how the last one has ended, one of CAUSES; None if all was well. crashes: how many have
    ended badly, one after the other; quick: as many, if the last two were short; if only the last
    was, at most CRASHES - 1, so that safe mode always follows a life without the app. facts: since
    power came, how many have ended badly (`restarts`), and how often a task beside the node has
    failed (`failures`). trial: of this life, if it is the first one of a version (board/trial.py).
    is_updating: the program is left out in this life, so that a new version has room.
    """

    def __init__(self):
        self.trial = None
        self.is_updating = False
        self._memory = machine.RTC()
        known = _unpacked(self._memory.memory())
        crashes, end, _, before, last, restarts, failures = known
        if end != _CRASH:
            self.is_updating = end == UPDATING
            end = 0 if end >= UPDATING else _reset_by(known is _NEW)
        self._last_end = end
        self.cause = CAUSES[end]
        self.crashes = crashes + 1 if end else 0
        self.facts = {"restarts": restarts + bool(self.cause), "failures": failures}
        most = self.crashes if before < WITHIN_MS // 2 else CRASHES - 1
        self.quick = min(self.crashes, most) if last < WITHIN_MS // 2 else 0
        self._before = last
        self._life = 0
        self._begun = ticks_ms()
        self._record = bytearray(struct.calcsize(_FORMAT))
        self._keep()

    NAME = "lives"
    EVERY = 8  # steps of board/tasks.py: ALIVE_MS

    def step(self):
        """Keep how long this life has lasted, for its end may come without a warning."""
        if self._life < WITHIN_MS:
            self._life = ticks_diff(ticks_ms(), self._begun)
            self._keep()

    def crashed(self):
        """This life ends in a reset because of a failure. Takes no memory: there may be none."""
        self._record[END] = _CRASH
        self._memory.memory(self._record)

    def task_failed(self):
        """A task beside the node has failed: how often that was, since power came."""
        self.facts["failures"] += 1
        self._keep()
        return self.facts["failures"]

    def _keep(self):
        struct.pack_into(
            _FORMAT, self._record, 0, _MAGIC, min(self.crashes, 0xFFFF), 0, self._last_end,
            self._before, self._life, self.facts["restarts"], self.facts["failures"],
        )  # fmt: skip
        self._memory.memory(self._record)


def _reset_by(is_new):
    """What has reset a board whose node ran, as a place in CAUSES; 0 for a hand, or a cable.

    is_new: there is no life before that is known of.
    """
    cause = machine.reset_cause()
    if cause == machine.WDT_RESET:
        return _WATCHDOG
    if is_new:
        return 0
    if cause == machine.HARD_RESET:
        return _PANIC  # of ESP-IDF; or a program has reset its board
    if cause == machine.PWRON_RESET:
        # What is in the RTC's memory has outlived that: the button EN, or too low a voltage. To
        # MicroPython these are the same. So ask the chip's register (RTC_CNTL_RESET_STATE_REG and
        # LP_CLKRST_RESET_CAUSE_REG of ESP-IDF); where it is, by what the name has behind "ESP32".
        name = getattr(sys.implementation, "_machine", "")  # a desk may have none
        at = {
            "S2": 0x3F408038, "S3": 0x60008038, "C2": 0x60008038, "C3": 0x60008038,
            "C5": 0x600B0410, "C6": 0x600B0410,
        }.get(name[name.rfind("ESP32") + 5 :].lstrip("-")[:2], 0x3FF48034)  # fmt: skip
        if machine.mem32[at] & 0x1F != _POWER_ON:
            return _BROWN_OUT
    return 0


def _unpacked(memory):
    if len(memory) != struct.calcsize(_FORMAT) or memory[:4] != _MAGIC:
        return _NEW
    return struct.unpack(_FORMAT, memory)[1:]


def restart():
    """Start anew from the flash, in a moment; Ctrl-C keeps it from that."""
    # Nothing else runs meanwhile, as it would in asyncio. And whole seconds: a fraction is a float,
    # which takes memory.
    time.sleep(RESTART_S)
    machine.reset()
