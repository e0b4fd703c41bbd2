"""The simulated cluster with keys that expire; portable.

    python -m tests.cluster.simulator --expiry --seeds 1-100

Clients also put keys for one to three seconds, and renew, delete or overwrite them. Beside the
checks of `invariants.py`, by which all nodes apply the same deletions and restore the same
deadlines: no key ends early by the fastest clock, no other key ends, and in the end all have ended.
"""

import struct

from raft import requests
from raft.state import kv
from raft.state.machines import EXPIRING
from raft.state.sessions import BY_LEADER, HEADER_BYTES, STAMP_BYTES
from tests.cluster.board import US
from tests.cluster.clients import Client
from tests.cluster.invariants import FASTEST, Violation, Watch, command_of
from tests.cluster.simulator import Plan, World

KEYS = (b"a0", b"a1", b"a2", b"a3", b"b0", b"b1", b"b2", b"b3")
MAX_TTL_S = 3
LATE_MS = 2000  # by which a key may outlast its time under one leader: a slow clock and flash
LONGEST_MS = 60_000
ROOM = 16384  # what expiry counts is far more than what snapshots hold of it


class ExpiringClient(Client):
    def _command_of(self, size: int) -> bytes:
        choice, key = self.dice.below(24), self.dice.pick(KEYS)
        if choice < 4:
            return requests.put(key, b"%d" % self._command, self.dice.draw(1, MAX_TTL_S))
        if choice == 4:
            return requests.delete(key) if self.dice.one_in(2) else requests.put(key, b"for good")
        return super()._command_of(size)


class ExpiryWatch(Watch):
    """expiring: by key, when its put was appended (us), its seconds, and the term of that."""

    def __init__(self) -> None:
        super().__init__()
        self.expiring = {}

    def _apply(self, index: int, term: int, data: bytes) -> None:
        known, born = len(self.changes), self.born[index, term]
        super()._apply(index, term, data)
        if len(self.changes) > known + 1:
            raise Violation("entry %d changes several keys" % index)
        for _, key, value in self.changes[known:]:
            life = self.expiring.pop(key, None)
            payload = data[STAMP_BYTES + HEADER_BYTES :]
            if command_of(data) == BY_LEADER:
                self._ends(key, value, life, born, term)
            elif payload.startswith(EXPIRING):
                self.expiring[key] = born, struct.unpack_from("<I", payload, len(EXPIRING))[0], term

    def _ends(self, key, value, life, now_us, term) -> None:
        if life is None or value is not None:
            raise Violation("a leader changes %r, which doesn't expire" % key)
        born, seconds, put_in = life
        if (now_us - born) * FASTEST < seconds * 1_000_000 * 10:
            raise Violation("%r ends after %d us, not %d s" % (key, now_us - born, seconds))
        self.count("keys expired")
        if term != put_in:
            self.count("keys expired under a later leader")


class ExpiringPlan(Plan):
    def __init__(self, dice) -> None:
        super().__init__(dice)
        self.watchers = 1
        self.reads = 2


class ExpiringWorld(World):
    PLAN = ExpiringPlan
    CLIENT = ExpiringClient
    WATCH = ExpiryWatch
    OPTION = " --expiry"

    def _boot(self, board) -> None:
        super()._boot(board)
        if board.node:
            board.node.sessions.machine.default.max_bytes = ROOM

    def heal(self) -> None:
        super().heal()
        healed, terms, end = self.now, 0, 0
        while self.watch.expiring or not self._are_abreast():
            if len(self.watch.leaders) > terms:  # a slow flash causes elections, which cost time
                terms = len(self.watch.leaders)
                end = self.now + (1000 * (MAX_TTL_S + 1) + LATE_MS) * US
            if self.now > min(end, healed + LONGEST_MS * US):
                raise Violation("%r never expire" % sorted(self.watch.expiring))
            self.step()
        records = set(self.watch.machine.snapshot())
        for board in self.boards:
            store = board.node.sessions.machine.default
            used = sum([kv.KEY_RAM_BYTES + len(record) for record in records])
            if set(store.snapshot()) != records or store.used != used:
                raise Violation("node %d ends with another state" % board.id)

    def _are_abreast(self) -> bool:
        last = len(self.watch.committed)
        return all([board.node and board.node.applied == last for board in self.boards])
