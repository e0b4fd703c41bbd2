"""Client sessions: each command takes effect once, however often it is sent or logged.

What a client sends, little endian:

    offset  size  what
    0       4     session: the index of the log entry that opened it; 0: none
    4       4     number of the command within its session: 1, 2, 3, ... one at a time
    8       n     the state machine's part (machines.py); empty with session 0: open a session

Clients over the network know a session by another id, which depends on the cluster's epoch; the
leader translates it (service.py).

A program on a board draws the number of the command that opens one: by that it finds out which its
own is (client.py).

The leader stamps it, and that is the log entry:

    0       4     cluster time in s, by the clock of whoever leads (leader.py)
    4       n     what the client has sent
    4 + n   4     if that opens a session: for how many seconds all of them live unused
    8 + n   2     and by which credential (access.py)

(Ongaro's dissertation, 6.3.) A client has one command under way per session; a command that
is older than the session's newest is a copy of one long answered, and has no effect. A copy of the
request that has opened a session is answered with that one (service.py).

Time is the greatest stamp applied, and how long a session lives stands in the log as well: all
nodes forget the same sessions at the same index, be their clocks and configurations as they may.
"""

import struct

from raft.interpreter import HAS_PSRAM, SMALL_HEAP
from raft.limits import MAX_SESSIONS, MAX_WAITING, SMALL_SESSIONS

STAMP_BYTES = 4
HEADER_BYTES = 8  # of what a client sends, before the machine's part
SESSION_S = 3600  # how long a session lives that isn't used
MAX_OWN_SESSIONS = 32  # of a credential but the owner's, whose own makes room then
RETRIES_S = 10  # at least, for copies of a command may be under way so long
# Then a new one ends the oldest early
MANY_SESSIONS = SMALL_SESSIONS if SMALL_HEAP else MAX_SESSIONS + 1
MAX_RESULT = 16  # bytes of what a state machine's `apply` returns
CLOCK_BYTES = 8  # of the chunk behind the sessions of a snapshot: shorter than any of them

_PAYLOAD = STAMP_BYTES + HEADER_BYTES  # where the machine's part of an entry begins
ANNOUNCEMENT_BYTES = _PAYLOAD  # of an entry that has none: see capacity/table.py
_KNOWN_BYTES = 14  # of what is known of a session, without the result

# First byte of every result
DONE = 0  # what follows is the machine's result, or the new session: u32 number, u32 life in s
EXPIRED = 1  # the session is not, or no longer, known: this copy had no effect. See had_no_effect.
# A leader says more than EXPIRED once the session has left the table, which may take two entries.
EXPIRED_TRIES = 3
_DONE = bytes((DONE,))
_EXPIRED = bytes((EXPIRED,))


def command(session, number, payload):
    """The bytes of a command of a session, as a client sends them."""
    return struct.pack("<II", session, number) + payload


OPEN = command(0, 0, b"")
# The head of a leader's own command, which has no session and may be applied twice (reaper.py). No
# log reaches that index, and no leader takes the number 0 from a client.
BY_LEADER = b"\xff\xff\xff\x3f\0\0\0\0"
# A payload that names no machine. It changes nothing in any version, and its result is BROKEN.
# A client withdraws a command by sending this under the same number: only one of them is applied.
NO_EFFECT = b"\xff"
# A new leader goes on from the last time in the log. So while a key or a lock has a deadline, a
# leader logs the time at least this often.
CHECKPOINT_S = 60
OUTAGE_MS = 10000  # that a node is without a current copy; then the time may have stood still


def entry(stamp, command, session_s=SESSION_S, credential=0):
    """The data of the log entry for a client's command. credential: the client's number."""
    data = struct.pack("<I", stamp) + command
    if command[:4] != OPEN[:4]:
        return data
    return data + struct.pack("<IH", session_s, credential)


def had_no_effect(result: bytes, passed_ms: int) -> bool:
    """Whether no copy was applied of a command with that result, first sent so long ago.

    Behind EXPIRED may stand for how many seconds the session has applied nothing (server/crowd.py).
    One of them may be incomplete, and a tenth is left to clocks that differ.
    """
    return len(result) > 1 and passed_ms < 900 * (result[1] - 1)


def restamped(data, stamp):
    """The data of an entry of one leader as another one logs it.

    Its time may have stood still meanwhile, and must not leap by the old stamp.
    """
    if type(data) is memoryview:  # a long one, in its datagram or from the node's own app
        struct.pack_into("<I", data, 0, stamp)
        return data
    return struct.pack("<I", stamp) + memoryview(data)[STAMP_BYTES:]


def is_distinct(data):
    """Whether the command of an entry's data (bytes) can be told from all others by its head."""
    return len(data) >= _PAYLOAD and head_of(data) != OPEN


def head_of(data):
    """What all copies of a command have in common, and no other command has, of an entry's data."""
    return bytes(data[STAMP_BYTES:_PAYLOAD])


class Sessions:
    """Applies committed commands to `machine`, each one once.

    What a state machine must have (`kv.KeyValue` is one; see manual/library.md):
    `apply(payload, now) -> bytes` (at most MAX_RESULT; now: `time`) must be deterministic and
    must not raise; `is_valid(payload)` and `room_for(payload)` are asked by the leader before it
    proposes. `snapshot()` gives an iterator of chunks (bytes, within manual/limits.md) of the
    state at the time of the call, whatever is applied until it ends; `reset()` forgets all, and
    then `restore(chunk)` gets these chunks, one by one and in order. `max_bytes`: what all of
    them may have together, with 2 more for each.

    time: the greatest stamp applied, in s; it never falls.
    ended_use: no session that has left the table was used after that time. It isn't replicated.
    """

    def __init__(self, machine):
        self.machine = machine
        self.time = self.ended_use = 0
        self._life = SESSION_S
        # session -> big endian: time last used, session, number, credential; and the machine's
        # result. One object each, which is never changed, and of which the least is the one unused
        # longest. In a snapshot DONE is between them, unless there was no command: here that would
        # often be one byte too much for a block of heap.
        self._sessions = {}
        self.wanted = {}  # the head of a command that opens one for this node's app -> its id, or 0
        if HAS_PSRAM:
            self.many = MANY_SESSIONS  # fewer while a member has a small heap (admission.py)
        if not SMALL_HEAP:
            self._begin_ended()

    def _begin_ended(self) -> None:
        from raft.state.ended import Ended

        self.ended = Ended(self.time)

    def apply(self, index, data):
        """Apply the command in the `data` of the log entry `index`; returns the result (bytes)."""
        if len(data) < _PAYLOAD:
            return _EXPIRED
        stamp, session = struct.unpack_from("<II", data, 0)
        if stamp > self.time:
            self.time = stamp
        if session == 0:
            return self._open(index, data)
        known = self._sessions.get(session)
        if known is None or self._is_over(known):
            if head_of(data) == BY_LEADER:
                self.machine.apply(data[_PAYLOAD:], self.time)
            return _EXPIRED
        return self._apply_once(session, known, data)

    def _apply_once(self, session, known, data):
        number = struct.unpack_from("<I", data, 8)[0]
        newest, credential = struct.unpack_from(">IH", known, 8)
        if number == 0 or number < newest:
            return _EXPIRED
        if number > newest:
            data = memoryview(data)[_PAYLOAD:]
            result = self.machine.apply(data, self.time)
        else:
            result = known[_KNOWN_BYTES:]
        self._sessions[session] = _known(self.time, session, number, credential) + result
        return _DONE + result

    def ttl_of(self, now, usual, many=MANY_SESSIONS):
        """For how many seconds sessions may live unused once another one is opened.

        usual: if there are fewer than `many`. Else as long as the one unused longest has been: that
        ends it, on all nodes, for the log says so. 0: all are in use, and there is no room.
        """
        known = self._sessions
        if HAS_PSRAM:
            many = min(many, self.many)
            if len(known) > 2 * self.many:  # from before a small member came: the idle ones end
                usual = RETRIES_S
        if len(known) < many:
            return usual
        unused = now - struct.unpack_from(">I", min(known.values()), 0)[0]
        if unused < RETRIES_S:
            return RETRIES_S if len(known) < 2 * many else 0
        return min(usual, unused)

    def is_valid(self, command):
        """Whether what a client has sent is a well-formed command."""
        if len(command) < HEADER_BYTES:
            return False
        session, number = struct.unpack_from("<II", command, 0)
        payload = memoryview(command)[HEADER_BYTES:]
        if session == 0:
            return number == 0 and len(payload) == 0
        return number > 0 and (payload == NO_EFFECT or self.machine.is_valid(payload))

    def room_for(self, command):
        """Whether `command` (a memoryview) may be logged: it has no effect on the machine, is the
        leader's own, or is well-formed and has room."""
        session, number = struct.unpack_from("<II", command, 0)
        payload = command[HEADER_BYTES:]
        if not (session and number and payload) or payload == NO_EFFECT:
            return True
        return self.machine.is_valid(payload) and self.machine.room_for(payload)

    def opened_by(self, command):
        """The number of the credential that has opened a command's session; None: not known."""
        known = self._sessions.get(struct.unpack_from("<I", command, 0)[0])
        return known and struct.unpack_from(">H", known, 12)[0]

    def is_alive(self, session, unused_ms=0):
        """Whether a client that hasn't used its session for so long may go on with it."""
        known = self._sessions.get(session)
        if known is None or self._is_over(known):
            return False
        # Half its life: the cluster's time may run faster, and stands still without commands.
        return 0 <= unused_ms < self._life * 500

    def is_usual(self, head: bytes) -> bool:
        """Whether a leader can log the command with that head without asking server/crowd.py."""
        if head == OPEN:
            return len(self._sessions) < MAX_OWN_SESSIONS - MAX_WAITING
        return self.is_alive(struct.unpack_from("<I", head, 0)[0])

    def known_result(self, command):
        """The result of a client's `command` if it was applied, and nothing came after it."""
        session, number = struct.unpack_from("<II", command, 0)
        known = self._sessions.get(session)
        if known is None or number == 0 or struct.unpack_from(">I", known, 8)[0] != number:
            return None
        return _DONE + known[_KNOWN_BYTES:]

    def _is_over(self, known):
        return struct.unpack_from(">I", known, 0)[0] + self._life <= self.time

    def _open(self, index, data):
        credential = 0
        if len(data) == _PAYLOAD + 6:
            self._life, credential = struct.unpack_from("<IH", data, _PAYLOAD)
        # Without a list of them: in a small heap there may be no room for it.
        while self._sessions and self._is_over(min(self._sessions.values())):
            self._forget(min(self._sessions.values()))
        own, oldest = 0, b"\xff"
        for known in self._sessions.values():
            if struct.unpack_from(">H", known, 12)[0] == credential:
                own += 1
                oldest = min(oldest, known)
        if credential and own >= MAX_OWN_SESSIONS:
            self._forget(oldest)
        elif len(self._sessions) >= MAX_SESSIONS:
            self._forget(min(self._sessions.values()))
        self._sessions[index] = _known(self.time, index, 0, credential)
        if head_of(data) in self.wanted:
            self.wanted[head_of(data)] = index
        return self.opened(index)

    def opened(self, session):
        """The result of the command that has opened it."""
        return struct.pack("<BII", DONE, session, self._life)

    def _forget(self, known):
        used, session = struct.unpack_from(">II", known, 0)
        self.ended_use = max(self.ended_use, used)
        if not SMALL_HEAP:
            self.ended.add(session, known, self.time)
        del self._sessions[session]

    # Snapshots: the sessions; a chunk of time and life, which ends them; what the machine gives

    @property
    def max_bytes(self):
        """The most that all chunks of a snapshot may have, each with 2 bytes for its length."""
        sessions = MAX_SESSIONS * (2 + _KNOWN_BYTES + 1 + MAX_RESULT)
        return sessions + 2 + CLOCK_BYTES + self.machine.max_bytes

    def snapshot(self):
        """An iterator of chunks (bytes) of the state as it is now."""
        clock = struct.pack("<II", self.time, self._life)
        return _chunks(list(self._sessions.values()), clock, self.machine.snapshot())

    def reset(self):
        """Forget everything: `restore` begins."""
        self._sessions.clear()
        self._restores_sessions = True
        self.machine.reset()

    def restore_chunk(self, chunk):
        """The next chunk (bytes) of a snapshot. By its own name it moves to read_back.py."""
        if not self._restores_sessions:
            self.machine.restore(chunk)
        elif len(chunk) > CLOCK_BYTES:
            known = chunk[:_KNOWN_BYTES] + chunk[_KNOWN_BYTES + 1 :]
            self._sessions[struct.unpack_from(">I", chunk, 4)[0]] = known
        else:
            self.time, self._life = struct.unpack("<II", chunk)
            self._restores_sessions = False
            self.ended_use = self.time
            if not SMALL_HEAP:
                self._begin_ended()


def _known(time, session, number, credential):
    return struct.pack(">IIIH", time, session, number, credential)


def _chunks(sessions, clock, chunks):
    for known in sessions:
        has_result = struct.unpack_from(">I", known, 8)[0] > 0
        yield known[:_KNOWN_BYTES] + _DONE * has_result + known[_KNOWN_BYTES:]
    yield clock
    for chunk in chunks:
        yield chunk
