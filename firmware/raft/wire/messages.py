"""How each message lies in a datagram. Those between nodes are the core's (consensus/rpc.py).

Every datagram is one frame, little endian, of at most 1,400 bytes:

    offset  size  what
    0       1     0xA2: mark 0xA, format version 2
    1       1     kind
    2       1     from: node id 1..254; 0 is a client
    3       1     to: node id 1..254; 0 is a client
    4       2     key: the number of the cluster's key by which it is sealed
    6       2     length of the frame, seal included; in a REPLY the upper five bits are a pace
    8       n     body
    8 + n   m     seal: 20 bytes between nodes (`seal.py`), 35 from clients and 16 to them
                  (`access.py`)

A kind above 0x80 tells that what follows the fixed part of the body is hidden (`cipher.py`).

All messages between nodes have one body of 20 bytes, and so a frame of 48 without entries. It has
five u32: `term`, `index`, `log_term`, `commit` and `ctx`. consensus/rpc.py says what they mean in
each kind; one that a kind doesn't use is 0. SNAPSHOT carries a piece of the leader's snapshot up to
the seal:

    offset  size  what
    0       4     offset of the piece
    4       4     bytes of the whole snapshot
    8       4     30 bits of the CRC-32 of them
    12      n     the piece

APPEND and RESCUE are followed by entries up to the seal:

    offset  size  what
    0       4     term
    4       2     length of the data
    6       1     kind: no-op, command, configuration
    7       n     data

Between clients and nodes (`request` is the client's own number, given back in the reply):

    WRITE    u32 request, command (`sessions.py`; the log has the leader's stamp in front of it)
    READ     u32 request, u8 how: 0 any node that knows a leader answers, and nobody ever with an
             old state; 1 the leader alone; 2 the node that is asked, from its own copy. Then the
             query (`machines.py`, `kv.py`). The answer to 2 begins with u32: the copy's age in
             ms, 2^30 - 1 if that isn't known. With 3, further requests follow (`batches.py`)
    STATUS   u32 request; for a later page, u24 cursor (`pages.py`)
    WATCH    u32 request, question (`watchers.py`)
    ADMIN    u32 request, order (`admin.py`)
    MEMBERS  u32 request (the answer: `member_states.py`)
    REPLY    u32 request, u8 status, u8 leader's id or 0, result

A board whose socket overflows sets the *pace*: the client is to wait so many times 16 ms before its
next command or read.

A request to 0 is for every node that hears it, and answered with STALE.

Terms, indexes and rounds stay below 2^30, so that they are small integers on a 32-bit
MicroPython: no allocation, and 34 years of one entry a second.
"""

from struct import pack_into, unpack_from

from raft.consensus.rpc import (  # noqa: F401
    APPEND,
    APPEND_REJECT,
    APPEND_REPLY,
    COMMAND,
    COMMIT,
    CONFIG,
    DOUBT_REJECT,
    DOUBT_REPLY,
    ENTRIES_BYTES,
    ENTRY_HEADER_BYTES,
    MAX_DATA,
    MAX_NUMBER,
    NOOP,
    OUT,
    PRE_VOTE,
    PRE_VOTE_REPLY,
    READ_ASK,
    READ_REPLY,
    RESCUE,
    SNAPSHOT,
    SNAPSHOT_REPLY,
    TRANSFER,
    TRUST,
    VOTE,
    VOTE_REPLY,
    Message,
)
from raft.interpreter import IS_CPYTHON, SMALL_HEAP
from raft.limits import DATAGRAM_BUFFER_BYTES
from raft.members import is_valid
from raft.state.blobs import SHORT_COMMAND, Blobs, size_of
from raft.wire.cipher import BLOCK_BYTES, hide, reveal
from raft.wire.seal import SEAL_BYTES, TAG_BYTES, number

MAX_DATAGRAM = 1400  # bytes; lwIP never delivers a fragmented one (over 1,472)
MAX_REQUEST = 1225  # bytes: the longest command is a cas of a key of 64 and a value of 1,024
BUFFER_BYTES = DATAGRAM_BUFFER_BYTES
_first = [bytearray(BUFFER_BYTES)]  # made now: a small heap has no such piece once all is loaded
HEADER_BYTES = 8
PEER_BYTES = 28  # header and body of a message between nodes
EMPTY_BYTES = PEER_BYTES + SEAL_BYTES  # a heartbeat, a vote request
HIDDEN = 0x80  # in the kind of a frame: see cipher.py
ROOM = 32  # bytes by which that may make it longer
PIECE_HEADER_BYTES = 12
MAX_PIECE = 512  # bytes of one piece of a snapshot

# Kinds of frames, beside the core's messages
WRITE = 32
READ = 33
STATUS = 34
REPLY = 35
WATCH = 36
ADMIN = 37
MEMBERS = 38
HELLO = 39  # between nodes (handshake.py)
CHANNEL = 40  # between boards, by ESP-NOW (board/radio/roaming.py)

# How a READ is to be answered
ANY = 0
LEADER = 1
LOCAL = 2

# Statuses of a REPLY
OK = 0
NOT_LEADER = 1  # ask the leader named in the reply; this request had no effect
BUSY = 2  # too much waits for commit or for room in the flash; this request had no effect
STATE_FULL = 3  # the state machine is full; this request had no effect
LOST = 4  # leadership ended while the command was waiting: ask again, under the same number
BAD = 5  # malformed; this request had no effect
GONE = 6  # what was to be told has been forgotten; the result says from where on it is known
REFUSED = 7  # the result says why (text); this request had no effect
STALE = 8  # it doesn't show the node's challenge, which is the result; it had no effect

# A node that lacks the heap for a STATUS or MEMBERS replies BUSY with this result: its role (a
# place in state.ROLES), term, commit index, applied index, last index and doubt, its store's bytes,
# and those of them that may stay in flash. A byte for each voter follows. A rate limit sends no
# result.
SHORT_STATUS = "<B7I"

MARK = 0xA2
PACE_SHIFT, MAX_PACE, PACE_MS = 11, 31, 16
REQUEST_BYTES = HEADER_BYTES + 4
REPLY_BYTES = HEADER_BYTES + 6
LEAST_BYTES = REPLY_BYTES + TAG_BYTES  # of any frame
MAX_REPLY = MAX_DATAGRAM - REPLY_BYTES - TAG_BYTES - ROOM  # bytes of the result in a REPLY


def take_buffer() -> bytearray:
    """A buffer of BUFFER_BYTES."""
    return _first.pop() if _first else bytearray(BUFFER_BYTES)


def frame_bytes(buf, at, end):
    """The length of the frame that begins at `at` in `buf`, or `end` - `at` if none does.

    For whoever has several datagrams in one piece (`udp.py`).
    """
    size = buf[at + 6] | buf[at + 7] << 8 if end - at >= HEADER_BYTES else 0
    if buf[at] != MARK or not LEAST_BYTES <= size <= end - at:
        return end - at
    return size


def heads_of(node, keys):
    """What bytes 3 to 5 are of all frames to `node` that may be sealed by `keys` (seal.Key)."""
    return [bytes((node, key.number & 0xFF, key.number >> 8)) for key in keys]


def next_frame(buf, at, end, heads):
    """Where from `at` on a frame with one of these heads may begin in `buf`; `end`: nowhere."""
    found = [buf.find(head, at + 3, end) for head in heads]
    return min([place - 3 for place in found if place >= 0] or [end])


class Codec:
    """Frames between node `node` and its peers. sessions: peer -> its `seal.Session`.

    Frames are written into `buf`; `frame(n)` is a view of its first n bytes, valid until the
    next one is written. stranger: who, without a session, claims to have sent what was refused
    last; 0: nobody. strangers, forged, repeated: how many frames were refused because there is no
    session, because of the key or the tag, or because they had been there before. blobs: reads
    the data of entries that are blobs.

    In a small heap, long commands and pieces of snapshots aren't copied: a decoded message has
    views of the buffer.
    """

    blobs: Blobs = None  # type: ignore[assignment]

    def __init__(self, node, sessions):
        self.node = node
        self.sessions = sessions
        self.stranger = 0
        self.strangers = 0
        self.forged = 0
        self.repeated = 0
        self.buf = take_buffer()
        self.view = memoryview(self.buf)
        self._empty = self.view[:EMPTY_BYTES]
        self.held = None  # the message, or its twin, that the buffer still has
        self._end = 0  # of its body

    def frame(self, n):
        return self._empty if n == EMPTY_BYTES else self.view[:n]

    def encode(self, m):
        """Write Message `m` into the buffer; returns the frame's bytes, 0 without a session.

        What a twin of it has left there is used again: whoever uses the buffer for something else
        sets `held` to None.
        """
        session = self.sessions.get(m.dst)
        if session is None:
            return 0
        if m.twin is None or m.twin is not self.held:
            self._encode_body(m, session)
        self.buf[3] = m.dst
        n = self._end
        pack_into("<HH", self.buf, 4, session.key_number, n + SEAL_BYTES)
        return session.close(self.buf, self.view, n)

    def _encode_body(self, m, session):
        buf = self.buf
        buf[0] = MARK
        buf[1] = m.kind
        buf[2] = self.node
        pack_into("<III", buf, HEADER_BYTES, m.term, m.index, m.log_term)
        pack_into("<II", buf, HEADER_BYTES + 12, m.commit, m.ctx)
        self.held = m.twin or m
        self._end = PEER_BYTES
        if m.entries or m.kind == SNAPSHOT:
            self._end = self._encode_more(m, session)

    def _encode_more(self, m, session):
        """What follows the body; returns where that ends."""
        buf = self.buf
        n = PEER_BYTES + BLOCK_BYTES if session.hides else PEER_BYTES
        for term, kind, data in m.entries:
            size = size_of(data)
            pack_into("<IHB", buf, n, term, size, kind)
            n += ENTRY_HEADER_BYTES
            if type(data) is bytearray:
                self.blobs.copy(data, self.view[n:])
            else:
                buf[n : n + size] = data
            n += size
        if m.kind == SNAPSHOT:
            pack_into("<III", buf, n, m.offset, m.size, m.crc)
            n += PIECE_HEADER_BYTES
            buf[n : n + len(m.data)] = m.data
            n += len(m.data)
        if session.hides:
            n = hide(session.hides, self.view, PEER_BYTES, n)
            buf[1] |= HIDDEN
            self.held = None  # for this peer alone
        return n

    def answer(self, frame, m):
        """Make of a heartbeat's frame the APPEND_REPLY with the same index. m: what it says."""
        session = self.sessions[m.src]
        frame[1] = APPEND_REPLY
        frame[2] = self.node
        frame[3] = m.src
        pack_into("<H", frame, 4, session.key_number)
        pack_into("<I", frame, HEADER_BYTES + 8, 0)
        session.close(frame, frame, PEER_BYTES)

    def decode(self, buf, m):
        """Read the frame `buf` (memoryview of what may be written) into Message `m`.

        Returns False, with nothing but `m` touched, for whatever isn't a well-formed
        message to this node from another one, as both are now, or was there before.
        """
        n = len(buf)
        if n < EMPTY_BYTES or n > MAX_DATAGRAM or buf[0] != MARK or buf[3] != self.node:
            return False
        if buf[6] | buf[7] << 8 != n:
            return False
        session = self.sessions.get(buf[2])
        if session is None:
            self.stranger = buf[2]
            self.strangers += 1
            return False
        if not session.open(buf, n):
            if session.was_there(buf, n):
                self.repeated += 1
            else:
                self.forged += 1
            return False
        if buf[1] & HIDDEN:
            return self._decode_hidden(session, buf, m)
        return parse(buf, m, PEER_BYTES, n - SEAL_BYTES)

    def _decode_hidden(self, session, buf, m):
        text = reveal(session.peers_cipher(buf), buf[PEER_BYTES:-SEAL_BYTES])
        start = PEER_BYTES + BLOCK_BYTES
        return text is not None and parse(buf, m, start, start + len(text))


def parse(buf, m, start, end):
    """Read a frame that is known to be from a peer into Message `m`.

    What follows its body lies from `start` to `end`. Returns False for what is not well-formed.
    """
    kind = m.kind = buf[1] & ~HIDDEN
    m.src = buf[2]
    m.dst = buf[3]
    if IS_CPYTHON:  # a tuple costs less than a call
        m.term, m.index, m.log_term, m.commit, m.ctx = unpack_from("<5I", buf, 8)
    else:
        m.term = number(buf, 8)
        m.index = number(buf, 12)
        m.log_term = number(buf, 16)
        m.commit = number(buf, 20)
        m.ctx = number(buf, 24)
    if kind < PRE_VOTE or kind > OUT or m.term == 0:
        return False
    if (m.term | m.index | m.log_term | m.commit | m.ctx) > MAX_NUMBER:
        return False
    if start == end:
        m.entries = ()
        return kind != SNAPSHOT
    if kind == SNAPSHOT:
        return _piece(buf, start, end, m)
    if kind != APPEND and kind != RESCUE:
        return False
    return _entries(buf, start, end, m)


def _piece(buf, at, end, m):
    start = at + PIECE_HEADER_BYTES
    if not 0 < end - start <= MAX_PIECE:
        return False
    m.entries = ()
    m.offset, m.size = unpack_from("<II", buf, at)
    m.crc = unpack_from("<I", buf, at + 8)[0]
    m.data = buf[start:end] if SMALL_HEAP else bytes(buf[start:end])
    return m.size <= MAX_NUMBER and m.crc <= MAX_NUMBER and m.offset + len(m.data) <= m.size


def _entries(buf, at, end, m):
    # The terms of a log never fall, and none is above the sender's own.
    m.entries = []
    floor = m.log_term if m.kind == APPEND else 1
    while at < end:
        entry = _entry(buf, at, end, m.term)
        if entry is None or entry[0] < floor:
            return False
        if m.kind == APPEND:
            floor = entry[0]
        m.entries.append(entry)
        at += ENTRY_HEADER_BYTES + len(entry[2])
    return True


def _entry(buf, at, end, most):
    """The entry that begins at `at`, None if there is none; most: the greatest term it may have."""
    at += ENTRY_HEADER_BYTES
    if at > end:
        return None
    term = number(buf, at - ENTRY_HEADER_BYTES)
    size = buf[at - 3] | buf[at - 2] << 8
    if not 0 < term <= most or size > MAX_DATA or at + size > end or buf[at - 1] > CONFIG:
        return None
    data = buf[at : at + size]
    if not (SMALL_HEAP and buf[at - 1] == COMMAND and size > SHORT_COMMAND):
        data = bytes(data)
    if buf[at - 1] == CONFIG and not is_valid(data):
        return None
    return term, buf[at - 1], data
