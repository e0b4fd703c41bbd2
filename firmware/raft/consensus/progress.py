"""What a leader knows of one peer's log, and how much it may send to it.

    PROBE      Where the logs match is unknown, so one append with entries leaves at a time.
    REPLICATE  The logs match up to `match`. Up to MAX_IN_FLIGHT appends leave without waiting for
               their replies, each counting on the one before to arrive.
    SNAPSHOT   What the peer lacks is compacted. Chunks of the snapshot leave, up to WINDOW_BYTES
               ahead of what it holds, as long as it replies.

A rejection leads to PROBE, and a success to REPLICATE. Heartbeats go on in every state.
"""

from raft.consensus.rpc import MAX_NUMBER
from raft.interpreter import HAS_PSRAM
from raft.limits import WINDOW_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Snapshot

PROBE = 0
REPLICATE = 1
SNAPSHOT = 2
STATES = ("probe", "replicate", "snapshot")

# As many as fit into the receiver's buffer (limits.py). An ESP32's socket would keep six datagrams.
MAX_IN_FLIGHT = 2


class Progress:
    """One peer, as its leader sees it. node: its id."""

    # Few peers ever need these. As class attributes they take no heap for the others.
    floor = 0  # Rejections of rounds up to this one are stale.
    told = -1  # A non-voter: the latest commit index that it was sent.
    sent_at = 0  # A non-voter: when a tick last sent to it.
    is_overfull = False  # It has dropped its state, so it is never chosen to lead.
    doubts = False  # It is in doubt (doubt.py), so none of its replies count.
    doubt_number = 0  # The nonce of that doubt. It may be trusted, and then damaged again.
    doubt_round = 0  # The latest round when the leader learned of that doubt.
    doubt_last = 0  # The last index at that time. The peer can't have acknowledged more.
    held = 0  # SNAPSHOT: the bytes that are durable on the peer.
    offset = 0  # SNAPSHOT: the next byte to send. It is never below `held`.
    _held_round = 0  # SNAPSHOT: the round of the reply that reported `held`.
    _held_before = -1  # SNAPSHOT: `held` at the last heartbeat.

    def __init__(self, node: int, next_index: int) -> None:
        self.node = node
        self.state = PROBE
        self.match = 0  # matchIndex: the peer's durable log is known to match up to here.
        self.next = next_index  # nextIndex: the first index to send.
        self.acked_round = 0  # The latest round that it has replied to.
        # A cache of prevLogIndex and prevLogTerm. For a dead peer, each heartbeat would read flash.
        self.prev = -1
        self.prev_term = 0
        self.votes = True  # Whether it is a voter.
        self.answered = False  # Whether it has replied since the last check of the quorum.
        self.heard = True  # Whether it has done so while it wasn't in doubt.
        self.silent = 0  # The ms without a reply as of that check, up to MAX_NUMBER.
        self.steady = 0  # The checks in a row at which `heard` was set.
        self.snapshot: Snapshot = None  # SNAPSHOT: the one being sent.
        self._paused = False  # PROBE and SNAPSHOT: nothing more leaves until it replies.
        self._in_flight: list[int] = []  # REPLICATE: the last index of each append under way.
        if HAS_PSRAM:  # These are lower for a member with a small heap (capacity/admission.py).
            self.window = WINDOW_BYTES
            self.max_snapshot = MAX_NUMBER  # A snapshot of more bytes isn't sent.

    def check(self, interval_ms: int) -> bool:
        """The quorum is being checked. Returns whether the peer counts for it."""
        heard = self.heard
        self.silent = 0 if heard or self.answered else min(self.silent + interval_ms, MAX_NUMBER)
        self.steady = self.steady + 1 if heard else 0
        self.heard = self.answered = False
        return heard

    def is_fit(self) -> bool:
        return not self.silent and not self.doubts

    def may_send(self) -> bool:
        """Whether another append with entries may leave now."""
        if self.state == PROBE:
            return not self._paused
        return len(self._in_flight) < MAX_IN_FLIGHT

    def sent(self, last: int, term: int) -> None:
        """An append has left, whose last entry has that index and term."""
        if self.state == PROBE:
            self._paused = True
        else:
            self._in_flight.append(last)
            self.next = last + 1
            self.prev = last
            self.prev_term = term

    def accepted(self, index: int) -> bool:
        """The peer's log matches up to that index. Returns whether matchIndex has grown."""
        if index <= self.match and self.state == REPLICATE:
            return False
        has_grown = index > self.match
        if has_grown:
            self.match = index
        if self.state != REPLICATE:
            self.state = REPLICATE
            self.next = self.match + 1
            self.snapshot = None
            self._paused = False
        elif self.next <= self.match:
            self.next = self.match + 1
        in_flight = self._in_flight
        while in_flight and in_flight[0] <= index:
            in_flight.pop(0)
        return has_grown

    def rejected(self, next_index: int, last_round: int) -> None:
        """The peer's log doesn't match, so probe from that index."""
        if self.state == PROBE and self.next == self.match + 1:
            self.match = 0  # It has rejected what it had acknowledged, so it has lost entries.
        self.state = PROBE
        self.snapshot = None
        self._paused = False
        self._in_flight.clear()
        self.next = max(next_index, self.match + 1)
        self.floor = last_round

    def doubted(self, nonce: int, last_round: int, last_index: int) -> None:
        """The peer may have lost anything that it has acknowledged."""
        if not self.doubts or nonce != self.doubt_number:
            self.doubts = True
            self.doubt_number = nonce
            self.doubt_round = last_round
            self.doubt_last = last_index
            self.match = 0

    def trusted(self, round: int) -> bool:
        """A peer in doubt sends an ordinary reply. Returns False if that predates its doubt."""
        if round > self.doubt_round:
            self.doubts = False
            self.match = 0
        return not self.doubts

    # SNAPSHOT

    def start_install(self, snapshot: "Snapshot") -> None:
        """The peer needs this snapshot. The first chunk leaves when it has replied."""
        known = self.snapshot
        self.snapshot = snapshot
        # A snapshot that was rewritten with the same contents is the same to its receiver.
        if known is None or known.index != snapshot.index or known.crc != snapshot.crc:
            self.state = SNAPSHOT
            self.held = self.offset = 0
            self._held_before = -1
            self._paused = True
            self._in_flight.clear()

    def answers(self) -> None:
        """The peer is alive, so chunks may leave."""
        self._paused = False

    def may_send_piece(self) -> bool:
        end = min(self.snapshot.size, self.held + (self.window if HAS_PSRAM else WINDOW_BYTES))
        if HAS_PSRAM:
            end = end if self.snapshot.size <= self.max_snapshot else 0
        return not self._paused and self.offset < end

    def holds(self, held: int, round: int) -> None:
        """So many bytes are durable on the peer. They are fewer than before if it has restarted."""
        if held > self.held or held < self.held and round > self._held_round:
            if held < self.held or held > self.offset:
                self.offset = held
            self.held = held
            self._held_round = round
        self._paused = False

    def snapshot_beat(self) -> None:
        """Chunks that a whole heartbeat hasn't brought are lost, and leave again at a reply."""
        if self.held == self._held_before:
            self.offset = self.held
            self._paused = True
        self._held_before = self.held
