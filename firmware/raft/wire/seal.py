"""Who may speak: every datagram is sealed by a key, for one receiver, and counts but once.

A seal is an HMAC-SHA-256 (RFC 2104), cut to 128 bits. What a key is used for, and by whom, is in
what is sealed, so that nothing passes for something else: in front of the frame goes one of

    1                                            a hello (handshake.py)
    2, from, to, incarnation of either (8 each)  between nodes
    3                                            a client's request (access.py)
    4, channel (4)                               a reply to a client

A cluster's secret is never used itself, but what HMAC(secret, purpose + cluster's name) is:

    "number "   its first 2 bytes: the key's number, by which frames name key and cluster
    "nodes "    the key of hellos and between nodes
    "clients "  of it HMAC(that, number, role): the key of a client's credential (access.py)
    "secrecy "  of it HMAC(that, from, to, incarnation of either): by which one node hides what it
                tells another (cipher.py); a client and a node: HMAC(credential's key, "secrecy")

An incarnation has 54 random bits, drawn at each start of a node; its peers learn it by a hello.
What two nodes say to each other is sealed for the incarnations of both, and so void once either
has started anew. Within them each datagram has a number, by which a repeated one is known, and
one that comes so late that nobody remembers it (as in RFC 4303, section 3.4.3).

The receiver remembers a window of 30 numbers, because 30 bits need no heap on a 32-bit MicroPython.
After 2^30 datagrams to one peer, a node draws a new incarnation.
"""

import struct
from binascii import unhexlify
from hashlib import sha256
from struct import unpack_from

from raft.interpreter import IS_CPYTHON
from raft.version import STATE_VERSION
from raft.wire.cipher import cipher_of

KEY_BYTES = 32
TAG_BYTES = 16
SEAL_BYTES = 4 + TAG_BYTES  # of a datagram between nodes: number and tag
# The last byte of an incarnation is VERSIONED plus the node's version of the state, plus ON_TRIAL
# while it may be rolled back.
VERSIONED, ON_TRIAL = 0x80, 0x20
NONCE_BYTES = 8
# Datagrams of one incarnation to one peer, about: two years of 16 a second. Then their numbers
# are no small integers any more, and after four times as many there are none.
MAX_SENT = (1 << 30) - 1
WINDOW = 30  # datagrams that may overtake one; as many as there are bits in a small integer

_HELLO = b"\1"
_PEER = b"\2"
REQUEST = b"\3"
REPLY = b"\4"

_BLOCK = 64  # bytes, of SHA-256
_INNER, _OUTER = 0x36, 0x5C  # each byte of the two pads
_TAG = "%ds" % TAG_BYTES  # of a digest: its first bytes, without another object
_BUT_OLDEST = (1 << WINDOW - 1) - 1  # what stays in a window of which another number is the last


class Mac:
    """HMAC-SHA-256 under one key (32 bytes). inner, outer: what its two hashes begin with."""

    def __init__(self, key):
        block = int.from_bytes(key, "big") << 8 * (_BLOCK - KEY_BYTES)
        ones = int.from_bytes(b"\1" * _BLOCK, "big")
        self.inner = (block ^ ones * _INNER).to_bytes(_BLOCK, "big")
        self.outer = (block ^ ones * _OUTER).to_bytes(_BLOCK, "big")
        if IS_CPYTHON:  # it can copy a hash, and does so sooner than it begins one
            self._begun: tuple = sha256(self.inner), sha256(self.outer)

    def digest(self, before, view):
        """The 32 bytes for what `before` and `view` are together."""
        made = self._begun[0].copy() if IS_CPYTHON else sha256(self.inner)
        made.update(before)
        made.update(view)
        digest = made.digest()
        made = self._begun[1].copy() if IS_CPYTHON else sha256(self.outer)
        made.update(digest)
        return made.digest()

    def derive(self, purpose):
        """Another key."""
        return self.digest(b"", purpose)

    def is_sealed(self, before, frame, n):
        """Whether the tag at the end of `frame` (n bytes) is the one that belongs there."""
        return _is_sealed(self, before, memoryview(frame), n - TAG_BYTES)


# What follows up to `open` is on the path of every heartbeat. A call of a function that needs more
# than eleven places, of variables and in the midst of an expression, takes a piece of MicroPython's
# heap (py/objfun.c), as do slices; so these are small, and there are few of those.


def _is_sealed(mac, before, frame, tag):
    """Whether the tag from `tag` on in `frame` (memoryview) belongs to what is before it."""
    digest = mac.digest(before, frame[:tag])
    return is_same(digest, frame, tag)


def _is_same(digest, frame, tag):
    """Whether `digest` begins with the tag that `frame` has from offset `tag` on."""
    # All bytes, whatever they are: the time it takes doesn't tell which are wrong. And no long
    # integers of them, which take more of a board's heap than all the rest.
    wrong = 0
    i = TAG_BYTES
    while i:
        i -= 1
        wrong |= digest[i] ^ frame[tag + i]
    return wrong == 0


def _number(frame, at):
    """The u32 at `at` in a frame. As machine code it makes no tuple."""
    return unpack_from("<I", frame, at)[0]


def _machine_code():
    """The same as native.py has it, or None where the interpreter doesn't take that."""
    try:
        found = __import__("raft.wire.native", None, None, ("is_same", "number"))
    except Exception:  # an ImportError, SyntaxError or ValueError
        return None
    # By texts, so that the linker keeps these names: native.py isn't linked.
    return getattr(found, "is_same"), getattr(found, "number")  # noqa: B009


is_same, number = _machine_code() or (_is_same, _number)
_machine_code = _is_same = _number = None  # type: ignore[assignment] # some heap


class Window:
    """Knows a datagram that was there before by its number, 1 or more."""

    def __init__(self):
        self._last = 0  # the greatest number so far
        self._seen = 0  # bit i: `_last` - i was there

    def is_new(self, number):
        """Whether it wasn't there yet, and isn't so old that nobody knows."""
        age = self._last - number
        return age < 0 or age < WINDOW and not self._seen >> age & 1

    def add(self, number):
        """It was there. Only what is sealed may get here."""
        age = self._last - number
        if age >= 0:
            self._seen |= 1 << age
        else:
            kept = WINDOW + age  # bits
            self._seen = (self._seen & (1 << kept) - 1) << -age | 1 if kept > 0 else 1
            self._last = number


class Session(Window):
    """What is sealed between this node and one peer.

    key: by which this node seals. keys: by which the peer may. own, incarnation: this node's and
    the peer's. hides: the cipher of what this node sends (cipher.py), or None.
    """

    _revealed = None  # the number of the key by which `_reveals` was made

    def __init__(self, key, keys, node, own, peer, incarnation, is_secret):
        super().__init__()
        self.incarnation = incarnation
        self.key_number = key.number
        self.sent = 0
        out = bytes((node, peer)) + own + incarnation
        self._mac = key.nodes
        self._before = _PEER + out
        self._back = _PEER + bytes((peer, node)) + incarnation + own  # before what comes
        self.hides = key.cipher(out) if is_secret else None
        self._keys = keys

    def close(self, buf, view, n):
        """Seal the first n bytes of `buf` (`view` is its memoryview); returns the frame's bytes."""
        self.sent += 1
        struct.pack_into("<I", buf, n, self.sent)
        n += 4
        tag = self._mac.digest(self._before, view[:n])
        struct.pack_into(_TAG, buf, n, tag)
        return n + TAG_BYTES

    def open(self, frame, n):
        """Whether `frame` (memoryview, n bytes) is from the peer, as it is now, and is new."""
        mac = self._mac
        if frame[4] | frame[5] << 8 != self.key_number:  # while keys are changed
            key = _key(self._keys, frame[4] | frame[5] << 8)
            if key is None:
                return False
            mac = key.nodes
        count = number(frame, n - SEAL_BYTES)
        if count <= self._last and not self.is_new(count):
            return False
        if not _is_sealed(mac, self._back, frame, n - TAG_BYTES):
            return False
        if count == self._last + 1:  # as most do, the next one
            self._last = count
            self._seen = (self._seen & _BUT_OLDEST) << 1 | 1  # never more than a small integer
        else:
            self.add(count)
        return True

    def was_there(self, frame, n):
        """Whether the number of what can't be opened is one that isn't new."""
        return not self.is_new(number(frame, n - SEAL_BYTES))

    def peers_cipher(self, frame):
        """By which the peer has hidden that frame. It may do so although this node doesn't."""
        number = frame[4] | frame[5] << 8
        if number != self._revealed:
            self._reveals = _key(self._keys, number).cipher(self._back[len(_PEER) :])
            self._revealed = number
        return self._reveals


class Key:
    """A key of the cluster `name`. number: 16 bits by which frames tell which key they mean.

    secret: 32 bytes. nodes: what is made of it for them.
    """

    def __init__(self, secret, name):
        self._secret = secret
        self._name = name.encode()
        self.number = unpack_from("<H", self._derived(b"number "))[0]
        self.nodes = Mac(self._derived(b"nodes "))

    def _derived(self, purpose):
        return Mac(self._secret).derive(purpose + self._name)

    # Made when they are asked for, which is seldom: kept they would take 200 bytes each.

    def clients(self):
        """What is made of it for clients (Mac)."""
        return Mac(self._derived(b"clients "))

    def cipher(self, direction: bytes):
        """For what one node tells another. direction: their ids and incarnations."""
        return cipher_of(Mac(self._derived(b"secrecy ")).derive(direction))

    def close_hello(self, buf, view, n):
        """Seal the hello in the first n bytes of `buf`; returns the frame's bytes."""
        end = n + TAG_BYTES
        buf[n:end] = self.nodes.digest(_HELLO, view[:n])[:TAG_BYTES]
        return end

    def is_hello(self, frame):
        """Whether a hello (bytes) is sealed by a node that has this key."""
        return self.nodes.is_sealed(_HELLO, frame, len(frame))


class Seal:
    """What one node seals by. keys: of the cluster, the newest first (list of `Key`).

    draw: the source of randomness. is_secret: whether to hide what it says to its peers.
    incarnation: of this start (bytes). sessions: peer -> Session.
    """

    def __init__(self, node, keys, draw, is_secret=False, is_on_trial=False):
        self.keys = keys
        self.sessions = {}
        self._node = node
        self._draw = draw
        self._is_secret = is_secret
        self.begin(is_on_trial)

    def begin(self, is_on_trial=False):
        """Draw an incarnation. All peers have to be met again."""
        drawn = bytearray(nonce(self._draw))
        drawn[-1] = VERSIONED + STATE_VERSION + ON_TRIAL * is_on_trial
        self.incarnation = bytes(drawn)
        self.sessions.clear()

    def renew(self):
        """Take another incarnation before the numbers of this one are used up; whether it did."""
        is_worn = any([session.sent >= MAX_SENT for session in self.sessions.values()])
        if is_worn:
            self.begin()
        return is_worn

    def key(self, number):
        """The key of that number, or None."""
        return _key(self.keys, number)

    def knows(self, peer, incarnation):
        """Whether that is the incarnation of the peer that there is a session with."""
        session = self.sessions.get(peer)
        return session is not None and session.incarnation == incarnation

    def meet(self, key, peer, incarnation):
        """The peer has just shown that this is its incarnation, and that it has the key.

        Returns whether the incarnation is a new one.
        """
        if self.knows(peer, incarnation):
            return False
        self.sessions[peer] = Session(
            key, self.keys, self._node, self.incarnation, peer, incarnation, self._is_secret
        )
        return True


def keys_of(secrets, cluster):
    """The keys (list of Key) that `raft-node.json` has as hexadecimal digits."""
    return [Key(unhexlify(secret), cluster) for secret in secrets]


def _key(keys, number):
    for key in keys:
        if key.number == number:
            return key
    return None


def nonce(draw):
    """60 random bits (8 bytes), never all zero."""
    return struct.pack("<II", draw(1, MAX_SENT), draw(0, MAX_SENT))


def version_in(incarnation: bytes) -> int:
    """The version of the state that its node knows."""
    return incarnation[-1] % ON_TRIAL
