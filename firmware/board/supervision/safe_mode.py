"""How a board's lives end, and what was running then.

A board that keeps crashing leaves its app out (probation.py), then rests in safe mode (halt.py).
That takes three crashes in a row, of which the last two come within 30 s of a start.

Crashes are counted in the RTC's memory, which survives every reset and is lost with the power
(RTC_NOINIT_ATTR in ports/esp32/machine_rtc.c): that is what a crash loop is, and a board that is
plugged in again may try again. NVS would survive the power, and cost a program of the flash,
with all caches off, for each start and each second of a life.
"""

import struct
import sys
import time

import machine

from board.record import HAS_APP, RECORD_BYTES, RUNNING, SELF_RESTART, WHY
from raft.interpreter import free_heap, ticks_diff, ticks_ms
from raft.limits import MARGIN_BYTES
from raft.refusals import StoreError

CRASHES = 3
WITHIN_MS = 60000
RESTART_S = 1  # a pause before a reset, so that a crash at start can be read and stopped

# magic; bad ends in a row; how this life ends, and how the one before has, as places in CAUSES; ms
# of the life before, and of this; and since power came, how many have ended badly, and how often a
# task beside the node has failed
_FORMAT = "<4sHBBIIII"
_MAGIC = b"raft"
END, _LIFE, _FAILURES = 6, 12, 20  # offsets
CAUSES = (None, "crash", "watchdog", "panic", "brown_out", "crash", "clock")
_CRASH, _WATCHDOG, _PANIC, _BROWN_OUT, _MEMORY, _CLOCK = 1, 2, 3, 4, 5, 6
WELL = 255  # somebody has stopped the node: whatever resets the board then is no failure of it
UPDATING = 254  # the same, and the next life is one without the program
RETRY = 253  # the board resets itself to try again what has failed: the counts are kept

_MARK = "21s"
_OURS = _MAGIC, b"doze"  # how the RTC's memory begins after a life, and after a sleep (sleep.py)

_MAX_COUNT = 1 << 29  # leaves a small int room to count on
_POWER_ON = 1  # as a chip's register has it

RTC = machine.RTC  # bound now: an app that uses it gets another (app_rtc.py)


class Lives:
    """What is known of a board's lives since power came. A life lasts from a reset to the next.

    cause: how the last one has ended, one of CAUSES; None if all was well. crashes: how many have
    ended badly, one after the other. is_loop: at least CRASHES have, the last two were short, and
    the last one had no app to blame. facts: since power came, how many have ended badly
    (`restarts`), and how often a task beside the node has failed (`failures`). trial: of this life,
    if it is the first one of a version (board/ota/trial.py). is_updating: the program is left out
    in this life, so that a new version has room. record: a copy of the RTC's memory. running: the
    mark of the app's task that is running. starved: the mark of the task to blame if the heap runs
    out. self_restarts: how often in a row the board has restarted itself, last for the cause that
    the fact `healed` names (self_restart.py).
    """

    starved = b""
    self_restarts = 0
    checkpoint = None  # a generator that takes a step with this (checkpoint.py)

    def _take_over(self):
        self.trial = None
        self._memory = RTC()
        found = self._memory.memory()
        record = bytearray(found[:RECORD_BYTES])
        is_new = len(record) != RECORD_BYTES or found[:4] != _MAGIC
        # A dip of the supply can flip bits of that memory, unnoticed (micropython#7298).
        # Any value of the other fields only costs the app a pause.
        if is_new or len(CAUSES) <= record[END] < RETRY or record[WHY] >= len(CAUSES):
            record = bytearray(RECORD_BYTES)
        _, crashes, end, _, before, last, restarts, failures = struct.unpack_from(_FORMAT, record)
        self.is_updating = end == UPDATING
        is_retry = end == RETRY and machine.reset_cause() in (machine.WDT_RESET, machine.HARD_RESET)
        end = 0 if end >= RETRY else end or _reset_by(is_new)
        if not (end or is_retry):
            record = bytearray(RECORD_BYTES)
            crashes = 0
        self.cause = CAUSES[end]
        self.crashes = min(crashes + bool(end), 0xFFFF)
        restarts, failures = min(restarts + bool(end), _MAX_COUNT), min(failures, _MAX_COUNT)
        self.facts = {"restarts": restarts, "failures": failures}
        if is_retry and record[RUNNING] == SELF_RESTART:
            self.self_restarts = record[RUNNING + 1]
            cause = bytes([byte & 0x7F for byte in record[RUNNING + 2 :]])
            self.facts["healed"] = cause.rstrip(b"\0").decode()
        if end == _CLOCK:
            self.facts["healed"] = self.cause
            if self.crashes < CRASHES:  # only if it repeats is the app's timer the likely cause
                record[HAS_APP] = 0
        is_quick = self.crashes >= CRASHES and max(before, last) < WITHIN_MS // 2
        self.is_loop = bool(end) and is_quick and not record[HAS_APP]
        if end and record[HAS_APP]:
            from board.supervision.blame import add_strike

            add_strike(record, end)
        record[HAS_APP] = 0
        struct.pack_into(
            _FORMAT, record, 0, _MAGIC, self.crashes, 0, end, last, 0, restarts, failures
        )
        self.record = record + found[RECORD_BYTES:] if found[:4] in _OURS else record
        self._life = 0
        self._begun = ticks_ms()
        self.note_running(b"")

    NAME = "lives"
    EVERY = 8  # steps of board/supervision/tasks.py: a second between two notes of the uptime

    def step(self):
        """Keep how long this life has lasted, for its end may come without a warning."""
        if self._life < WITHIN_MS:
            self._life = ticks_diff(ticks_ms(), self._begun)
            self._keep("<I", _LIFE, self._life)
        if self.checkpoint:
            next(self.checkpoint)

    def note_running(self, mark):
        self.running = mark
        self._keep(_MARK, RUNNING, mark)

    def crashed(self, error):
        """This life ends in a reset because of that. Takes no memory: there may be none."""
        is_starved = isinstance(error, MemoryError)
        self.record[END] = _MEMORY if is_starved else _CRASH
        # If the heap has room after a collection, the app doesn't hold too much: fragmentation or
        # load was the cause. If that repeats, a node without its app is better than safe mode.
        if is_starved and self._life and not self.starved and (free_heap() or 0) >= MARGIN_BYTES:
            if self.crashes < CRASHES - 1:
                self.record[HAS_APP] = 0
            else:
                self.record[END] = _CRASH
        if isinstance(error, StoreError):  # also if the app has read the damaged value
            self.record[HAS_APP] = 0
        self.note_running(self.starved if is_starved else b"")

    def reset_for_clock(self) -> None:
        """The ticks stand still, so no sleep would end: reset at once."""
        # A version on trial is followed by the one before, which may not know this cause.
        self.record[END] = _CRASH if self.trial else _CLOCK
        self.note_running(b"")
        machine.reset()

    def task_failed(self):
        """A task beside the node has failed: how often that was, since power came."""
        count = self.facts["failures"] = self.facts["failures"] + 1
        self._keep("<I", _FAILURES, count)
        return count

    def _keep(self, form, offset, value):
        struct.pack_into(form, self.record, offset, value)
        self._memory.memory(self.record)


def begin_life() -> Lives:
    """Call this once after a reset. Unlike a constructor, its code is unloaded with boot.py."""
    lives = Lives()
    lives._take_over()
    return lives


def _reset_by(is_new):
    """What has reset a board whose node ran, as a place in CAUSES; 0 for a hand, or a cable.

    is_new: there is no life before that is known of.
    """
    cause = machine.reset_cause()
    if is_new:  # Older chips name a watchdog when the power comes (esp-idf#494).
        return 0
    if cause == machine.WDT_RESET:
        return _WATCHDOG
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


def restart():
    """Start anew from the flash, in a moment; Ctrl-C keeps it from that."""
    # Nothing else runs meanwhile, as it would in asyncio. And whole seconds: a fraction is a float,
    # which takes memory.
    time.sleep(RESTART_S)
    machine.reset()
