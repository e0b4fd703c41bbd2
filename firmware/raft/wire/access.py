"""Clients: what each may do, and how a node and a client know each other's datagrams.

A client has a credential: a number, a role, and a key that nodes make of the cluster's key, the
number and the role. So a node needs no list, and who steals a client can't speak as a node. Whoever
has the cluster's key has all credentials; its own is number 0.

A request is sealed at its end with

    offset  size  what
    0       2     number of the credential
    2       1     its role
    3       8     challenge: the node's, as the client last heard it; zeros if it never has
    11      4     channel: 30 bits that the client has drawn when it was started
    15      4     number of the datagram: each copy of a request has another
    19      16    tag

A node remembers some channels, and which datagrams have come by each. By one that it doesn't
know, a request is let in only with the node's present challenge, which is another one after each
start, and whenever a channel is forgotten that was let in with it: so no datagram is ever let in
twice, however old it is. Who comes without it is told it by a reply, STALE. A reply has a tag
alone; what that is made of names the channel, so that nobody takes somebody else's for his own.
"""

import struct

from raft.interpreter import ticks_diff
from raft.limits import MAX_CHANNELS, MAX_CREDENTIALS
from raft.wire import messages
from raft.wire.cipher import BLOCK_BYTES, cipher_of, hide, reveal
from raft.wire.messages import (
    HEADER_BYTES,
    HIDDEN,
    MARK,
    MAX_DATAGRAM,
    REPLY_BYTES,
    REQUEST_BYTES,
)
from raft.wire.seal import REPLY, REQUEST, TAG_BYTES, Mac, Window, nonce

# Roles: each may do what those before it may
READ = 1
WRITE = 2
ADMIN = 3
ROLES = ("", "read", "write", "admin")

OWNER = 0  # the credential of whoever has the cluster's key
UNKNOWN, TOO_OFTEN = 0, 1  # of a request: why it isn't let in
EVERYBODY = 0  # a request to all who hear it, which is answered with STALE
MAX_OWN_CHANNELS = MAX_CHANNELS // 4  # of them, of one credential but the owner's
REQUESTS_PER_S = 100  # of one credential but the owner's, and as many at once
STRANGERS_PER_S = 500  # requests by channels that a node doesn't know that it looks into
IDLE_MS = 60000  # at least, until an unused channel of the owner is forgotten

TRAILER = "<HB8sII"
TRAILER_BYTES = 19 + TAG_BYTES
_REPLY = "<BBBBHHIBB"


class Credential:
    """A client's. secret: its key (32 bytes); key_number: of the cluster's key it is made of."""

    def __init__(self, key_number, number, role, secret):
        self.key_number = key_number
        self.number = number
        self.role = role
        self.secret = secret
        self.mac = Mac(secret)
        self._ciphers: tuple = ()

    def ciphers(self) -> tuple:
        """(for `hide`, for `reveal`). They are made late, so that a forged request costs none."""
        if not self._ciphers:
            key = self.mac.derive(b"secrecy")
            self._ciphers = cipher_of(key), cipher_of(key)
        return self._ciphers


def before_reply(channel):
    """What is sealed in front of a reply."""
    return REPLY + struct.pack("<I", channel)


def credential(key, number, role):
    """The credential that `key` (seal.Key) makes of number (0 to 65535) and role."""
    secret = key.clients().derive(struct.pack("<HB", number, role))
    return Credential(key.number, number, role, secret)


def role_for(kind):
    """Who may send a request of that kind."""
    if kind == messages.WRITE:
        return WRITE
    return ADMIN if kind == messages.ADMIN else READ


class Limit:
    """Of `per_s` requests a second, and as many at once. now: in ticks. used: as in _Channel."""

    def __init__(self, per_s, now):
        self.used = 0
        self._each_ms = 1000 // per_s
        self._left_ms = 1000
        self._now = now

    def takes(self, now):
        """Whether one more request is not too much now."""
        passed = ticks_diff(now, self._now)
        if passed < 0:
            passed = 1000  # so long that the ticks have wrapped
        left = min(self._left_ms + passed, 1000) - self._each_ms
        if left < 0:
            return False
        self._left_ms = left
        self._now = now
        return True


class _Channel(Window):
    """used: when it last was; a greater number is later. opened: the session that its request
    `asked` has opened; a copy of that may come late."""

    asked = opened = 0

    def __init__(self, challenge):
        super().__init__()
        self.challenge = challenge
        self.used = 0


class Gate:
    """Lets clients of node `node` in, and seals what they are answered.

    keys: of the cluster (list of seal.Key). buf: where answers are written. forged, repeated,
    limited, strangers: how many datagrams were refused because of the tag, had been there before,
    were too many of a credential, or too many by channels that aren't known. limit: of the latter;
    whoever is known is let in however many others there are.
    has_missed: whether the datagram before the last request, by the same channel, hasn't come.
    is_secret: whether it encrypts every result; otherwise only that of an encrypted request.
    """

    _swept_at = _swept_clock = 0  # ticks, and `_clock`, at the last sweep of `forget_idle`

    def __init__(self, node, keys, draw, buf, is_secret: bool = True):
        self.challenge = nonce(draw)
        self.forged = 0
        self.repeated = 0
        self.limited = 0
        self.strangers = 0
        self.limit = Limit(STRANGERS_PER_S, 0)
        self._node = node
        self._keys = {key.number: key for key in keys}
        self._draw = draw
        self._is_secret = is_secret
        self._buf = buf
        self._view = memoryview(buf)
        self._credentials = {}  # (key's number, number, role) -> (Credential, Limit)
        self.channels = {}  # (key's number, number, role, channel) -> _Channel
        self._clock = 0
        self.has_missed = False

    def frame(self, n):
        return self._view[:n]

    def hear(self, frame, now=0):
        """(kind, request, payload, guest) of a client's frame that is let in, or None.

        The payload of a frame that is a memoryview is one too, and is revealed in place.
        now: in ticks. guest: who has sent it, to be given to `reply`. kind: UNKNOWN if it doesn't
        show the challenge, TOO_OFTEN if it must be refused for that.
        """
        n = len(frame)
        self.has_missed = False
        trailer = n - TRAILER_BYTES
        kind = frame[1] & ~HIDDEN if trailer >= REQUEST_BYTES else 0
        # What costs least comes first: nobody has shown yet that he may speak.
        if not messages.WRITE <= kind <= messages.MEMBERS or kind == messages.REPLY:
            return None
        if frame[0] != MARK or frame[2] or n > MAX_DATAGRAM or frame[6] | frame[7] << 8 != n:
            return None
        key = self._keys.get(frame[4] | frame[5] << 8)
        is_to_all = frame[3] == EVERYBODY
        if key is None or not is_to_all and frame[3] != self._node:
            return None
        number, role, challenge, channel, copy = struct.unpack_from(TRAILER, frame, trailer)
        name = (key.number, number, role, channel)
        through = self.channels.get(name)
        is_known = through is not None and through.challenge == challenge
        if is_known and not is_to_all and not through.is_new(copy):
            self.repeated += 1
            return None
        if not is_known and not self.limit.takes(now):
            self.strangers += 1
            return None
        known, limit = self._credential(key, number, role, frame, now)
        if known is None:
            self.forged += 1
            return None
        request = struct.unpack_from("<I", frame, HEADER_BYTES)[0]
        is_hidden = frame[1] != kind
        payload = frame[REQUEST_BYTES:trailer]
        if is_hidden:
            payload = reveal(known.ciphers()[1], payload)
            if payload is None:
                return None
        guest = (known, channel, is_hidden or self._is_secret)
        if is_to_all or not is_known and challenge != self.challenge:
            return UNKNOWN, request, b"", guest
        is_too_often = number != OWNER and not limit.takes(now)
        self.limited += is_too_often
        if not is_known:
            if is_too_often:
                # Not even refused, for that has to be remembered. And new channels cost the
                # challenge: who opened them at will would keep all others out that are new.
                return None
            through = self._begin(name)
        self.has_missed = through.is_new(copy - 1)
        through.add(copy)
        through.used = self._clock
        if is_too_often:
            return TOO_OFTEN, request, b"", guest
        return kind, request, payload, guest

    def _credential(self, key, number, role, frame, now):
        """The credential by which a frame is sealed, and its limit, or None, None if it isn't."""
        if not READ <= role <= ADMIN:
            return None, None
        name = (key.number, number, role)
        known = self._credentials.get(name)
        found, limit = known or (credential(key, number, role), None)
        if not found.mac.is_sealed(REQUEST, frame, len(frame)):
            return None, None
        if limit is None:
            # Not those that are in use: they would begin anew with all that they may ask.
            if len(self._credentials) >= MAX_CREDENTIALS:
                del self._credentials[min(self._credentials, key=self._credential_used)]
            limit = Limit(REQUESTS_PER_S, now)
            self._credentials[name] = found, limit
        self._clock += 1
        limit.used = self._clock
        return found, limit

    def _credential_used(self, name):
        return self._credentials[name][1].used

    def _begin(self, name):
        """A new channel of that name, let in with the present challenge."""
        challenge = self.challenge  # to forget another channel may change it
        if name not in self.channels:
            own = [other for other in self.channels if other[1] == name[1]]
            if name[1] != OWNER and len(own) >= MAX_OWN_CHANNELS:
                self._forget_one(own)
            while len(self.channels) >= MAX_CHANNELS:
                self._forget_one(self.channels)
        channel = self.channels[name] = _Channel(challenge)
        return channel

    def channel(self, guest):
        """Of a guest; None if it was forgotten."""
        known, channel, _ = guest
        return self.channels.get((known.key_number, known.number, known.role, channel))

    def evict_channels(self) -> bool:
        """A tenant of the heap's gate. The clients of all channels then need a new challenge."""
        # Without a channel, no request can be replayed. A heap that stays short calls this so often
        # that a new challenge each time would be outdated before any client could use it.
        if not self.channels:
            return False
        self.challenge = nonce(self._draw)
        self.channels = {}
        self._credentials = {}
        return True

    def forget_idle(self, now: int) -> None:
        """Forget the owner's unused channels: each run of raftctl leaves one behind.

        Other credentials keep theirs. To forget one changes the challenge, which a client board
        has saved for the end of its sleep.
        """
        if not 0 <= ticks_diff(now, self._swept_at) < IDLE_MS:
            for name in list(self.channels):
                if name[1] == OWNER and self.channels[name].used <= self._swept_clock:
                    self._forget_one((name,))
            self._swept_at, self._swept_clock = now, self._clock

    def _forget_one(self, names):
        """Of these channels the one that is unused longest; nothing that came by it may again."""
        name = min(names, key=lambda name: self.channels[name].used)
        if self.channels.pop(name).challenge == self.challenge:
            self.challenge = nonce(self._draw)

    def reply(self, guest, request, status, leader, result=b"", pace=0):
        """The answer to a guest into the buffer; returns the frame's bytes. pace: messages.py."""
        known, channel, is_hidden = guest
        if len(result) > messages.MAX_REPLY:
            raise ValueError("%d bytes don't fit into a datagram" % len(result))
        buf, kind = self._buf, messages.REPLY
        start = REPLY_BYTES + BLOCK_BYTES if is_hidden and result else REPLY_BYTES
        end = start + len(result)
        buf[start:end] = result
        if start != REPLY_BYTES:
            end = hide(known.ciphers()[0], self._view, REPLY_BYTES, end)
            kind |= HIDDEN
        n = end + TAG_BYTES
        struct.pack_into(
            _REPLY, buf, 0, MARK, kind, self._node, 0, known.key_number,
            n | pace << messages.PACE_SHIFT, request, status, leader,
        )  # fmt: skip
        buf[end:n] = known.mac.digest(before_reply(channel), self._view[:end])[:TAG_BYTES]
        return n
