"""ESP-NOW as a second link between nodes: the same frames, to each peer that UDP doesn't reach.

A peer that leaves a datagram unanswered gets a hello by UDP (raft/wire/handshake.py). Until it
answers that, ESP-NOW carries its frames; if it doesn't answer those either, both links do. A second
handshake, by ESP-NOW broadcast, finds the peers' MACs, and makes the sessions when there is no
network at all. A datagram counts as unanswered after one and a half heartbeats.
"""

from binascii import crc32

from board.radio.espnow import EVERYBODY, EspNow
from board.supervision.tasks import STEP_MS
from raft.interpreter import MAY_JOIN, sleep_ms, ticks_diff
from raft.wire.handshake import Greeter
from raft.wire.messages import CHANNEL, HELLO, HIDDEN, REPLY, STATUS, heads_of
from raft.wire.udp import Endpoint

NOWHERE = "espnow", 0  # the address of a peer that has no IP address yet
DOUBT_STEPS = 16  # longer than an election
START_STEPS = 64  # more after a start, when the heap has least room
MAX_UNICASTS = 2  # to a peer that doesn't answer; then broadcasts, and UDP too
MAX_REQUESTS = 3  # for the status, that wait; their senders repeat any others
MAX_READS = 16  # of frames that complete no datagram, before the node has its turn again


class Broadcaster(Greeter):
    """The handshake by ESP-NOW. In the place of a port, its hellos have a hash of the names of the
    node's state machines (raft/app/data/opening.py compares them)."""

    def _hints(self, peer, ports):
        return (NOWHERE,)


class Link(Endpoint):
    """Takes the place of the node's endpoint for peers, and is a part of the board's beat.

    macs: of the peers, by id. indirect: the peers that UDP isn't known to reach. roaming: a
    roaming.Roaming, which takes 3 KB of heap and so exists only while the network is in doubt.
    nvs: the handle by which that saves the channel (setup.py).
    """

    NAME = "link"
    EVERY = 1  # step
    home = 0  # the channel that NVS has, unless `roaming` knows a newer one
    callers: tuple = ()  # of raft/health/survey.py, which await a peer's status
    _requests: tuple = ()  # for the status, each as (frame, MAC)

    def __init__(self, node, port: int, wifi) -> None:
        node.endpoint.close()
        super().__init__(
            port, node.codec.buf, heads_of(node.id, node.seal.keys), node.endpoint.host
        )
        self.roaming = None
        self.radio = EspNow()
        self.macs: dict[int, bytes] = {}
        self.indirect = node.greeter.asked
        self._refused = 0
        self._node = node
        self._wifi = wifi
        machines = crc32(b" ".join(node.sessions.machine.names())) & 0xFFFF
        self.own_hello = NOWHERE[0], machines
        self.hellos = dict.fromkeys(node.addresses)  # by peer: the same
        self.greeter = Broadcaster(
            node, node.seal, self.radio, {node.id: self.own_hello}, self.hellos, {}
        )
        self._waits: dict[int, int] = {}  # by peer: since when UDP is unanswered, in ticks
        self._unanswered: dict[int, int] = {}  # by peer: datagrams by ESP-NOW
        self._from = 0  # the sender of the frame by UDP that was handed out last
        self._doubts = -START_STEPS  # steps in a row without a leader by UDP, on its home channel
        node.listen("espnow", self.radio)

    async def await_turn(self, ms: int) -> None:
        """For `Wifi.pause`. The first attempt, after a soft reset, needs no turn."""
        await (self.roam().await_turn() if self._wifi.reason else sleep_ms(ms))

    def roam(self):
        if not self.roaming:
            from board.radio.roaming import Roaming

            self.roaming = Roaming(self._node, self, self._wifi)  # type: ignore[assignment]
        return self.roaming

    def send(self, data, address) -> None:
        node, peer = self._node, data[3]
        waited_ms = ticks_diff(node.now, self._waits.setdefault(peer, node.now))
        if not 0 <= waited_ms <= node.core.heartbeat_ms * 3 // 2:
            self._waits[peer] = node.now
            node.greeter.meet(peer)
        if peer in self.macs and (address is NOWHERE or peer in self.indirect):
            # The radio repeats a frame 32 times if a peer or the access point is dead, and all
            # others wait meanwhile. So neither gets much until it answers.
            count = self._unanswered[peer] = self._unanswered.get(peer, 0) + 1
            self.radio.send(data, None, self.macs[peer] if count <= MAX_UNICASTS else EVERYBODY)
            if address is NOWHERE or count <= MAX_UNICASTS:
                self.sent += 1
                return
        super().send(data, address)

    def receive(self):
        self._waits.pop(self._from, 0)  # that frame was authentic, or it would have been refused
        frame = super().receive()
        self._from = frame[2] if frame and len(frame) > 2 else 0
        for _ in range(MAX_READS):
            size = -1 if frame else self.radio.read_into(self._buf, self.macs.values())
            if size < 0:
                break
            if size and not self._take(self._view[:size]):
                self.received += 1
                frame = self._view[:size]
                self._unanswered.pop(frame[2], 0)
        return frame

    def refuse(self) -> None:
        if self._from:
            super().refuse()
        self._from = 0
        self.greeter.meet(self._node.codec.stranger)

    def _take(self, frame) -> bool:
        """Whether the frame was for the link itself."""
        peer, asked = frame[2], self.greeter.asked
        if frame[1] == CHANNEL:
            if self.roaming:
                self.roaming.hear(frame)
            elif self.macs.get(peer) == self.radio.sender:
                self._doubts = DOUBT_STEPS  # the peer repeats it
            return True
        if frame[1] & ~HIDDEN == REPLY:
            for caller in self.callers:
                caller.take_reply(frame)
            return True
        if frame[1] & ~HIDDEN == STATUS:  # Its reply has to wait until the buffer is free.
            if len(self._requests) < MAX_REQUESTS and self.radio.sender in self.macs.values():
                self._requests += ((bytes(frame), self.radio.sender),)
            return True
        was_asked = peer in asked
        if frame[1] != HELLO or not self.greeter.hear(bytes(frame), NOWHERE):
            return False
        if was_asked and peer not in asked:  # it has answered
            self.macs[peer] = self.radio.sender
            addresses = self._node.addresses
            addresses[peer] = addresses.get(peer) or NOWHERE
        return True

    def step(self) -> None:
        node, carried = self._node, []
        core = node.core
        for peer in node.addresses:
            self.hellos.setdefault(peer)
            if peer not in self.macs or peer not in node.seal.sessions:
                if peer in core.members.ids:
                    self.greeter.meet(peer)
            elif peer in self.indirect:
                if peer == core.leader or peer in core.peers and not core.peers[peer].silent:
                    carried.append(str(peer))
        self._wifi.facts["espnow"] = ",".join(carried)
        if MAY_JOIN:
            self._watch_network(core)
        self.greeter.step(STEP_MS)
        if self._requests:
            request, self._requests = self._requests[0], self._requests[1:]
            from board.radio.statuses import reply_by_radio

            reply_by_radio(node, self.radio, *request)

    def open_caller(self, member: int) -> object:
        """An endpoint by which raft/health/survey.py requests that member's status."""
        from board.radio.statuses import ByRadio

        return ByRadio(self, member, self._node.codec.view)

    def lacks_udp(self) -> bool:
        """Whether the board has a network, but reaches no peer there (board/radio/health.py)."""
        node = self._node
        # A peer of another founding stays in `indirect`, though its answers arrive.
        before, self._refused = self._refused, node.greeter.refused
        if not self._wifi.ssid or before != self._refused:
            return False
        if len(self.indirect) >= len(node.others()):
            return True
        if node.core.leader in self.indirect:
            node.greeter.look()  # the other peers' replies show which of the two is deaf
        return False

    def _watch_network(self, core) -> None:
        wlan = self._wifi.wlan
        joined = wlan.config("channel") if wlan.isconnected() else 0
        # Frames would be sent on whichever channel a scan is on, and hold up the attempt to join.
        self.radio.is_muted = not (joined or self.roaming and self.roaming.tuned)
        if self.roaming or self._doubts >= DOUBT_STEPS:
            if self.roam().step(joined):
                self.roaming = None
                self.home = joined
                self._doubts = 0
        elif joined:
            self._wifi.facts["channel"] = joined
            is_well = joined == self.home and core.leader and core.leader not in self.indirect
            self._doubts = 0 if is_well else self._doubts + 1
