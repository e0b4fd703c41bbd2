"""The InstallSnapshot RPC (section 7), for a follower that lacks entries which are compacted.

A snapshot travels in chunks, in order. The sender's state is in the peer's `Progress`, and the
receiver's is `log.coming`, which survives a restart.

An *overfull* node has dropped its state machine for lack of heap (raft/node/capacity/overfull.py),
and takes a snapshot even of entries that it has. `Raft.overfull_sectors` is then the flash that it
had reserved for a snapshot of its own, and which the leader's may use instead.
"""

from raft.consensus import progress, rpc
from raft.consensus.constants import FOLLOWER_RESERVE
from raft.interpreter import SMALL_HEAP

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Snapshot
    from raft.consensus.leader import Leading
    from raft.consensus.progress import Progress
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Message


class Snapshots:
    def __init__(self, core: "Raft") -> None:
        self.core = core

    # The sender

    def send_to_peer(self, leading: "Leading", peer: "Progress", is_heartbeat: bool) -> bool:
        """Fill the peer's window with chunks. Returns whether anything has left."""
        peer.start_install(self.core.log.snapshot())  # A newer snapshot replaces the one under way.
        if is_heartbeat and (leading.heartbeat_at == leading.clock or not peer.votes):
            peer.snapshot_beat()
        has_sent = is_heartbeat
        while peer.may_send_piece():
            self._add_chunk(self._new(leading, peer, rpc.SNAPSHOT), peer)
            has_sent = True
        if is_heartbeat:
            self._new(leading, peer, rpc.APPEND)  # It succeeds once the peer has the snapshot.
        return has_sent

    def _new(self, leading: "Leading", peer: "Progress", kind: int) -> "Message":
        m = self.core.outbox.new(self.core.outbox.early, kind, peer.node)
        m.snapshot_index = peer.snapshot.index
        m.snapshot_term = peer.snapshot.term
        m.round = leading.last_round + 1
        return m

    def _add_chunk(self, m: "Message", peer: "Progress") -> None:
        m.offset = peer.offset
        m.size = peer.snapshot.size
        m.crc = peer.snapshot.crc
        data = self.core.log.snapshot_chunk(peer.offset)
        if not SMALL_HEAP:  # A small heap has no room for copies, so its driver calls `fill`.
            m.data = data
        peer.offset += len(data)

    def fill(self, m: "Message") -> None:
        """Give a SNAPSHOT its data as it leaves. They are valid until the flash is next read."""
        m.data = self.core.log.snapshot_chunk(m.offset)

    def handle_chunk_reply(self, leading: "Leading", m: "Message") -> None:
        peer = leading.peers.get(m.src)
        if peer is None or peer.state != progress.SNAPSHOT or m.round > leading.last_round:
            return
        peer.answered = True
        if m.snapshot_index == peer.snapshot.index and m.bytes_held <= peer.snapshot.size:
            peer.holds(m.bytes_held, m.round)
            leading.send_more(peer)

    # The receiver

    def handle_chunk(self, m: "Message") -> None:
        core, log = self.core, self.core.log
        if not core.accept_leader(m):
            return
        if m.snapshot_index <= (log.snapshot().index if core.overfull_sectors else core.commit):
            core.acknowledge(m, core.commit)
            return
        if log.installed:
            return  # That snapshot has to be durable first.
        log.offered = m.snapshot_index
        coming = self._coming_of(m)
        if coming and m.offset == coming.next:
            if not self._can_take(m):
                return
            if not log.receive_chunk(m.data):
                coming = None  # The CRC is wrong, so the transfer starts again.
            elif log.installed:
                self._accept_snapshot(m)
                return
        self._report_held(m, coming.next if coming else 0)

    def _coming_of(self, m: "Message") -> "Snapshot":
        """The snapshot that the chunk belongs to, or None if its first chunk hasn't come."""
        log = self.core.log
        coming = log.coming
        if coming is None or (
            coming.index != m.snapshot_index or coming.term != m.snapshot_term
            or coming.size != m.size or coming.crc != m.crc
        ):  # fmt: skip
            if m.offset:
                return None
            log.expect_snapshot(m.snapshot_index, m.snapshot_term, m.size, m.crc)
        return log.coming

    def _can_take(self, m: "Message") -> bool:
        log = self.core.log
        if not log.has_room_for_chunk(m, FOLLOWER_RESERVE - self.core.overfull_sectors):
            return False
        # Entries that were acknowledged just now have to be durable before the last chunk.
        return m.offset + len(m.data) < m.size or log.durable >= log.last

    def _accept_snapshot(self, m: "Message") -> None:
        if not self.core.log.keeps:
            self.core.members_index = 0  # That entry is gone, so the snapshot's members will hold.
        self.core.commit_to(max(m.snapshot_index, self.core.commit))
        self.core.acknowledge(m, m.snapshot_index)

    def _report_held(self, m: "Message", held: int) -> None:
        reply = self.core.send_to(m.src, rpc.SNAPSHOT_REPLY)
        reply.snapshot_index = m.snapshot_index
        reply.bytes_held = held
        reply.round = m.round

    def on_installed(self) -> None:
        """The received snapshot is durable."""
        self.core.membership.adopt_snapshot()
