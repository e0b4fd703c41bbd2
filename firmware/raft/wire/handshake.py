"""By hellos, nodes learn each other's incarnation (seal.py), and where each of them is.

One datagram, between the client ports: where one came from is told there. After the 8 bytes with
which every frame begins (messages.py; `to` is 0 for whoever hears it):

    offset  size  what
    8       8     incarnation of the sender
    16      8     question: a nonce to be given back; zeros ask nothing
    24      8     answer: the question that this answers; zeros answer none
    32      2     the sender's port for other nodes
    34      n     in an answer: the claim (founding/claims.py)
    34 + n  16    tag

Whoever hears a question answers it, to where it came from. Neither incarnation nor address are ever
taken from a question, which somebody may have kept and sent again, from elsewhere: only from the
answer to one's own latest question to that node, and once. So a node that is asked by one that it
doesn't know like that asks back.

What the configuration and the log say of a node's place are hints: it is asked at either, and where
it was heard last; and if one of them is "auto", by broadcast. A name is looked up each time, beside
all else (resolver.py).

Nothing is sent while all is well. A node asks all others when it starts, when it has got another
address, and as long as it has no leader, which is what it notices when others have moved; and one
that it has no session with, when it hears of it or has something to tell it. A leader asks those
who leave its messages without an answer, too: they may not know it, and have no place to ask it at.
Who doesn't answer is asked again, with twice the pause each time. The pause is short again after
some seconds without a question.
"""

import struct

from raft.wire import udp
from raft.wire.messages import HEADER_BYTES, HELLO, MARK
from raft.wire.seal import NONCE_BYTES, TAG_BYTES, nonce
from raft.wire.udp import AUTO, BROADCAST, resolve, with_port

ALONE_MS = 1000  # without a leader: longer than an election takes
FIRST_PAUSE_MS = 60  # between two questions; more than a round trip
LAST_PAUSE_MS = 4000
EVERYBODY = 0
NOTHING = bytes(NONCE_BYTES)

_HELLO = "<BBBBHH8s8s8sH"
_BYTES = HEADER_BYTES + 3 * NONCE_BYTES + 2
HELLO_BYTES = _BYTES + TAG_BYTES


class Greeter:
    """Keeps the sessions of `seal`, and `addresses`, up to date.

    node: a `Node`. endpoint: of its clients. places: id -> (host, port, client port), as the
    configuration has them, itself included. addresses: of all others that it has heard of, id ->
    address of a node's port, None while it isn't known; clients: the same of its port for clients.
    asked: whoever hasn't answered yet -> the latest question to it. forged: hellos that were
    dropped. broadcast: the hosts at which it looks for "auto" nodes. refused: answers of peers that
    weren't admitted.

    foreign: for each peer with entries of another founding, whether it leads (raft/node/founding/).
    foreign_checks: for how many more checks of who is silent such a peer counts as running.
    replies: what a node with an empty log has learnt from each peer (raft/node/founding/voting.py).
    left_ids: the latest foundings that it has left with an empty log
    (raft/node/founding/adoption.py). first_led: (id, ticks) of the leader that it may join, and
    since when that is known to lead.
    """

    first_led: tuple = 0, 0  # Class attribute: only a node that joins spends heap on its own.

    def __init__(self, node, seal, endpoint, places, addresses, clients, broadcast=BROADCAST):
        self.asked = {}
        self.forged = self.refused = self.foreign_checks = 0
        self.foreign = {}
        self.replies = {}
        self.left_ids = ()
        self._node = node
        self._seal = seal
        self._endpoint = endpoint
        self._places = places
        self._addresses = addresses
        self._clients = clients
        self._broadcast = broadcast
        self._names = None  # no host is one
        self._alone_ms = 0
        self._quiet_ms = 0  # without a question; at most LAST_PAUSE_MS
        self._since_check_ms = 0  # of who is silent
        self._key = 0  # which of the keys the next question is sealed by
        self.look()

    def look(self):
        """Ask all others who and where they are; they ask back if they don't know this one."""
        for peer in self._addresses:
            self.asked[peer] = NOTHING
        self._begin()

    def meet(self, peer):
        """Ask one that it has heard of, and doesn't know."""
        if peer in self._addresses and peer not in self.asked:
            self.asked[peer] = NOTHING
            self._begin()

    def _begin(self):
        self._pause_ms = FIRST_PAUSE_MS
        self._left_ms = 0  # until the next questions

    def step(self, elapsed_ms):
        """Time has gone by: ask, if it is time to."""
        was_alone = self._alone_ms >= ALONE_MS
        self._alone_ms = 0 if self._node.core.leader else min(ALONE_MS, self._alone_ms + elapsed_ms)
        is_alone = self._alone_ms >= ALONE_MS
        if is_alone and not was_alone:
            self.look()
        self._left_ms = max(0, self._left_ms - elapsed_ms)
        self._quiet_ms = min(LAST_PAUSE_MS, self._quiet_ms + elapsed_ms)
        self._since_check_ms += elapsed_ms
        if self._since_check_ms >= LAST_PAUSE_MS:
            self._since_check_ms = 0
            self.foreign_checks = max(0, self.foreign_checks - 1)
            self._meet_silent()
        if self._left_ms or not (self.asked or is_alone):
            return
        for peer in self._addresses if is_alone else ():
            self.asked[peer] = NOTHING  # who has answered may have moved since
        from raft.wire import questions

        questions.send(self)
        self._quiet_ms = 0
        self._left_ms = self._pause_ms
        self._pause_ms = min(2 * self._pause_ms, LAST_PAUSE_MS)

    def _meet_silent(self):
        """Who hasn't answered this leader of late may have a log so old that it isn't in it."""
        leading = self._node.core.leading
        if leading:
            for peer in leading.peers.values():
                if peer.silent:
                    self.meet(peer.node)

    def _ask_peers(self):
        keys = self._seal.keys
        key = keys[self._key % len(keys)]  # while they are changed, each in turn
        self._key += 1
        question = nonce(self._node.draw)
        core = self._node.core
        ports = set()
        for peer in sorted(self.asked):  # in one order, whatever the interpreter
            if peer not in self._addresses or core.leader and peer not in core.members.ids:
                del self.asked[peer]  # it was asked back, or is no member, and none is missed
                continue
            self.asked[peer] = question
            for address in self._hints(peer, ports):
                self._send(key, peer, question, NOTHING, address)
        for port in ports:
            for host in self._broadcast:
                address = self._find(host, port)
                if address:
                    self._send(key, EVERYBODY, question, NOTHING, address)
        if self._names:
            self._names.go_on(self._node.id)

    def _hints(self, peer, ports):
        """The addresses (list) where it may be; ports: those of broadcasts, which it may add to."""
        members = self._node.core.members
        found = []
        for place in (self._places.get(peer), peer in members.ids and members.place(peer)):
            if place and place[0] == AUTO:
                ports.add(place[2])
            elif place and place[0]:
                found.append(self._find(place[0], place[2]))
        if found:
            found.append(self._clients.get(peer))
        return [found[i] for i in range(len(found)) if found[i] and found[i] not in found[:i]]

    def _find(self, host, port):
        """The address, or None if it can't be known now."""
        if not host.replace(".", "").isdigit():
            if not self._names:
                from raft.wire.resolver import Names  # here: few boards have any

                self._names = Names()
            host = self._names.find(host)
        try:
            return host and resolve(host, port)
        except OSError:
            return None  # lwIP needs memory even for that: lost, like a datagram

    def hear(self, frame, sender):
        """Take in a hello that came from the address `sender`; False: it is none."""
        if len(frame) < HELLO_BYTES or frame[0] != MARK or frame[1] != HELLO:
            return False
        key = self._seal.key(frame[4] | frame[5] << 8)
        if key is None or frame[3] not in (self._node.id, EVERYBODY) or not key.is_hello(frame):
            self.forged += 1
            return True
        if frame[2] != self._node.id:  # Its own broadcast may have come back.
            from raft.wire import hellos

            hellos.receive(self, key, bytes(frame), sender)
        return True

    def _take_hello(self, key, frame, sender):
        peer, at = frame[2], HEADER_BYTES
        incarnation = frame[at : at + 8]
        question = frame[at + 8 : at + 16]
        answer = frame[at + 16 : at + 24]
        address = with_port(sender, struct.unpack_from("<H", frame, at + 24)[0])
        if answer != NOTHING and self.asked.get(peer) == answer:
            back = NOTHING
            self._take_address(peer, address, sender)
            self._take_answer(key, peer, incarnation, frame[_BYTES:-TAG_BYTES])
        else:
            back = self._question_back(peer, incarnation, address)
        if question != NOTHING:
            self._send(key, peer, back, question, sender, self._node.claim_for(peer))

    def _take_address(self, peer: int, address, sender) -> None:
        self._clients[peer] = sender
        before = self._addresses.get(peer)
        if before != address:
            self._addresses[peer] = address
            self._node.events("moved" if before else "found", peer=peer, ip=udp.host_of(address))

    def _take_answer(self, key, peer: int, incarnation: bytes, claim: bytes) -> None:
        """A peer that isn't admitted is asked again like one that doesn't answer."""
        self.asked[peer] = NOTHING
        if self._node.admits(peer, claim):
            del self.asked[peer]
            if self._seal.meet(key, peer, incarnation):
                self._node.met(peer, incarnation)
        else:
            self.refused += 1

    def _question_back(self, peer, incarnation, address):
        """What to ask a node that was heard like this; NOTHING if it is known."""
        if self._addresses.get(peer) == address and self._seal.knows(peer, incarnation):
            return NOTHING
        if not self.asked:
            # An old question that somebody sends again and again would else have all boards ask
            # by broadcast, and each of them answer all others, as often.
            if self._quiet_ms == LAST_PAUSE_MS:
                self._pause_ms = FIRST_PAUSE_MS
            self._left_ms = self._pause_ms  # for the answer
        if self.asked.get(peer, NOTHING) == NOTHING:
            self.asked[peer] = nonce(self._node.draw)
        return self.asked[peer]

    def _send(self, key, peer, question, answer, address, claim=b""):
        codec = self._node.codec  # its buffer is free whenever a task has its turn
        port = self._places[codec.node][1]
        n = write(codec, key, peer, self._seal.incarnation, question, answer, port, claim)
        self._endpoint.send(codec.frame(n), address)


def write(codec, key, to, incarnation, question, answer, port, claim=b""):
    """A hello into the buffer of the codec; returns the frame's bytes."""
    struct.pack_into(
        _HELLO, codec.buf, 0, MARK, HELLO, codec.node, to, key.number, HELLO_BYTES + len(claim),
        incarnation, question, answer, port,
    )  # fmt: skip
    end = _BYTES + len(claim)
    codec.buf[_BYTES:end] = claim
    return key.close_hello(codec.buf, codec.view, end)
