"""What a node does regularly besides consensus."""

from raft.heap_gate import end_tick
from raft.interpreter import HAS_PSRAM, SMALL_HEAP, ticks_diff, ticks_ms
from raft.node.pacing import Pacing
from raft.refusals import Refused
from raft.state.sessions import BY_LEADER, CHECKPOINT_S, NO_EFFECT, OUTAGE_MS, entry
from raft.wire import messages
from raft.wire.seal import version_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

STUCK_MS = 2000  # and an election timeout: a period of `Node.stuck`
HURRIED_SLICES = 4  # of a snapshot, at each tick while commands wait for its end
MAX_PACE_SLICES = 16  # that a large heap writes in a row, within a quarter of a heartbeat


class Housekeeping(Pacing):
    """Logs the time for locks, compacts the log, reports, and keeps in touch with peers."""

    # Defined by `Node`
    _drive: "Callable"
    pass_time: "Callable"

    def _propose_due(self) -> None:
        """Propose the node's own entries: the time, its capacity and the cluster's table."""
        if self.core.leading:
            self._log_time()
        self.capacities.on_tick()

    def _log_time(self) -> None:
        """Log the time when a lock expires in a quiet cluster, or the next leader revives it."""
        time, now = self.sessions.time, self.core.leading.cluster_time.now()
        for until in self.own_kv.locks.values():
            is_due = time < until and min(until, time + CHECKPOINT_S) <= now
            if is_due and self.applied == self.core.log.last:
                try:
                    self.core.propose(messages.COMMAND, entry(now, BY_LEADER + NO_EFFECT))
                except Refused:
                    return  # again at the next tick

    def _keep_house(self) -> None:
        """The end of a tick, after its messages are sent."""
        self._check_progress()
        self.greet()
        self.tick_count = (self.tick_count + 1) & 0xFFFFFF
        self.service.on_tick_ended()
        # An unfinished request goes on in this turn, which is long enough without an erase.
        if self.core.due_ms() >= self._heartbeat_ms // 2 and not self.service.unfinished:
            self._use_quiet()
        if ticks_diff(self.now, self._reported) >= self._report_ms:
            self._reported = self.now
            if self.seal.renew():
                self.greeter.look()
            self._reporter.on_report_due()
            if SMALL_HEAP:
                self.gate.forget_idle(self.now)  # type: ignore[arg-type, unused-ignore]
        end_tick()

    def _use_quiet(self):
        """Nothing is to be sent for a while: erase a sector, or write a slice of a snapshot."""
        self.store.idle() or self.compaction.step(self.applied)

    def _keep_pace(self) -> bool:
        """Pay a part of the debt of slices (compaction.py). Returns whether that took the turn."""
        has_paid = self.compaction.keep_pace(self.applied)
        if HAS_PSRAM and has_paid:
            began = self.now
            for _ in range(MAX_PACE_SLICES - 1):
                self.pass_time()  # A slice may have waited for an erase or for a slow disk.
                is_late = ticks_diff(self.now, began) >= self._heartbeat_ms // 4
                if is_late or not self.compaction.keep_pace(self.applied):
                    break
        return has_paid

    def _check_progress(self) -> None:
        core = self.core
        if not self.store.has_room(messages.MAX_DATA):
            self._hurry()
        elif core.commit != self._checked_commit or core.commit >= core.goal():
            self._checked_at, self._checked_commit, self.stuck = self.now, core.commit, 0
        if not core.leader:
            self._checked_at = self.now
        elif ticks_diff(self.now, self._checked_at) >= STUCK_MS + core.election_high:
            self._checked_at = self.now
            self.stuck += 1
            if core.leading:
                from raft.node.server.stuck import give_way

                give_way(self)
                self._drive()

    def _hurry(self) -> None:
        """The log is full: finish the snapshot before elections use up the rest of the ring."""
        for _ in range(HURRIED_SLICES):
            if self.compaction.step(self.applied) or not self._pause_ms():
                self.core.postpone_election()

    def greet(self):
        """Ask other nodes who and where they are, if it is time to. Keeps `stale_ms` up to date."""
        passed_ms = ticks_diff(self.now, self._greeted)
        self.greeter.step(passed_ms)
        if self._stale_ms > OUTAGE_MS:  # also at the first tick with a current copy
            self.outage_time = self.sessions.time
        self._greeted = self.now
        # In this order, so that the sum stays a small integer
        self._stale_ms = min(self._stale_ms, self.age_ms() - passed_ms) + passed_ms

    def stale_ms(self) -> int:
        """Since its copy was last known to be current. MAX_NUMBER or more: never, or 12 days ago.

        Unlike `age_ms`, this remembers that time through elections and while the node catches up.
        """
        return self._stale_ms + (ticks_diff(ticks_ms(), self._greeted) if self.core else 0)

    def meet(self):
        """The configuration is another one: look for members that aren't known yet."""
        for peer in self.others():
            self.addresses.setdefault(peer, None)
            if peer not in self.seal.sessions:
                self.greeter.meet(peer)

    def claim_for(self, peer: int) -> bytes:
        """What this node says about its log in a hello to that peer."""
        from raft.node.founding.claims import packed_claim

        return packed_claim(self, peer)

    def admits(self, peer: int, claim: bytes) -> bool:
        """Whether a peer that has answered a hello belongs to this node's founding."""
        if not claim:  # Firmware before 0.9.0 sends none to this version.
            return False
        from raft.node.founding.claims import is_familiar

        if is_familiar(self, peer, claim):
            return True
        from raft.node.founding.meeting import admit_claim

        return admit_claim(self, peer, claim)

    def met(self, peer: int, incarnation: bytes) -> None:
        """The handshake has found that a peer has started."""
        self.capacities.on_peer_started(peer, version_in(incarnation))
