"""Recognizes a date in a float. A board's floats have 32 bits, which can't hold one."""

import struct
from typing import NamedTuple

from host_tools.virtual.hardware.clocks import EPOCH_S

DAY_S = 86400
JULIAN_2000 = 2451544.5  # the Julian date at which a board's calendar begins
NEAR_DAYS = 400  # A number that is so close to the present is taken for a date.
SOON_S = 1280  # Rounding to 128 s changes a shorter span by over a twentieth.

JULIAN = (
    "this float is a Julian date, which a board rounds to 6 hours: count the days since noon of "
    "1 January 2000, as in `(node.utc() - 946728000) / 86400`"
)
SECONDS = (
    "this float is a date in seconds, which a board rounds by up to a minute: keep it an `int`, "
    "as in `node.utc() + round(seconds)`"
)


class Rounding(NamedTuple):
    text: str
    is_harmful: bool  # If not, the error may be small for what the app does with it.


def rounding_of(number: float, now_s: float) -> Rounding | None:
    """None unless that is a date which a board would round. now_s: since 2000."""
    if abs(number - JULIAN_2000 - now_s / DAY_S) < NEAR_DAYS:
        is_kept = number == struct.unpack("f", struct.pack("f", number))[0]
        return None if is_kept else Rounding(JULIAN, True)
    span_s = min(abs(number - now_s), abs(number - now_s - EPOCH_S))
    return Rounding(SECONDS, span_s < SOON_S) if span_s < NEAR_DAYS * DAY_S else None
