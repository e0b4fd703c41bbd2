"""A client's side of access.py: how it asks nodes, and knows their answers."""

import struct

from raft.interpreter import draw
from raft.wire import messages
from raft.wire.access import ADMIN, OWNER, TRAILER, TRAILER_BYTES, before_reply, credential
from raft.wire.cipher import BLOCK_BYTES, hide, reveal
from raft.wire.messages import (
    HEADER_BYTES,
    HIDDEN,
    MARK,
    MAX_DATAGRAM,
    REPLY_BYTES,
    REQUEST_BYTES,
    ROOM,
)
from raft.wire.seal import NONCE_BYTES, REQUEST, TAG_BYTES

TRIES = 2  # requests without an answer, until another credential is tried

_NO_CHALLENGE = bytes(NONCE_BYTES)
_REQUEST = "<BBBBHHI"


def caller_of(node):
    """The client that a node itself is: a `Caller` that writes into the codec's buffer."""
    own = [credential(key, OWNER, ADMIN) for key in node.seal.keys]
    # All nodes have this credential, so the id keeps their channels, and so their sessions, apart.
    return Caller(own, lambda *span: draw(*span) & ~255 | node.id, node.is_secret, node.codec.buf)


class _Node:
    """What a client knows of a node. challenge: the node's."""

    def __init__(self):
        self.challenge = _NO_CHALLENGE
        self.credential = 0  # which of them it is asked with
        self.unanswered = 0  # requests


class Caller:
    """A client's requests and what it is answered.

    credentials: one, or several while the cluster's key is changed: the best first. draw: the
    source of randomness. is_secret: whether to hide what is asked and answered. buf: where
    requests are written, which `frame` shows.
    """

    def __init__(self, credentials, draw, is_secret=True, buf=None):
        self._credentials = credentials
        self._is_secret = is_secret
        self._buf = bytearray(MAX_DATAGRAM) if buf is None else buf
        self._view = memoryview(self._buf)
        self._draw = draw
        self._nodes = {}
        self._begin()

    def _begin(self):
        """A channel, in which nothing was sent yet."""
        self._channel = self._draw(1, messages.MAX_NUMBER)
        self._copy = 0

    def frame(self, n):
        return self._view[:n]

    def knows(self, node):
        """What it knows of a node."""
        if node not in self._nodes:
            self._nodes[node] = _Node()
        return self._nodes[node]

    def request(self, node, kind, number, payload=b""):
        """A frame to `node` into the buffer; returns its bytes."""
        if len(payload) > MAX_DATAGRAM - REQUEST_BYTES - TRAILER_BYTES - ROOM:
            raise ValueError("%d bytes don't fit into a datagram" % len(payload))
        known = self.knows(node)
        if known.unanswered >= TRIES and len(self._credentials) > 1:
            known.credential = (known.credential + 1) % len(self._credentials)
            known.unanswered = 0
        known.unanswered += 1
        own = self._credentials[known.credential]
        buf, start = self._buf, REQUEST_BYTES + BLOCK_BYTES * self._is_secret
        end = start + len(payload)
        buf[start:end] = payload
        if self._is_secret:  # an empty one too: then every node encrypts the reply
            end = hide(own.ciphers()[0], self._view, REQUEST_BYTES, end)
            kind |= HIDDEN
        n = end + TRAILER_BYTES
        if self._copy == messages.MAX_NUMBER:
            self._begin()  # what is answered in the old one has to be asked again
        self._copy += 1
        struct.pack_into(_REQUEST, buf, 0, MARK, kind, 0, node, own.key_number, n, number)
        struct.pack_into(
            TRAILER, buf, end, own.number, own.role, known.challenge, self._channel, self._copy
        )
        tag = n - TAG_BYTES
        buf[tag:n] = own.mac.digest(REQUEST, self._view[:tag])[:TAG_BYTES]
        return n

    def read(self, frame):
        """(node, request, status, leader, result: bytes) of a reply, or None.

        A memoryview is decrypted in place.

        STALE: the datagram, of this number, had no effect; another copy may have had one. If the
        challenge is news there is a result, and the request has to be made again, now that it is
        known. It may be a reply that somebody has kept.
        """
        n = len(frame)
        if n < REPLY_BYTES + TAG_BYTES or frame[0] != MARK or frame[3]:
            return None
        if frame[1] & ~HIDDEN != messages.REPLY:
            return None
        number = frame[4] | frame[5] << 8
        before = before_reply(self._channel)
        for i, own in enumerate(self._credentials):
            if own.key_number == number and own.mac.is_sealed(before, frame, n):
                return self._opened(frame, n - TAG_BYTES, i)
        return None

    def _opened(self, frame, end, i):
        own = self._credentials[i]
        node, request = frame[2], struct.unpack_from("<I", frame, HEADER_BYTES)[0]
        status, leader = frame[HEADER_BYTES + 4], frame[HEADER_BYTES + 5]
        result = frame[REPLY_BYTES:end]
        if frame[1] & HIDDEN:
            result = reveal(own.ciphers()[1], result)
            if result is None:
                return None
        result = bytes(result)
        known = self.knows(node)
        known.credential = i
        known.unanswered = 0
        if status == messages.STALE:
            if len(result) != NONCE_BYTES or result == known.challenge:
                result = b""
            else:
                known.challenge = result
        return node, request, status, leader, result
