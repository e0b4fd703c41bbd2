"""What a command must do to the replicated state, written again from the documented formats.

Replicas that share a bug agree with each other. So the first node that applies an entry is compared
with this model, which shares no code with the firmware.
"""

import re
import struct
from dataclasses import dataclass
from hashlib import sha256
from typing import NamedTuple

PUT, DELETE, CAS, ADD, LOCK, UNLOCK = range(1, 7)
DONE, EXPIRED = b"\0", b"\1"
NO, YES, BROKEN = b"\0", b"\1", b"\xff"
BY_LEADER = 2**30 - 1, 0  # session and number
MAX_SESSIONS, MAX_OWN_SESSIONS = 128, 32


class Session(NamedTuple):
    used_at: int
    id: int
    number: int
    credential: int
    result: bytes


@dataclass
class State:
    """locks: until when each is held. deadlines: (time, seconds). tallies: of apps/mixed.py."""

    values: dict
    locks: dict
    deadlines: dict
    sessions: dict
    time: int
    life: int
    tallies: dict

    def apply(self, index, data, count):
        """Returns the result. count: is told the situations that have occurred."""
        stamp, id, number = struct.unpack_from("<III", data)
        self.time = max(self.time, stamp)
        if id == 0:
            return self._open(index, data[12:], count)
        if (id, number) == BY_LEADER:
            self._command(data[12:], count)
        session = self.sessions.get(id)
        if not session or self._is_over(session) or number < max(1, session.number):
            return EXPIRED
        count("commands logged twice", number == session.number)
        result = session.result if number == session.number else self._command(data[12:], count)
        self.sessions[id] = Session(self.time, id, number, session.credential, result)
        return DONE + result

    def sizes(self, table):
        """The bytes that the store counts as used, and as long values (manual/limits.md)."""
        used = sum(41 + len(key) + len(value) for key, value in self.values.items())
        used += 3072 * bool(self.deadlines) + sum(81 + len(key) for key in self.deadlines)
        used += 0 if table is None else 41 + len(table)
        return used, sum(len(value) - 20 for value in self.values.values() if len(value) > 60)

    def _is_over(self, session):
        return session.used_at + self.life <= self.time

    def _open(self, index, data, count):
        self.life, credential = struct.unpack("<IH", data)
        alive = sorted(one for one in self.sessions.values() if not self._is_over(one))
        count("sessions expired", len(self.sessions) - len(alive))
        own = [one for one in alive if one.credential == credential]
        if credential and len(own) >= MAX_OWN_SESSIONS:
            alive.remove(own[0])
        elif len(alive) >= MAX_SESSIONS:
            count("sessions evicted")
            del alive[0]
        alive.append(Session(self.time, index, 0, credential, b""))
        self.sessions = {one.id: one for one in alive}
        return DONE + struct.pack("<II", index, self.life)

    def _command(self, payload, count):
        if payload[0] >= len(payload):
            return BROKEN
        name, rest = _split(payload)
        if name == b"tally":
            count("commands of an app's machine")
            self.tallies[rest[0]] = self.tallies.get(rest[0], 0) + 1
            return b"%d" % self.tallies[rest[0]]
        if not name:
            return self._store(rest[0], *_split(rest[1:]), count)
        seconds, (key, value) = int.from_bytes(rest[:4], "little"), _split(rest[5:])
        if seconds:
            self._write(key, value)
            self.deadlines[key] = self.time + seconds + 1, seconds
        elif key in self.deadlines and self.deadlines[key][0] <= self.time:
            count("keys expired")
            self._write(key, None)
        return b""

    def _store(self, kind, key, rest, count):
        old = self.values.get(key)
        if kind == PUT:
            self._write(key, rest)
            return b""
        if kind == DELETE:
            self._write(key, None)
            return NO if old is None else YES
        if kind == CAS:
            return self._swap(key, old, rest, count)
        if kind == ADD:
            if old is not None and not re.fullmatch(rb"-?\d+", old):
                return BROKEN
            total = int(old or 0) + struct.unpack("<q", rest)[0]
            self._write(key, b"%d" % total)
            return struct.pack("<q", total)
        return self._lock(kind, key, old, *_split(rest))

    def _swap(self, key, old, rest, count):
        if rest[0] == 0:
            matches, new = old is None, rest[1:]
        elif rest[0] == 1:
            expected, new = _split(rest[1:])
            matches = old == expected
        else:
            matches, new = old is not None and sha256(old).digest() == rest[1:33], rest[33:]
            count("long values swapped", matches and len(old) > 60)
        if matches:
            self._write(key, new)
        return YES if matches else NO

    def _lock(self, kind, key, old, asker, rest):
        parsed = re.fullmatch(rb"(\d{1,9})(?: (.+) (\d{1,9}))?", b"0" if old is None else old)
        if not parsed:
            return BROKEN if kind == LOCK else NO
        number, owner, until = int(parsed[1]), parsed[2], int(parsed[3] or 0)
        is_held = owner and self.time < until
        if kind == UNLOCK:
            result = YES if owner == asker else NO
            if owner == asker:
                self._write(key, b"%d" % number)
                until = 0
        elif is_held and owner != asker:
            result = struct.pack("<II", 0, until - self.time)
        else:
            seconds = int.from_bytes(rest, "little")
            number, until = number + (not is_held), self.time + seconds
            self._write(key, b"%d %s %d" % (number, asker, until))
            result = struct.pack("<II", number, seconds)
        if key in self.values:
            self.locks[key] = until
        return result

    def _write(self, key, value):
        for table in self.values, self.locks, self.deadlines:
            table.pop(key, None)
        if value is not None:
            self.values[key] = value


def _split(data):
    """(the bytes whose length comes first, the rest)"""
    return data[1 : 1 + data[0]], data[1 + data[0] :]
