"""What a node knows: its term and vote, its log, its role, and who belongs to the cluster.

`core.Raft` is this, and what a node does with it: elections (election.py), following (follower.py)
and leading (leader.py).
"""

from raft.consensus.rpc import ENTRY_HEADER_BYTES, MAX_NUMBER, Message
from raft.interpreter import SMALL_HEAP
from raft.limits import UNCOMMITTED_BYTES
from raft.members import Members

FOLLOWER = 0
PRE_CANDIDATE = 1
CANDIDATE = 2
LEADER = 3
ROLES = ("follower", "precandidate", "candidate", "leader")

NOBODY = 0  # no vote in this term; no leader known

HEARTBEAT_MS = 50
ELECTION_MS = (150, 300)

# What an entry counts in a datagram beside its data. In a board's heap there are 100 bytes around
# each, and a follower takes in two datagrams of them at a time.
ENTRY_ROOM = 64 if SMALL_HEAP else ENTRY_HEADER_BYTES

OTHERS_BEATS = 8  # members without a vote get a heartbeat so many times more seldom

_SOMEBODY = 255


class Ready:
    """What the driver has to do, in this order. Reused by the core.

    save: whether `term`, `vote` or `doubt` has changed and must be durable; they go first
    chunks: of a snapshot that comes, to make durable: (store.Snapshot, offset, data)
    installed: that snapshot if it is whole by them, or None; keeps: whether the log goes on
        behind it, or begins anew there
    first, entries: entries to make durable, the first at index `first`; what the store
        holds from there on is replaced
    early: messages that may leave before all that is durable (if not `save`)
    after: messages that may leave only when all that is durable
    commit: entries up to this index may be applied
    reads: (token, index): answer it once `index` is applied
    """

    def __init__(self):
        self.save = False
        self.term = 0
        self.vote = NOBODY
        self.doubt = 0
        self.chunks = ()
        self.installed = None
        self.keeps = True
        self.first = 0
        self.entries = ()
        self.early = []
        self.after = []
        self.commit = 0
        self.reads = []


class State:
    """One node's part in the algorithm.

    node: its id (1..254). founders: the `Members` that it starts from as long as its log has no
    configuration; without any it waits until a leader counts it in. log: see memory_log.py. term,
    vote: as they are durable. draw(low, high): a random int, both ends included. doubt: an index
    up to which the node may have acknowledged entries that its flash has lost, as it is durable.
    Until it knows of a commit that reaches there, or a leader vouches for it, it doesn't vote or
    stand, and its answers don't count. lease: whether a leader may answer reads by it; the same
    on all nodes. remove_dead_ms: as a leader, take the vote from whom it hasn't heard for so
    long, but leave `least_voters`; 0: never.
    """

    uncommitted_bytes = UNCOMMITTED_BYTES  # here, for one more of its own takes 96 bytes of heap
    # Not 0 while the node has dropped its state (overfull.py): the sectors that it keeps for a
    # snapshot of its own, and that one from its leader may take instead.
    overfull_sectors = 0
    admit = None  # or called with the data of each command before it is proposed; raises Refused
    # The only other member, if that has an intact log and so every committed entry. A node in doubt
    # votes for its partner and counts for it, since the two have no majority otherwise.
    partner = NOBODY

    def __init__(
        self, node, founders, log, term, vote, draw, heartbeat_ms=HEARTBEAT_MS,
        election_ms=ELECTION_MS, doubt=0, lease=False, remove_dead_ms=0, least_voters=3,
    ):  # fmt: skip
        self.node = node
        self.log = log
        self.term = term
        self.vote = vote
        self.role = FOLLOWER
        self.leader = NOBODY
        self.successor = NOBODY  # handed leadership over to, if no leader is known since
        self.leading = None  # leader: what it knows as such
        self.peers = {}  # leader: node id -> Progress
        self.commit = log.snapshot().index
        self.doubt = doubt
        self.is_out = False  # it is no member any more, says its own log or one who is
        self.alarm = None  # (peer, its commit index): it claims what can't be
        self.heartbeat_ms = heartbeat_ms
        self.election_low, self.election_high = election_ms
        self.lease = lease
        self.remove_dead_ms = remove_dead_ms
        self.least_voters = least_voters
        self._draw = draw
        self._saved_term = term
        self._saved_vote = vote
        self._saved_doubt = doubt
        # Tells this doubt from an earlier one, so that nobody's late word on that ends this one
        self._doubt_number = draw(1, MAX_NUMBER) if doubt else 0
        if self.commit >= doubt:
            self.doubt = 0
        # It waits to be counted in, and may have been a member in an earlier life, with another
        # flash: those who were removed must not find its vote. See `_hears_from_leader`.
        self._is_new = not (founders.ids or log.last or doubt)
        self._ready = Ready()
        self.early = self._ready.early
        self.after = self._ready.after
        self.reads = self._ready.reads
        self._pool = []  # messages to reuse
        self._elapsed = 0  # ms since a leader was heard, a vote given or an election begun
        self._timeout = 0
        self._since_ask = 0  # ms since the last round of vote requests, or question for a read
        # Whom it followed last, and ms since it heard that one. It may have before it started.
        self._heard = _SOMEBODY if lease else NOBODY
        self.silence_ms = 0
        # Follower: what its leader last told, and in which term; not heard yet.
        self._told_commit = MAX_NUMBER
        self._told_term = 0
        self._gave_way = False  # to another pre-candidate, since a leader was heard
        self._is_sent = False  # candidate: the leader wants it to lead
        self._answers = {}  # candidate: node id -> granted
        self._known_commit = 0  # candidate: the highest commit index its voters told
        self._waiting = []  # reads that no leader was asked about yet
        self._asked = []  # reads that the leader has been asked about, by the question ...
        self._question = 0  # ... of that number
        # The configuration, the index of its entry (0: founders), and the one before
        self.members = founders
        self.members_index = 0
        self._before = (0, founders)
        for index, data in log.configurations():
            self.adopt(index, Members(data))
        self._draw_timeout()

    def role_name(self):
        """Its role, as people are told it: one of ROLES, or "learner" without a vote, or "out"."""
        if self.is_out:
            return "out"
        if self.role == FOLLOWER and not (self._has_vote() and self.node in self.members.voters):
            return "learner"
        return ROLES[self.role]

    def _has_vote(self):
        return not self.doubt and not self._is_new

    # Members

    def adopt(self, index, members):
        """The configuration in the entry `index` is the last one in the log: it takes effect."""
        self._before = (self.members_index, self.members)
        self.members_index = index
        self.members = members
        if self.leading:
            self.leading.attend()

    def members_at(self, index):
        """(index, Members): the configuration after the entry `index`; None if it is forgotten."""
        if self.members_index <= index:
            return self.members_index, self.members
        return self._before if self._before[0] <= index else None

    def _take_members(self):
        """The snapshot that has come has a configuration; entries behind it may have a later."""
        index, data = self.log.snapshot_members()
        if index >= self.members_index:
            self.adopt(index, Members(data))
        elif index > self._before[0]:
            self._before = (index, Members(data))

    def _is_unsaved(self):
        """Whether term, vote or doubt are others than those that are durable."""
        return (
            self.term != self._saved_term or self.vote != self._saved_vote
            or self.doubt != self._saved_doubt
        )  # fmt: skip

    # Messages

    def new(self, messages, kind, dst):
        """A message in the list `messages`; its other fields are the caller's to set."""
        m = self._pool.pop() if self._pool else Message()
        m.kind = kind
        m.src = self.node
        m.dst = dst
        m.term = self.term
        m.index = 0
        m.log_term = 0
        m.commit = self.commit
        m.ctx = 0
        messages.append(m)
        return m

    def _answer(self, dst, kind, doubt_kind):
        """An answer to a leader, of the one kind or, of a node in doubt, of the other."""
        if not self.doubt or dst == self.partner:
            return self.new(self.after, kind, dst)
        reply = self.new(self.after, doubt_kind, dst)
        reply.commit = self._doubt_number
        return reply

    def _draw_timeout(self):
        # Drawn anew each time, or else two nodes could split the vote again and again (5.2).
        self._elapsed = 0
        self._timeout = self._draw(self.election_low, self.election_high)
