"""One Raft node: Figure 2 of the paper, except for the leader's rules, which are in leader.py.

The node has no clock, socket, file or randomness of its own. A *driver* gives it time (`tick`),
messages (`step`) and commands (`propose`), and carries out each `Ready` (ready.py):

    while ready := node.ready():
        write ready.term, ready.vote, ready.doubt and ready.entries to stable storage
        send ready.early and ready.after
        node.advance()
    while last_applied < node.commit:  # All servers: if commitIndex > lastApplied, ...
        last_applied += 1
        apply node.log.entry(last_applied) to the state machine, and reply to its client

The driver owns the state machine, and so lastApplied. raft/node/node.py is the driver on a board.
`Raft` trusts its driver, and core.py wraps it in checks. rpc.py has the messages.

Whatever Figure 2 lacks is a *part* in a file of its own, which a first reading can skip: reads.py,
membership.py, snapshots.py, transfer.py, doubt.py and forwarding.py. A part calls its node `core`,
whether that is a `Raft` or a `Core`.

For a board, the linker merges the parts into `Raft` and `Leading`. The attributes that hold them,
such as `snapshots`, are therefore reserved: no other class of the firmware may use their names.

Sections are those of "In Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout,
2014, extended version), or of Ongaro's dissertation where that is named.
"""

# `ready` comes this early because deeply nested imports overflow MicroPython's stack.
from raft.consensus import constants, rpc
from raft.consensus import ready as _ready  # noqa: F401
from raft.consensus.constants import CANDIDATE, FOLLOWER, LEADER, NOBODY, PRE_CANDIDATE
from raft.consensus.doubt import Recovery
from raft.consensus.forwarding import Forwarding
from raft.consensus.leader import Leading
from raft.consensus.membership import Membership
from raft.consensus.outbox import Outbox
from raft.consensus.reads import ReadRequests
from raft.consensus.snapshots import Snapshots
from raft.consensus.transfer import handle_timeout_now
from raft.limits import UNCOMMITTED_BYTES
from raft.members import Members
from raft.refusals import NotLeader

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft._hints import Buffer
    from raft.consensus.memory_log import Log, MemoryLog
    from raft.consensus.progress import Progress
    from raft.consensus.ready import Ready
    from raft.consensus.rpc import Message


class Raft:
    """One node. `core.Core` describes the constructor's arguments."""

    leading_class = Leading  # Tests replace it.
    # The driver may set these, and no other attribute. As class attributes they take no heap until
    # it does.
    admit: "Callable[[Buffer], None] | None" = None  # raises Refused to keep a command out
    uncommitted_bytes = UNCOMMITTED_BYTES  # the most that a leader lets wait for its commit
    delay_ms = 0  # added to the election timeout, so that other nodes campaign first
    overfull_sectors = 0  # not 0 while the node has dropped its state: see snapshots.py

    def __init__(
        self, node: int, founders: Members, log: "Log | MemoryLog", term: int, vote: int,
        draw: "Callable[[int, int], int]", heartbeat_ms: int = constants.HEARTBEAT_MS,
        election_ms: "tuple[int, int]" = constants.ELECTION_MS, doubt: int = 0, lease: bool = False,
        remove_dead_ms: int = 0, least_voters: int = 3,
    ) -> None:  # fmt: skip
        self.node = node
        self.draw = draw
        self.heartbeat_ms = heartbeat_ms
        self.election_low, self.election_high = election_ms
        self.lease, self.remove_dead_ms, self.least_voters = lease, remove_dead_ms, least_voters

        # Persistent state. It is durable before any message leaves that depends on it.
        self.term = term  # currentTerm. It never decreases.
        self.vote = vote  # votedFor: NOBODY, or the one candidate that got this term's vote.
        self.log: Log = log  # type: ignore[assignment] # log[]; memory_log.py has its interface.
        self.doubt = doubt  # 0, unless the node may have lost entries up to this index (doubt.py).

        # Volatile state
        self.commit = log.snapshot().index  # commitIndex. It never decreases, or passes the log.
        self.role = FOLLOWER  # Only the four methods `become_...` change it.
        self.leader = NOBODY  # The leader of this term, if it is known.
        self.leading: Leading | None = None  # The leader's state. It is None in any other role.
        self.peers: dict[int, Progress] = {}  # `leading.peers`, and empty in any other role.
        self.members = founders  # The log's last configuration, be it committed or not.
        self.members_index = 0  # The index of its entry, or 0 if it is in none.
        self.is_out = False  # Whether the node knows that it was removed from the cluster.
        self.successor = NOBODY  # The node that this one handed over to, until a leader is known.
        self.alarm: tuple[int, int] | None = None  # A peer and its impossible commit index.

        # What the node last received from a leader. It may have had one just before it started.
        self.last_leader = 255 if lease else NOBODY  # No node has the id 255.
        self.silence_ms = 0  # The time since then, up to MAX_NUMBER.
        self.leader_commit = rpc.MAX_NUMBER  # leaderCommit, or MAX_NUMBER if it is unknown.
        self.leader_term = 0  # The term in which that was sent.

        # Elections
        self.election_elapsed = 0  # ms since the election timer was reset
        self.election_timeout = 0  # drawn anew at each `reset_election_timer`
        self.request_elapsed = 0  # ms since the last request that is repeated if no reply comes
        self._votes: list[int] = []  # The nodes that have granted this vote, or this pre-vote.
        self._voters_commit = 0  # The highest commit index among them.
        self._is_transfer = False  # Whether the leader has ordered this election.
        self._has_yielded = False  # Whether it gave way to a pre-candidate since it had a leader.

        self.outbox = Outbox(self)
        self.recovery = Recovery(self)
        self.membership = Membership(self)
        self.read_requests = ReadRequests(self)
        self.snapshots = Snapshots(self)
        self.forwarding = Forwarding(self)
        self.reset_election_timer()

    # Roles (Figure 4)

    def become_follower(self, term: int, leader: int, keeps_timer: bool = False) -> None:
        """Become or stay a follower. Within a term, the node keeps its vote."""
        if term != self.term:
            self.term = term
            self.vote = NOBODY
        if self.leading:
            self.read_requests.waiting += self.leading.read_queue.own_tokens()
            self.successor = self.leading.leadership_transfer.target
            self.leading = None
            self.peers = {}
            self.leader_commit = rpc.MAX_NUMBER
        if self.role != FOLLOWER and not keeps_timer:
            self.reset_election_timer()
        self.role = FOLLOWER
        self._forget_leader()
        self.leader = leader

    def become_pre_candidate(self) -> None:
        """Find out whether an election could be won, without raising any term (dissertation 9.6).

        Otherwise a node that was cut off would depose a healthy leader when it returns.
        """
        self.role = PRE_CANDIDATE
        self._start_election(False)

    def become_candidate(self, is_transfer: bool = False) -> None:
        """Candidates: increment the term, vote for self, reset the timer, request votes (5.2)."""
        self.role = CANDIDATE
        self.term += 1
        self.vote = self.node
        self.reset_election_timer()
        self._start_election(is_transfer)

    def become_leader(self, voters_commit: int = 0) -> None:
        self.role = LEADER
        self.leader = self.node
        self.last_leader = NOBODY
        self.leading = self.leading_class(self, voters_commit)
        self.peers = self.leading.peers
        self.read_requests.pass_to(self.leading)

    def _forget_leader(self) -> None:
        self.leader = NOBODY
        self.read_requests.withdraw()

    # Time

    def tick(self, elapsed_ms: int = 0) -> None:
        """Let time pass, and do what is due."""
        self.pass_time(elapsed_ms)
        if self.leading:
            self.leading.tick()
        elif self.election_elapsed >= self.timeout_ms():
            self._campaign()  # Followers and candidates: on an election timeout, start an election.
        elif self.request_elapsed >= self.heartbeat_ms:  # A request or its reply may be lost.
            if self.role != FOLLOWER:
                self._request_votes()
            elif self.read_requests.sent:
                self.read_requests.request()

    def pass_time(self, elapsed_ms: int) -> None:
        """Let time pass without acting on it, so that messages which have waited can go first."""
        leading = self.leading
        if leading:
            leading.clock = (leading.clock + elapsed_ms) & rpc.MAX_NUMBER
            return
        self.election_elapsed += elapsed_ms
        # The other two stop counting: a long integer would take heap.
        if self.request_elapsed < self.heartbeat_ms:
            self.request_elapsed += elapsed_ms
        if self.silence_ms < rpc.MAX_NUMBER:
            self.silence_ms += elapsed_ms

    def due_ms(self) -> int:
        """The time until `tick` has something to do."""
        if self.leading:
            return self.leading.due_ms()
        due = self.timeout_ms() - self.election_elapsed
        if self.role != FOLLOWER or self.read_requests.sent:
            due = min(due, self.heartbeat_ms - self.request_elapsed)
        return max(0, due)

    def timeout_ms(self) -> int:
        """The election timeout in force. A non-voter gets fewer heartbeats, so it waits longer."""
        if self.membership.is_voter():
            return self.election_timeout + self.delay_ms
        return self.election_timeout * constants.OTHERS_BEATS

    def reset_election_timer(self) -> None:
        """Random timeouts keep two candidates from splitting the vote again and again (5.2)."""
        self.election_elapsed = 0
        self.election_timeout = self.draw(self.election_low, self.election_high)

    def postpone_election(self, extra_ms: int = 0) -> None:
        """Let the same timeout start again, and last that much longer."""
        self.election_elapsed = -extra_ms

    # Rules for all servers

    def step(self, m: "Message") -> bool:
        """Handle one message from another node. Returns False if `ready` has nothing new."""
        kind = m.kind
        if self.leading and kind == rpc.APPEND_REPLY and m.term == self.term:
            return self.leading.handle_append_reply(m)  # a shortcut for the commonest message
        if self.membership.intercepts(m):
            return True

        if m.term < self.term:
            self._reject_stale(m)
            return True
        if m.term > self.term:
            if kind == rpc.VOTE and not m.is_transfer and self._has_leader(m.src):
                return True  # A healthy leader isn't deposed (dissertation 4.2.3).
            # On a higher term, become a follower (5.1). But a pre-vote's term hasn't begun.
            if kind != rpc.PRE_VOTE and not (kind == rpc.PRE_VOTE_REPLY and m.granted):
                self.become_follower(m.term, NOBODY)

        if kind == rpc.APPEND or kind == rpc.COMMIT:
            self._handle_append_entries(m)
        elif kind == rpc.VOTE:
            self._handle_request_vote(m)
        elif kind == rpc.PRE_VOTE:
            self._handle_pre_vote(m)
        elif kind == rpc.VOTE_REPLY or kind == rpc.PRE_VOTE_REPLY:
            self._handle_vote_reply(m)
        elif kind == rpc.SNAPSHOT:
            self.snapshots.handle_chunk(m)
        elif kind == rpc.READ_REPLY:
            self.read_requests.handle_reply(m)
        elif kind == rpc.TRANSFER:
            handle_timeout_now(self, m)
        elif kind == rpc.TRUST:
            self.recovery.handle_trust(m)
        elif self.leading:
            self.leading.step(m)
        return True

    def _reject_stale(self, m: "Message") -> None:
        """Rule 1 of both RPCs: reply false if term < currentTerm (5.1), and so report this term."""
        if m.kind in (rpc.APPEND, rpc.COMMIT, rpc.SNAPSHOT):
            # The reply confirms no round: its receiver may lead this term by now, with new rounds.
            self._reply_to_leader(m, rpc.APPEND_REJECT, 0).round = 0
        elif m.kind == rpc.VOTE or m.kind == rpc.PRE_VOTE:
            self._reply_to_candidate(m, False)

    def send_to(self, peer: int, kind: int) -> "Message":
        """A message with this node's id, term and commit index. It leaves after the next write."""
        return self.outbox.new(self.outbox.after, kind, peer)

    # AppendEntries RPC: the receiver

    def _handle_append_entries(self, m: "Message") -> None:
        if not self.accept_leader(m):
            return
        log = self.log
        # Committed entries are known to match, and may be compacted, so they aren't compared.
        if m.prev_log_index < self.commit:
            self.acknowledge(m, self.commit)
            return
        # Rule 2: reply false if the log has no entry of prevLogTerm at prevLogIndex (5.3).
        if not log.matches(m.prev_log_index, m.prev_log_term):
            hint = max(self.commit, log.conflict(m.prev_log_index, m.prev_log_term))
            self._reply_to_leader(m, rpc.APPEND_REJECT, hint).match_term = log.term(hint)
            return
        last_new = self._store_entries(m) if m.entries else m.prev_log_index
        # Rule 5: set commitIndex to the minimum of leaderCommit and the last new entry's index.
        if m.commit > self.commit and last_new > self.commit:
            self.commit_to(min(m.commit, last_new))
        # If no entry had room, a reply would only bring the same entries again at once.
        if last_new > m.prev_log_index or not m.entries:
            self.acknowledge(m, last_new)

    def _store_entries(self, m: "Message") -> int:
        """Returns the index of the last entry that is now in the log, which may be full."""
        index = m.prev_log_index
        i = 0
        while i < len(m.entries) and self._store_entry(index + 1, m.entries[i]):
            index += 1
            i += 1
        return index

    def _store_entry(self, index: int, entry: "tuple[int, int, bytes]") -> bool:
        """The entry is (term, kind, data). Returns False if the log has no room for it."""
        log = self.log
        if index <= log.last and log.term(index) == entry[0]:
            return True
        if not log.has_room(len(entry[2]), constants.FOLLOWER_RESERVE):
            return False
        # Rule 3: delete a conflicting entry and all that follow it (5.3). Only a real conflict
        # may delete anything, because a delayed message must not undo a later one.
        if index <= log.last:
            self.forwarding.rescue(index)
            log.truncate(index)
            self.membership.on_truncated(index)
        log.append(entry)  # Rule 4: append the entries that are new.
        if entry[1] == rpc.CONFIG:
            self.membership.adopt(index, Members(entry[2]))
        return True

    def accept_leader(self, m: "Message") -> bool:
        """The sender leads this term. Returns whether to handle the rest of its message."""
        if self.role == LEADER:
            self.alarm = (m.src, m.commit)  # Two leaders in one term break Election Safety.
            return False
        # Candidates: on AppendEntries from a new leader, become a follower (5.2).
        if self.role != FOLLOWER or self.leader != m.src:
            self.become_follower(m.term, m.src)
            self.last_leader = m.src
            self._has_yielded = self.is_out = False
            self.successor = NOBODY
        self.election_elapsed = self.silence_ms = 0
        self.leader_commit = m.commit
        self.leader_term = m.term
        if self.recovery.is_new:
            self.recovery.start(m)
            return False
        return True

    def commit_to(self, index: int) -> None:
        """A follower's log matches its leader's up to that index, which is committed."""
        self.commit = index
        if self.doubt:
            self.recovery.on_commit()

    def acknowledge(self, m: "Message", match_index: int) -> None:
        """Reply success. A COMMIT only reports leaderCommit, and needs no such reply."""
        if m.kind != rpc.COMMIT:
            self._reply_to_leader(m, rpc.APPEND_REPLY, match_index)

    def _reply_to_leader(self, m: "Message", kind: int, match_index: int) -> "Message":
        reply = self.send_to(m.src, kind)
        reply.match_index = match_index
        reply.round = m.round
        if self.doubt:
            self.recovery.mark(reply)
        return reply

    # RequestVote RPC: the receiver

    def _handle_request_vote(self, m: "Message") -> None:
        granted = not self.refusal(m)
        if granted:
            # A pre-candidate that went on would depose the node that it votes for.
            self.become_follower(self.term, NOBODY, True)
            self.vote = m.src
            self.reset_election_timer()
        self._reply_to_candidate(m, granted)

    def _handle_pre_vote(self, m: "Message") -> None:
        """Say whether the vote would be granted. This changes neither the term nor the vote."""
        if self.membership.reports_removal(m) or self._has_leader(m.src):
            return
        if self.refusal(m):
            self._reply_to_candidate(m, False)
            return
        self._reply_to_candidate(m, True).term = m.term
        # Two pre-candidates would split the vote, so the one with the higher id gives way. It does
        # so only once, or a node that can send but not receive would hold off all the others.
        if self.role == PRE_CANDIDATE and m.src < self.node and not self._has_yielded:
            self._has_yielded = True
            self.become_follower(self.term, NOBODY)

    def refusal(self, m: "Message") -> str:
        """The reason to refuse a VOTE or PRE_VOTE, or "" to grant it. This changes nothing."""
        is_vote = m.kind == rpc.VOTE
        if m.term < self.term or (m.term == self.term and not is_vote):
            return "old_term"
        # Rule 2: grant the vote if votedFor is null or the candidate, ...
        if m.term == self.term and self.vote not in (NOBODY, m.src):
            return "already_voted"
        # Beyond the paper: a leader is protected, unless it is handing over to this candidate.
        is_protected = self._has_leader(m.src) and not (is_vote and m.is_transfer)
        if is_protected or (m.term == self.term and self.leader):
            return "has_leader"
        # ... and the candidate's log is at least as up to date as this one.
        if not (self._is_up_to_date(m) or self.recovery.has_all_commits(m.src)):
            return "older_log"
        return "" if self.recovery.may_vote_for(m.src) else "no_vote"  # Its log may be damaged.

    def _is_up_to_date(self, m: "Message") -> bool:
        """The log with the later last term is more up to date, or else the longer one (5.4.1)."""
        if m.last_log_term != self.log.last_term:
            return m.last_log_term > self.log.last_term
        return m.last_log_index >= self.log.last

    def _has_leader(self, candidate: int) -> bool:
        """Whether another node than the candidate has led within the minimum election timeout."""
        if self.leading:
            return True
        return self.last_leader not in (NOBODY, candidate) and self.silence_ms < self.election_low

    def _reply_to_candidate(self, m: "Message", granted: bool) -> "Message":
        reply = self.send_to(m.src, rpc.VOTE_REPLY if m.kind == rpc.VOTE else rpc.PRE_VOTE_REPLY)
        reply.granted = int(granted)
        return reply

    # RequestVote RPC: the candidate. It collects votes twice, by the same methods: as a
    # pre-candidate for the term that it would start, and after a majority of those, as a candidate.

    def _campaign(self) -> None:
        self.reset_election_timer()
        self._forget_leader()
        self.membership.on_election_timeout()
        if self.may_campaign():
            self.become_pre_candidate()
        elif self.term and not self.is_out and not self.membership.is_voter():
            self._votes = []
            self._request_votes()  # The replies tell a non-voter if it has been removed.

    def may_campaign(self) -> bool:
        has_vote = self.membership.is_voter() and self.recovery.has_vote()
        return has_vote and not self.is_out and not self.log.installed

    def _start_election(self, is_transfer: bool) -> None:
        self._forget_leader()
        self._is_transfer = is_transfer
        self._voters_commit = 0
        self._votes = [self.node]
        if not self._count_votes():  # The only voter of a cluster wins at once.
            self._request_votes()

    def _request_votes(self) -> None:
        self.request_elapsed = 0
        for peer in self.members.voters:
            if peer not in self._votes:
                self.request_vote(peer)

    def request_vote(self, peer: int) -> None:
        m = self.send_to(peer, rpc.VOTE if self.role == CANDIDATE else rpc.PRE_VOTE)
        m.term = self._election_term()
        m.last_log_index = self.log.last
        m.last_log_term = self.log.last_term
        m.is_transfer = int(self._is_transfer)

    def _election_term(self) -> int:
        return self.term + 1 if self.role == PRE_CANDIDATE else self.term

    def _handle_vote_reply(self, m: "Message") -> None:
        if self.role != (CANDIDATE if m.kind == rpc.VOTE_REPLY else PRE_CANDIDATE):
            return
        if m.granted:
            if m.term != self._election_term():
                return  # It answers an earlier pre-vote.
            if m.src not in self._votes:
                self._votes.append(m.src)
            self._voters_commit = max(self._voters_commit, m.commit)
        self._count_votes()

    def _count_votes(self) -> bool:
        """Candidates: with the votes of a majority, become the leader (5.2). Returns if it won."""
        votes = 0
        for voter in self.members.voters:
            votes += voter in self._votes
        if votes < self.members.quorum:  # More than half of all voters, dead or alive.
            return False
        if self.role == PRE_CANDIDATE:
            self.become_candidate()
        else:
            self.become_leader(self._voters_commit)
        return True

    # The driver's other calls. core.py describes them.

    def propose(self, kind: int, data: "Buffer") -> int:
        return self.as_leader().propose(kind, data)

    def as_leader(self) -> Leading:
        if not self.leading:
            raise NotLeader("node %d is not the leader" % self.node)
        return self.leading

    def ready(self) -> "Ready | None":
        """What the driver has to do now, if anything. It calls `advance` when that is done."""
        if self.leading:
            self.leading.send_round()
        elif self.read_requests.waiting:
            self.read_requests.start_request()
        return self.outbox.collect()

    def advance(self) -> bool:
        """The last Ready is durable. Returns True if a leader has committed something by that."""
        ready = self.outbox.ready
        has_written = ready.entries or ready.chunks
        self.outbox.clear()
        if ready.doubt:
            self.recovery.is_new = False
        if has_written:
            self.log.stable(self.commit)
            if ready.installed:
                self.snapshots.on_installed()
            if self.leading:
                self.leading.advance_commit()
                return self.commit != ready.commit
        return False

    def step_idle_heartbeat(self, m: "Message") -> bool:
        """A shortcut for an APPEND without entries. Returns False if it needs `step` after all.

        Otherwise nothing has to be written, and the driver sends the APPEND_REPLY by itself.
        """
        log = self.log
        if m.src != self.leader or m.term != self.term or m.commit != self.commit:
            return False
        if m.prev_log_index != log.last or m.prev_log_term != log.last_term:
            return False
        is_unwritten = log.durable != log.last or log.installed or self.outbox.is_unsaved()
        if is_unwritten or not self.recovery.has_vote():
            return False
        self.election_elapsed = self.silence_ms = 0
        self.leader_commit = m.commit
        self.leader_term = m.term
        return True

    def change(self, data: bytes) -> int:
        return self.as_leader().reconfiguration.propose(data)

    def recover(self, data: bytes) -> None:
        self.membership.force(data)

    def transfer(self, node: int = NOBODY) -> None:
        self.as_leader().leadership_transfer.start(node)

    def give_way(self) -> None:
        self.become_follower(self.term, NOBODY)

    def restore_commit(self, index: int, term: int) -> None:
        """Before the first step: the entry of that index and term was known to be committed."""
        # With that entry, by Log Matching, the log has all entries that were committed before it.
        is_in_log = self.commit < index <= self.log.last and self.log.term(index) == term
        if is_in_log and not self.doubt:
            self.commit = index

    def take_alarm(self) -> "tuple[int, int] | None":
        alarm, self.alarm = self.alarm, None
        return alarm

    def submit(self, data: "Buffer") -> None:
        self.forwarding.submit(data)

    def read(self, token: object) -> None:
        self.read_requests.add(token)

    def age_ms(self) -> int:
        return self.read_requests.age_ms()

    def members_at(self, index: int) -> "tuple[int, Members] | None":
        return self.membership.at(index)

    def role_name(self) -> str:
        """One of ROLES, or "learner" for a node without a vote, or "out" for a removed one."""
        if self.is_out:
            return "out"
        has_vote = self.recovery.has_vote() and self.node in self.members.voters
        return constants.ROLES[self.role] if has_vote or self.role != FOLLOWER else "learner"

    def goal(self) -> int:
        """The index that `commit` should reach soon. It is valid only while a leader is known."""
        return self.log.last if self.leading else self.leader_commit
