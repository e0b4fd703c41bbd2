"""Coordinates the sensors of a reading (reading.py). Loaded only when there is something to do.

The key `_sensors/NAME` holds the fields below, in FORMAT. Its size is fixed, so a full store can
still replace it, and it is changed only by compare-and-set. It serves three purposes:

- A board that has just started requests a write, because it can't tell the stored value's age.
- A failure of the reading outlasts a power cut, so that no run waits for a dead sensor.
- The sensors vote when one keeps differing from the source. That one opens a round with its own
  sample, and closes it after VOTE_MS. If the larger side has at least two sensors, those of the
  other side count as failed until they agree with the shared value again, until their board
  restarts, or until all others have failed and their own sample has changed.

A stale value's key is deleted only while a node that declares the reading runs and the store has
room, so it stays if only client boards declare it.
"""

import struct

from raft import requests
from raft.interpreter import IS_CLIENT, sleep_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable

    from raft.app.settings.reading import Reading

FORMAT = "<3BH4Bd"
BLANK = 1, 0, 0, 0, 0, 0, 0, 0, 0  # The first field is the format's version.
REQUESTS = 1  # counts the requests for a write, modulo 256
HAS_FAILED = 2
# Field 3 is unused, and is kept as it is.
ROUND, IS_OPEN = 4, 5  # Rounds count from 1 to 255.
FOR_CLAIM, FOR_SOURCE = 6, 7  # the votes, with those of the challenger and the source
CLAIM = 8  # the challenger's sample

VOTE_MS = 4000
GRACE_MS = 5000  # Runs still wait this long for a failed reading, so that a spare can take over.


class _Conflict(Exception):
    """Another board has changed the key first. The next poll finds its value."""


def sensor_fields(stored: "bytes | None") -> "list | None":
    """The fields of that value of the key, or None if it has another format."""
    if stored and len(stored) == struct.calcsize(FORMAT) and stored[0] == BLANK[0]:
        return list(struct.unpack(FORMAT, stored))
    return None


async def coordinate(reading: "Reading", key: bytes, state: tuple) -> None:
    """Handle a new state, or else challenge the source.

    state: the key's value, whether the reading has failed here (None if that isn't known yet), and
    whether its stored value has also outlived `max_age_s`.
    """
    stored, is_new = state[0], state != reading.coordinated
    try:
        if fields := sensor_fields(stored) if stored else list(BLANK):  # The key may be a user's.
            await (_update if is_new else _challenge)(reading, key, state, fields)
    except _Conflict:
        return
    except requests.ClusterError as e:
        if e.is_outage:
            return
        # The store is full, or this board may only read. The reading works without the key.
    reading.coordinated = state
    if not is_new:
        reading.challenged_ms = reading.node.events.uptime()


async def _update(reading: "Reading", key: bytes, state: tuple, fields: list) -> None:
    stored, has_failed, is_stale = state
    old_value, had_failed, _ = reading.coordinated or (stored, None, None)
    if fields[REQUESTS] != (sensor_fields(old_value) or BLANK)[REQUESTS]:
        reading.written_ms = -reading.max_age_ms  # This makes the source write at once.
    # Boards may disagree, as when their declarations differ, so each writes only its own news.
    if has_failed not in (None, had_failed):
        fields[HAS_FAILED] = has_failed
    if reading.value is None:
        if fields[HAS_FAILED]:
            reading.awaited_ms = min(reading.awaited_ms, GRACE_MS)
            reading.seen_ms = -reading.max_age_ms  # A spare takes over with its first sample.
        elif not reading.coordinated:
            fields[REQUESTS] = (fields[REQUESTS] + 1) % 256
    if not IS_CLIENT and is_stale and reading.writer and await _delete_value(reading):
        fields[REQUESTS] = (fields[REQUESTS] + 1) % 256  # A new value may just have come first.
    ballot = _vote(reading, fields)
    if stored or has_failed is not None:  # The key must not take the room of the first value.
        await _replace(reading, key, stored, fields)
    reading.ballot = ballot


def _delete_value(reading: "Reading") -> "Awaitable[bool]":
    from raft.app.settings.stale import delete_value

    return delete_value(reading)


def _vote(reading: "Reading", fields: list) -> tuple:
    """Vote in an open round, or accept the result of a closed one. Returns the board's ballot."""
    round_, side = reading.ballot
    if not fields[IS_OPEN]:
        if side and round_ == fields[ROUND] and _has_won(fields, FOR_CLAIM + FOR_SOURCE - side):
            reading.is_outvoted = True
            reading.outvoted_number = reading.own_sample[0] if reading.own_sample else None
        return 0, 0
    if round_ == fields[ROUND]:
        return round_, side
    if reading.is_source():
        return _ballot(reading, fields, FOR_SOURCE)
    if side := _side(reading, fields[CLAIM]):
        fields[side] = min(fields[side] + 1, 255)
    # A round of its own must wait for this one, and isn't needed if it would have the same claim.
    pause_ms = reading.max_age_ms if side == FOR_CLAIM else 2 * VOTE_MS
    since_ms = reading.node.events.uptime() + pause_ms - reading.max_age_ms
    reading.challenged_ms = max(reading.challenged_ms, since_ms)
    return _ballot(reading, fields, side)


def _ballot(reading: "Reading", fields: list, side: int) -> tuple:
    """Without a tolerance, a round on a small difference has no loser."""
    is_gross = reading.is_gross(fields[CLAIM], reading.value or 0)
    return fields[ROUND], side * (is_gross or reading.allowed_difference is not None)


def _side(reading: "Reading", claim: float) -> int:
    """The field that gets this board's vote. 0 if it agrees with both sides, or with neither."""
    own, shared = reading.own_sample, reading.value
    if not own or shared is None or reading.elapsed_ms(own[1]) >= reading.max_age_ms:
        return 0
    allowed = reading.allowed_difference
    if allowed is None:  # A sample counts for the side to which it is much nearer.
        allowed = abs(claim - shared) / 3
    if abs(own[0] - claim) <= allowed:
        # One bad sample must not help a stuck sensor to win.
        return FOR_CLAIM * (reading.differed_ms() >= reading.max_age_ms // 4)
    # The last sample of a sensor that has died must not outvote one that still follows a change.
    is_current = reading.elapsed_ms(own[1]) < reading.max_age_ms // 3
    return FOR_SOURCE * (is_current and abs(own[0] - shared) <= allowed)


def _has_won(fields: list, side: int) -> bool:
    return bool(fields[side] > fields[FOR_CLAIM + FOR_SOURCE - side])


async def _challenge(reading: "Reading", key: bytes, state: tuple, fields: list) -> None:
    """Hold a round, and become the source if it is won."""
    round_ = fields[ROUND] % 255 + 1
    fields[ROUND:] = [round_, 1, 1, 1, reading.own_sample[0]]
    await _replace(reading, key, state[0], fields)
    reading.ballot = _ballot(reading, fields, FOR_CLAIM)
    await sleep_ms(VOTE_MS)
    stored = requests.own_value(reading.node, key)
    counted = sensor_fields(stored)
    if counted and counted[ROUND] == round_:
        counted[IS_OPEN] = 0
        await _replace(reading, key, stored, counted)
        if _has_won(counted, FOR_CLAIM):
            await reading.write_sample(*reading.own_sample)


async def _replace(reading: "Reading", key: bytes, stored: "bytes | None", fields: list) -> None:
    new = struct.pack(FORMAT, *fields)
    if new != stored:
        command = requests.cas(key, stored, new)
        if await reading.node.client().command(command) != b"\1":
            raise _Conflict
