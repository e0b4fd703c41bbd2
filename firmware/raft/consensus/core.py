"""The Raft algorithm as a pure state machine.

No clock, socket, file or randomness of its own: it is given messages (`step`), elapsed time
(`pass_time`, `tick`), commands (`propose`) and reads (`read`), and says in one `Ready` what
is to be done. The same inputs give the same outputs. memory_log.py says what it needs of a log.

`Raft` is the algorithm, and trusts its caller. `Core`, at the end, is the same for a driver of your
own: it refuses the calls that would be unsafe.

Sections and figures are those of "In Search of an Understandable Consensus Algorithm"
(Ongaro and Ousterhout, 2014, extended version), or of Ongaro's dissertation where named so.
"""

# Import leaf modules first: deeply nested imports overflow MicroPython's stack.
# isort: off
from raft.consensus import state, replication  # noqa: F401

# isort: on
from raft.consensus.follower import Following
from raft.consensus.guards import (
    check_message,
    check_time,
    check_turn,
    checked_change,
    checked_entry,
    checked_recovery,
    checked_submission,
    close_ready,
    open_ready,
)
from raft.consensus.leader import Leading
from raft.consensus.rpc import (
    APPEND,
    APPEND_REJECT,
    APPEND_REPLY,
    COMMAND,
    COMMIT,
    DOUBT_REJECT,
    DOUBT_REPLY,
    MAX_NUMBER,
    OUT,
    PRE_VOTE,
    PRE_VOTE_REPLY,
    READ_ASK,
    READ_REPLY,
    RESCUE,
    SNAPSHOT,
    SNAPSHOT_REPLY,
    TRANSFER,
    TRUST,
    VOTE,
    VOTE_REPLY,
)
from raft.consensus.state import (  # noqa: F401
    CANDIDATE,
    ELECTION_MS,
    FOLLOWER,
    HEARTBEAT_MS,
    LEADER,
    NOBODY,
    PRE_CANDIDATE,
    ROLES,
    Ready,
)
from raft.members import Members
from raft.refusals import Busy, HandingOver, NotLeader, Refused, TooLong  # noqa: F401

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer
    from raft.consensus.rpc import Message

SPARE = 5  # messages, up to which those that have left are kept to be used again

# Kinds of messages that only a member may send; of the others, the sender may be one that this
# node hasn't heard of yet (dissertation 4.1).
_FROM_MEMBERS = (
    1 << PRE_VOTE_REPLY | 1 << VOTE_REPLY | 1 << APPEND_REPLY | 1 << APPEND_REJECT | 1 << RESCUE
    | 1 << SNAPSHOT_REPLY | 1 << DOUBT_REPLY | 1 << DOUBT_REJECT | 1 << READ_ASK
)  # fmt: skip
_TO_LEADERS = (
    APPEND_REJECT, SNAPSHOT_REPLY, DOUBT_REPLY, DOUBT_REJECT, RESCUE, READ_ASK,
)  # fmt: skip


class Raft(Following):
    """One node's part in the algorithm. `state.State` describes the constructor's arguments."""

    Leading = Leading

    # What the driver calls

    def pass_time(self, elapsed_ms):
        """Time has gone by. Nothing happens yet: messages that came meanwhile go first."""
        leading = self.leading
        if leading:
            leading.clock = (leading.clock + elapsed_ms) & MAX_NUMBER
            return
        self._elapsed += elapsed_ms
        if self._since_ask < self.heartbeat_ms:  # no longer: in weeks it would be no small integer
            self._since_ask += elapsed_ms
        if self.silence_ms < MAX_NUMBER:
            self.silence_ms += elapsed_ms

    def tick(self, elapsed_ms=0):
        """Time has gone by: do what is due."""
        self.pass_time(elapsed_ms)
        if self.leading:
            self.leading.tick()
        elif self._elapsed >= self._patience():
            self._campaign()
        elif self._since_ask >= self.heartbeat_ms:
            # Requests get lost; and voters that refused may have changed.
            if self.role != FOLLOWER:
                self._ask()
            elif self._asked:
                self._ask_for_reads()

    def due_ms(self):
        """In how many ms `tick` has something to do."""
        if self.leading:
            return self.leading.due_ms()
        due = self._patience() - self._elapsed
        if self.role != FOLLOWER or self._asked:
            due = min(due, self.heartbeat_ms - self._since_ask)
        return max(0, due)

    def propose(self, kind: int, data: "Buffer") -> int:
        """Append an entry to the leader's log; returns its index.

        Raises NotLeader, TooLong, HandingOver, Busy or another Refused; then the proposal has no
        effect.
        """
        return self._as_leader().propose(kind, data)

    def change(self, data: "Buffer") -> int:
        """Propose another configuration (bytes, valid); returns its index.

        Raises NotLeader, Busy, or Refused if it isn't one that may follow on this one.
        """
        return self._as_leader().change(data)

    def transfer(self, node=NOBODY):
        """Make another voter the leader, NOBODY: whoever is fit. Raises NotLeader, Refused."""
        self._as_leader().start_transfer(node)

    def _as_leader(self):
        if not self.leading:
            raise NotLeader("node %d is not the leader" % self.node)
        return self.leading

    def submit(self, data):
        """Have whoever leads propose the command of a client session, unless the log has it.

        Nobody tells what becomes of it. Its session makes sure that it isn't applied twice.
        """
        if not self.has_command(data):
            self._hand_on([(self.term, COMMAND, data)])

    def has_command(self, data):
        """Whether one of the log's newest entries has this command of a client session."""
        return self.log.holds_copy(data, self.commit)

    def read(self, token):
        """Ask for a linearizable read: `Ready.reads` will name the index to wait for.

        A read index (dissertation 6.4), confirmed by the answers to a round of messages that the
        leader sends after this call; another node asks the leader for it. Raises NotLeader if
        none is known. If leadership changes, it is asked for again.
        """
        if self.leading:
            self.leading.read(token)
        elif self.leader == NOBODY:
            raise NotLeader("node %d knows no leader" % self.node)
        else:
            self._waiting.append(token)

    def drop_reads(self):
        """Forget what was asked for and isn't confirmed."""
        self._waiting = []
        self._asked = []

    def recover(self, data):
        """Lead by order of a human, with these members (bytes, valid), since no majority is left.

        What only the others had is lost. Raises Refused if there is a leader.
        """
        if self.leading or self.leader != NOBODY:
            raise Refused("node %d has a leader: change the members in the usual way" % self.node)
        if self.doubt:
            raise Refused("node %d can't trust its flash: recover on another one" % self.node)
        self.term += 1
        self.vote = self.node
        self.members = Members(data)
        self.members_index = 0  # so that it goes into the log
        self.is_out = False
        self._known_commit = 0
        self._lead()

    def goal(self) -> int:
        """The index that `commit` should reach soon. Valid only while a leader is known."""
        return self.log.last if self.leading else self._told_commit

    def age_ms(self):
        """For how many ms, at most, there may have been commits that this node doesn't know of.

        But for the time that its leader's last message took, and for which that leader stood
        still. MAX_NUMBER: that isn't known.
        """
        if self.leading:
            return self.leading.age_ms()
        # A leader knows what is committed once an entry of its own term is.
        if self._told_commit > self.commit or self.log.term(self.commit) != self._told_term:
            return MAX_NUMBER
        # Another one may have been elected: it finds out at the second check of its quorum.
        return min(self.silence_ms + 2 * (self.election_high + self.heartbeat_ms), MAX_NUMBER)

    def step(self, m: "Message") -> bool:
        """Take in one message from another node. Returns whether anything may be to do now."""
        leading = self.leading
        if leading and m.kind == APPEND_REPLY and m.term == self.term:  # as most are
            return leading.handle_append_reply(m)
        self._take(m)
        return True

    def _take(self, m):
        kind = m.kind
        src = m.src
        if src == self.node or _FROM_MEMBERS >> kind & 1 and src not in self.members.ids:
            return
        if m.term != self.term and not self._heeds(m):
            return
        if kind == APPEND or kind == COMMIT:
            self._handle_append(m)
        elif kind in _TO_LEADERS:  # an APPEND_REPLY to who leads no more is nothing to anybody
            if self.leading:
                self._handle_as_leader(m)
        elif kind == PRE_VOTE:
            self._handle_pre_vote(m)
        elif kind == VOTE:
            self._handle_vote(m)
        elif kind == SNAPSHOT:
            from raft.consensus.snapshot_in import receive

            receive(self, m)
        elif kind == PRE_VOTE_REPLY or kind == VOTE_REPLY:
            self._handle_vote_reply(m)
        elif kind == TRUST:
            self._handle_trust(m)
        elif kind == READ_REPLY:
            self._handle_read_reply(m)
        elif kind == TRANSFER:
            self._handle_transfer(m)
        elif kind == OUT:
            self._handle_out(m)

    def _heeds(self, m):
        """What `m` says of another term than this node's; whether there is more in it."""
        kind = m.kind
        if kind == OUT:
            return True  # that is told in whatever term
        if m.term < self.term:
            self._answer_old(m)
            return False
        if kind == VOTE and not m.ctx and self._hears_leader(m.src):
            return False  # dissertation 4.2.3: a healthy leader isn't deposed
        if kind != PRE_VOTE and not (kind == PRE_VOTE_REPLY and m.index):
            self._follow(m.term, NOBODY)
        return True

    def _handle_as_leader(self, m):
        kind = m.kind
        if kind == SNAPSHOT_REPLY:
            from raft.consensus.snapshot_out import take_reply

            take_reply(self.leading, m)
        elif kind == RESCUE:
            self.leading.rescue(m.entries)
        elif kind == READ_ASK:
            self.leading.read(m.ctx, m.src)
        else:
            self.leading.handle_append_reply(m)

    def ready(self) -> "Ready | None":
        """What is to be done now, or None. Call `advance` when all of it is done."""
        if self.leading:
            self.leading.send_round()
        elif self._waiting and not self._asked and self.leader != NOBODY:
            self._asked, self._waiting = self._waiting, []
            # From anywhere, for an answer to a question before a restart may be on its way.
            self._question = (self._question or self._draw(1, MAX_NUMBER)) % MAX_NUMBER + 1
            self._ask_for_reads()
        r = self._ready
        r.save = self._is_unsaved()
        log = self.log
        if not (
            r.save or log.durable < log.last or r.early or r.after
            or r.reads or r.commit != self.commit or log.chunks
        ):  # fmt: skip
            return None
        r.term = self.term
        r.vote = self.vote
        r.doubt = self.doubt
        r.chunks = log.chunks
        r.installed = log.installed
        r.keeps = log.keeps
        r.first = log.durable + 1
        r.entries = log.unstable() if log.durable < log.last else ()
        r.commit = self.commit
        return r

    def advance(self) -> bool:
        """All of the last Ready is done: what it named is durable.

        Returns whether there may be more to do at once: by a leader, which has committed by that.
        """
        r = self._ready
        self._saved_term = r.term
        self._saved_vote = r.vote
        self._saved_doubt = r.doubt
        if r.doubt:
            self._is_new = False
        if r.early:
            self._reuse(r.early)
        if r.after:
            self._reuse(r.after)
        r.reads.clear()
        if r.entries or r.chunks:
            r.entries = ()
            self.log.stable(self.commit)
            if r.installed:
                from raft.consensus.snapshot_in import installed

                installed(self)
            if self.leading:
                self.leading.advance_commit()
                return self.commit != r.commit
        return False

    def _reuse(self, messages):
        if len(self._pool) < SPARE:  # a crowd of them would stay for good
            for m in messages:
                if m.entries:
                    m.entries = ()
                if m.data:
                    m.data = b""
                m.twin = None
            self._pool.extend(messages)
        messages.clear()

    def give_way(self):
        """Cease to lead, in the same term."""
        self._follow(self.term, NOBODY)

    def _lead(self):
        self.role = LEADER
        self.leader = self.node
        self._heard = NOBODY
        self.leading = self.Leading(self, self._known_commit)
        self.peers = self.leading.peers
        for token in self._waiting:
            self.leading.read(token)
        self._waiting.clear()


class Core(Raft):
    """`Raft` with a checked interface. guards.py has the checks, and a refused call has no effect.

    A node's own driver uses `Raft` directly, so linked firmware has no code of this class.
    """

    is_checked = True  # A driver that is known to be correct may turn the checks off.
    is_ready_open = False  # between `ready` and `advance`

    def pass_time(self, elapsed_ms: int) -> None:
        if self.is_checked:
            check_time(elapsed_ms)
        super().pass_time(elapsed_ms)

    def tick(self, elapsed_ms: int = 0) -> None:
        if self.is_checked:
            check_turn(self)
        super().tick(elapsed_ms)

    def step(self, m: "Message") -> bool:
        if self.is_checked:
            check_message(self, m)
        return super().step(m)

    def propose(self, kind: int, data: "Buffer") -> int:
        if self.is_checked:
            data = checked_entry(self, kind, data)
        return super().propose(kind, data)

    def submit(self, data: "Buffer") -> None:
        if self.is_checked:
            data = checked_submission(self, data)
        super().submit(data)

    def read(self, token: object) -> None:
        if self.is_checked:
            check_turn(self)
        super().read(token)

    def change(self, data: "Buffer") -> int:
        if self.is_checked:
            data = checked_change(self, data)
        return super().change(data)

    def recover(self, data: "Buffer") -> None:
        if self.is_checked:
            data = checked_recovery(self, data)
        super().recover(data)

    def transfer(self, node: int = NOBODY) -> None:
        if self.is_checked:
            check_turn(self)
        super().transfer(node)

    def give_way(self) -> None:
        if self.is_checked:
            check_turn(self)
        super().give_way()

    def ready(self) -> "Ready | None":
        if self.is_checked:
            check_turn(self)
        ready = super().ready()
        if ready and self.is_checked:
            open_ready(self)
        return ready

    def advance(self) -> bool:
        if self.is_checked:
            close_ready(self)
        return super().advance()
