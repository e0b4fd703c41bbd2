"""What must hold in every state of a cluster, looked at after every step; portable.

The names are those of the Raft paper's figure 3 where it has one. Each check costs a few
comparisons: a log is compared entry by entry as it grows, never as a whole, because two entries
of one index and term that agree, and whose predecessors' terms agree, carry Log Matching on.

This file checks the cluster as a whole; `life.py` checks each node.
"""

from raft.consensus.constants import LEADER
from raft.members import DEAD, ROLES, STANDBY, Members
from raft.state.machines import Machines
from raft.state.sessions import (
    BY_LEADER,
    EXPIRED,
    HEADER_BYTES,
    OPEN,
    STAMP_BYTES,
    Sessions,
    is_distinct,
)
from raft.wire.messages import (
    COMMAND,
    CONFIG,
)
from tests.cluster.watched import WatchedMachine
from tests.firmware.storage.model import Model

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from tests.cluster.life import Life

FASTEST = 11  # ticks of a node's clock in 10 of the simulator's


class Violation(Exception):
    """Something that must never be has been."""


class Watch:
    """What the cluster as a whole has promised so far."""

    def __init__(self) -> None:
        self.leaders: dict[int, int] = {}  # term -> node
        self.votes: dict[tuple[int, int], int] = {}  # (node, term) -> candidate
        self.acknowledged: dict[tuple[int, int], int] = {}  # (node, term) -> index
        self.rounds: dict[int, int] = {}  # term -> the latest round its leader has sent
        self.answered: dict[tuple[int, int], int] = {}  # (node, term) -> when it last did
        self.ticks = 0  # orders reads and answers
        self.contents: dict[tuple[int, int], tuple[int, int, bytes]] = {}  # see `Life.appends`
        self.committed: list[tuple[int, int, bytes]] = []
        self.committed_in: list[int] = []  # the term of the leader that committed it
        self.committed_at: list[int] = []  # and when
        self.configurations: list[tuple[int, Members]] = []  # committed: index of the entry
        self.lives: list[Life] = []  # of the nodes that are up
        self.disks: dict[int, Model] = {}  # of all nodes
        self.machine = WatchedMachine()  # the reference: all that is committed, applied once
        self.sessions = Sessions(Machines(self.machine))
        self.changes: list[tuple[int, bytes, bytes | None]] = []  # all that there ever were
        self.machine.on_change = self._changed
        # Per index: the state after it; keys with values, sessions, how many commands
        self.states: list[tuple[set[bytes], object, int]] = [(set(), known_by(self.sessions), 0)]
        self.rotten: set[int] = set()  # nodes whose flash has lost something
        self.results: dict[bytes, bytes] = {}  # header of a command -> result of its first copy
        self.expired: set[bytes] = set()  # headers of which a copy found its session expired
        self.now_us = 0  # by a clock that all nodes' clocks run about as fast as
        self.born: dict[tuple[int, int], int] = {}  # (index, term) -> when its leader appended it
        self.times: list[tuple[int, int]] = []  # cluster time -> when the last of it was born
        self.positions: dict[bytes, int] = {}  # header of a command -> index of its first copy
        self.applied_at: dict[bytes, int] = {}  # header of a command -> its cluster time
        self.told = 0  # index up to which clients know the state
        self.happened: dict[str, int] = {}  # how often, of what is worth counting

    def tick(self) -> int:
        self.ticks += 1
        return self.ticks

    def count(self, what: str) -> None:
        self.happened[what] = self.happened.get(what, 0) + 1

    # What clients see

    def client_opened(self, session: int) -> None:
        """A session was acknowledged."""
        if session > len(self.committed) or command_of(self.committed[session - 1][2]) != OPEN:
            raise Violation("session %d was acknowledged and is not committed" % session)
        self.told = max(self.told, session)

    def client_wrote(self, header: bytes, result: bytes) -> None:
        """A command of a session was acknowledged with that result."""
        if result[0] == EXPIRED:
            session = int.from_bytes(header[:4], "little")
            if header not in self.expired and session in self.sessions._sessions:
                raise Violation("a session has expired for its client alone")
            if result[1:] and self.applied_at.get(header, -255) > self.sessions.time - result[1]:
                raise Violation("a session is said to be idle since before its last command")
            self.count("expired")
            return
        if header not in self.results:
            raise Violation("a command was acknowledged that is not committed")
        if self.results[header] != result:
            raise Violation("a command's result is %r, not %r" % (result, self.results[header]))
        self.told = max(self.told, self.positions[header])
        self.count("writes")

    def client_read(self, key: bytes, value: "bytes | None", told: int) -> None:
        """A read was answered; `told` is what clients knew when it began."""
        for index, version in reversed(self.machine.versions.get(key, [(0, None)])):
            if version == value:
                self.told = max(self.told, index)
                self.count("reads")
                return
            if index <= told:
                break
        raise Violation("a read of %r gave %r, which is stale or never was" % (key, value))

    def client_watched(
        self, prefix: bytes, after: int, upto: int, told: list[tuple[int, bytes, "bytes | None"]]
    ) -> None:
        """A client was told the changes behind `after` and up to `upto`."""
        if not after <= upto <= len(self.committed):
            raise Violation("a watch from %d on goes on from %d" % (after, upto))
        changes = [c for c in self.changes if after < c[0] <= upto and c[1].startswith(prefix)]
        if told != changes:
            raise Violation(
                "a watch of %r from %d to %d was told %s of %s"
                % (prefix, after, upto, told, changes)
            )
        self.count("watched changes" if told else "quiet watches")

    def _changed(self, head: bytes, record: "bytes | None") -> None:
        value = None if record is None else record[len(head) :]
        self.changes.append((self.machine.index, head[1:], value))

    # What nodes do

    def commits(self, life: "Life", index: int, entry: tuple[int, int, bytes]) -> None:
        """A node holds that the entry at `index` is committed."""
        if index <= len(self.committed):
            if self.committed[index - 1] != entry:
                raise Violation("State Machine Safety: two entries are committed at %d" % index)
            return
        core = life.core
        if core.role != LEADER:
            raise Violation("node %d commits %d before any leader has" % (core.node, index))
        voters = core.members.voters
        durable = sum(
            node in self.rotten
            or node in self.disks
            and self.disks[node].log[index - 1 : index] == [entry]
            for node in voters
        )
        if durable * 2 <= len(voters):
            raise Violation("entry %d is committed, and durable on %d nodes" % (index, durable))
        self.committed.append(entry)
        self.committed_in.append(core.term)
        self.committed_at.append(self.now_us)
        if entry[1] == COMMAND:
            self._apply(index, entry[0], entry[2])
        elif entry[1] == CONFIG:
            self._configures(index, Members(entry[2]))
        machine = self.machine
        state = set(machine.snapshot()), known_by(self.sessions), len(machine.executed)
        self.states.append(state)
        for other in self.lives:
            if other.core.role == LEADER and other.core.term > core.term:
                other.holds_committed()

    def _configures(self, index: int, new: Members) -> None:
        if self.configurations:
            old = self.configurations[-1][1]
            moved = set(old.voters) ^ set(new.voters)
            if len(moved) > 1 or not new.voters:
                raise Violation("the voters change from %s to %s" % (old.voters, new.voters))
            for node in sorted(set(old.ids) | set(new.ids)):
                self._count_change(old.role(node), new.role(node))
        self.configurations.append((index, new))

    def _count_change(self, before: int, after: int) -> None:
        if not after and before:
            self.count("removed")
        elif not before and after:
            self.count("added")
        elif before != after:
            self.count("dead" if after == DEAD else "back" if before == DEAD else
                       "promoted" if after == STANDBY else "became %s" % ROLES[after])  # fmt: skip

    def _apply(self, index: int, term: int, data: bytes) -> None:
        header = command_of(data)
        executed = len(self.machine.executed)
        self.machine.index = index
        result = self.sessions.apply(index, data)
        self._time_moved(self.born[index, term])
        if result[0] == EXPIRED:
            self.expired.add(header)
        if header in self.results:
            if len(self.machine.executed) != executed:
                raise Violation("the command at %d takes effect a second time" % index)
        elif is_distinct(data) and header != BY_LEADER:
            self.results[header] = result
            self.positions[header] = index
            if result[0] != EXPIRED:
                self.applied_at[header] = self.sessions.time

    def _time_moved(self, born: int) -> None:
        """Cluster time may be slower than any clock, but not faster than the fastest."""
        now = self.sessions.time
        if self.times and self.times[-1][0] == now:
            self.times[-1] = now, born
            return
        for time, before in self.times:
            if (now - time - 1) * 1_000_000 * 10 > (born - before) * FASTEST:
                raise Violation("%d s of cluster time pass in %d us" % (now - time, born - before))
        self.times.append((now, born))


def command_of(data: bytes) -> bytes:
    """What tells a command in an entry from all others; of an opening one, that it is."""
    return data[STAMP_BYTES : STAMP_BYTES + HEADER_BYTES]


def known_by(sessions: Sessions) -> object:
    """All that it knows beside its machine's state, to compare."""
    expiry = sessions.machine.default.expiry
    deadlines = dict(expiry.deadlines) if expiry else {}
    return sessions.time, sessions._life, dict(sessions._sessions), deadlines
