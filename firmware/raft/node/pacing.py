"""Decides when a node ticks, and whether it sleeps in between.

A sleeping ESP32 wakes up to 10 ms late for a datagram, so a node stays awake while it expects one.
Otherwise a write would be delayed three times: at its request, its append and its acknowledgement.
A follower that gets batches of entries doesn't stay awake, because it waits for its leader anyway.
"""

from raft.consensus.non_voters import OTHERS_PACE_MS
from raft.interpreter import SMALL_HEAP, WAKES_LATE, sleep_ms, ticks_diff, ticks_ms
from raft.node.wiring import Wiring

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

LATE_MS = 10  # by which a board is woken late that waits for a datagram: FreeRTOS's ticks
IMPORT_MS = 10  # that a board needs at least to load a module
# So long, or for so many turns of the event loop, a node stays awake: a few round trips to its
# neighbours. Each turn takes a piece of heap, and so brings the next collection nearer.
AWAKE_MS, AWAKE_TURNS = 25, 300


class Pacing(Wiring):
    """The task that ticks."""

    # Defined by `Node`
    hear_peers: "Callable"
    _hear_clients: "Callable"
    _pass_tick: "Callable"

    async def _tick(self):
        while True:
            pause_ms = self._pause_ms()
            self._has_backlog = (SMALL_HEAP or WAKES_LATE) and not pause_ms
            if WAKES_LATE and pause_ms or self.service.unfinished:
                # While an answer is due, the others have their turns, and nobody goes to sleep.
                begun = ticks_ms()
                while ticks_diff(ticks_ms(), begun) < (pause_ms or 1):
                    if ticks_diff(ticks_ms(), self.now) >= AWAKE_MS:
                        self._awake = 0
                    # One await for each pass: a tick that is due never waits for the app twice.
                    if self.service.unfinished:
                        self._hear_clients()
                    elif self.idle:
                        next(self.idle)
                    await sleep_ms(0 if self._awake else min(pause_ms, LATE_MS))
                    self._awake -= self._awake > 0
                if self._awake:
                    self.hear_peers()  # who waits for an answer goes before the tick
            else:
                await sleep_ms(pause_ms)
            begun = ticks_ms()
            if self._begin_step():
                if self.own_kv.expiry:
                    self._reap()
                self._pass_tick()
                self._is_amid = False
            if self.service.unfinished and ticks_diff(ticks_ms(), begun) >= IMPORT_MS:
                await sleep_ms(0)  # A request's step may need nearly all of a heartbeat by itself.

    def _pace_by_append(self, entries: int) -> None:
        """An APPEND with so many entries has arrived, and the core hasn't seen it yet."""
        self._is_batched = entries > 1
        if self.core.silence_ms < AWAKE_MS:  # It is too early for a heartbeat, so more may follow.
            self._awake = AWAKE_TURNS

    def _reap(self) -> None:
        # A method of its own, because a variable of `_tick` would keep the code for ever.
        from raft.node.server.reaper import reap

        reap(self)

    def _pause_ms(self):
        if self.applied < self.core.commit and not self.core.overfull_sectors:
            return 0  # a long log is being applied: others have their turn, and on it goes
        leading = self.core.leading
        if leading and leading.non_voters.are_waiting:
            return min(OTHERS_PACE_MS, max(1, leading.due_ms()))
        # At most a heartbeat's time: a follower may become leader meanwhile.
        return max(1, min(self.core.due_ms(), self._heartbeat_ms))

    def is_awaited(self):
        """Whether a command or a read waits here for what other nodes answer."""
        leading = self.core.leading
        return leading and leading.uncommitted or self.service.has_reads()
