"""Reads and writes what a job's holds (hold_format.py) say about overruns. Loaded with holds.py.

The list has no room for more fields, so overruns use spare values of three:

- The thousands of OWNER_SERIAL aren't 0 while a first overrun counts.
- COUNTING_H is then HOURS_BASE + the hours for which it still counts. Version 0.9.0 stores a
  smaller number there, which stands for all seven days. The hours pass only while boards run.
- A second overrun stops the job. OWNER_S is then STOPPED_S + the pin's number.
"""

from raft.app.locks.hold_format import COUNTING_H, OWNER_S, OWNER_SERIAL, SERIES_S, STOPPED_S

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

WEEK_H = 168
HOURS_BASE = 700
SERIALS = 1000  # after which a serial wraps


def counting_h(holds: "Sequence[int]") -> int:
    """Return the hours within which an overrun would stop the job; 0 if it is stopped already."""
    if holds[OWNER_SERIAL] < SERIALS or holds[OWNER_S] >= STOPPED_S:
        return 0
    hours = holds[COUNTING_H] - HOURS_BASE
    return hours if 0 < hours < WEEK_H else WEEK_H


def set_counting_h(holds: "list[int]", hours: int) -> None:
    """Let a first overrun count for that long. 0 clears it."""
    # Version 0.9.0 tells the outputs apart by the thousands, so a number of its own is kept.
    thousands = hours and max(1, holds[OWNER_SERIAL] // SERIALS)
    holds[OWNER_SERIAL] = SERIALS * thousands + holds[OWNER_SERIAL] % SERIALS
    # During a series, that version would take COUNTING_H for the length of a rest.
    holds[SERIES_S], holds[COUNTING_H] = 0, hours and HOURS_BASE + hours


def advance_serial(holds: "list[int]", field: int) -> None:
    """Change OWNER_SERIAL or APP_SERIAL, without a carry into its thousands."""
    holds[field] += (holds[field] + 1) % SERIALS - holds[field] % SERIALS


def stopping_pin(paused_s: int) -> "int | None":
    """Return the pin that has stopped the job. paused_s: OWNER_S, or the pause of a record."""
    return paused_s - STOPPED_S if paused_s >= STOPPED_S else None


def set_stop(holds: "list[int]", pin: int) -> None:
    """Stop the job until its owner ends that. An earlier stop keeps its pin."""
    if holds[OWNER_S] < STOPPED_S:
        holds[OWNER_S] = STOPPED_S + pin
