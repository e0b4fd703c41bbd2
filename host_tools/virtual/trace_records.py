"""What there is to tell of a node: the records from which a view is made; portable.

A record is a list: a letter, when (ms), and then

    s  node, what has changed of its state: see `STATE`
    l  node, index, [term, count, term, count...], begins: its log has these entries from that index
       on, and none behind them; begins: and none before that it could show
    e  index, term, text, session, number: what is in an entry; told by whoever appends it as a
       leader, and of old ones by all. session, number: of a client's command, and else 0
    x  index: that committed command was skipped, as a repetition or for want of its session
    m  from, to, kind, ms, term, index, log term, commit, ctx, [the term of each entry], more:
       a message, its fields as in messages.py; ms: how long it is under way, negative if it is
       lost, null if it still waits when a scenario ends; more: so many others of its kind went the
       same way since, and aren't told
    v  node, event, fields: an event of an election. Only a scenario records these
    b  nothing: all that is known is told again from here on, so the records before may be dropped
"""

from struct import unpack_from

from raft.consensus.constants import LEADER
from raft.members import Members
from raft.state.kv import ADD, CAS, DELETE, LOCK, PUT, UNLOCK
from raft.state.machines import EXPIRING
from raft.state.sessions import BY_LEADER, DONE, NO_EFFECT, STAMP_BYTES
from raft.state.sessions import HEADER_BYTES as SESSION_BYTES
from raft.storage.ring import Compacted
from raft.wire.messages import COMMAND, CONFIG, EMPTY_BYTES, HEADER_BYTES, HIDDEN

# role, term, vote, leader, commit, last: as `raftctl status` has them. snapshot: the last entry
# that it stands for. timer: [elapsed, of]: ms of an election timeout, told when it has begun anew;
# null for a leader. match: of each follower, as its leader knows it. voters, others: the members,
# in the newest configuration that it has.
STATE = (
    "role", "term", "vote", "leader", "commit", "last", "snapshot", "timer", "match", "voters",
    "others",
)  # fmt: skip
SHOWN = 48  # entries of a log that is told as a whole
MOST_TEXT = 40  # characters of a key or value

WORDS = {PUT: "put", DELETE: "delete", CAS: "cas", ADD: "add", LOCK: "lock", UNLOCK: "unlock"}
_PAYLOAD = STAMP_BYTES + SESSION_BYTES


def text_of(entry):
    """(what is in an entry, in a few words; the client's session, or 0)"""
    _, kind, data = entry
    if kind == CONFIG:
        members = Members(data)
        return "members %s" % " ".join([str(node) for node in members.ids]), 0
    if kind != COMMAND:
        return "the table of capacities" if data else "no-op", 0
    session = unpack_from("<I", data, STAMP_BYTES)[0]
    part = data[_PAYLOAD:]
    if not session:
        return "a client begins", 0
    if not part:  # firmware/raft/node/capacity/table.py
        return "the capacity of node %d" % data[8], 0
    if part == NO_EFFECT:
        is_own = data[STAMP_BYTES:_PAYLOAD] == BY_LEADER
        return "the time, for locks" if is_own else "a client withdraws a write", 0
    life = []
    if part.startswith(EXPIRING):  # firmware/raft/state/expiry.py
        seconds = unpack_from("<I", part, len(EXPIRING))[0]
        part, life = b"\0" + part[len(EXPIRING) + 4 :], ["for %d s" % seconds]
        if not seconds:
            return "expire %s if due" % _shown(part[3:]), 0
    if part[:1] != b"\0" or len(part) < 3:
        return "a command", session  # of a program's own state machine
    end = 3 + part[2]
    words = [WORDS.get(part[1], "?"), _shown(part[3:end])]
    if part[1] == PUT:
        words[1] += "=" + _shown(part[end:])
    return " ".join(words + life), session


def _shown(data):
    try:
        text = str(data, "utf-8")
    except UnicodeError:
        text = "\0"
    if text and min(text) < " ":  # A browser would draw boxes.
        text = repr(data)
    return text if len(text) <= MOST_TEXT else text[:MOST_TEXT] + "..."


class Teller:
    """Tells what changes at `node`: an object with a `core` and a `codec`. now(): ms. tell(record).

    tells_all: what is in entries that it gets, too: their leader may tell nobody.
    """

    def __init__(self, node, tell, now):
        self._node = node
        self._core = node.core
        self._tell = tell
        self._now = now
        self._state = {}
        self._begun = None  # when the election timeout began, in the node's ticks
        self._from = 0  # the log has changed from this index on; 0: nothing has
        self._terms = []
        self._begins = False
        self.tells_all = False
        log = self._core.log
        self._append, log.append = log.append, self._appends
        self._truncate, log.truncate = log.truncate, self._truncates
        self._install, log._install = log._install, self._installs
        self._encode, node.codec.encode = node.codec.encode, self._encodes
        self._encoded = []
        self._skipped = []  # the last indexes whose commands had no effect
        self._apply, node.sessions.apply = node.sessions.apply, self._applies
        self.forget()

    def _encodes(self, m):
        self._encoded = [entry[0] for entry in m.entries]
        return self._encode(m)

    def letter(self, frame, ms, more=0):
        """The record of the frame that the node is sending."""
        kind = frame[1] & ~HIDDEN
        term, index, log_term, commit, ctx = unpack_from("<IIIII", frame, HEADER_BYTES)
        entries = self._encoded if len(frame) > EMPTY_BYTES else []  # the frame may hide them
        return [
            "m", self._now(), frame[2], frame[3], kind, ms, term, index, log_term, commit, ctx,
            entries, more,
        ]  # fmt: skip

    def forget(self):
        """Tell everything once more."""
        self._state = {}
        self._begun = None
        log = self._core.log
        index = log.last + 1
        terms = []
        try:
            while index > max(1, log.last - SHOWN + 1):
                entry = log.entry(index - 1)
                terms.append(entry[0])
                index -= 1
                self._tell_entry(index, entry)
        except Compacted:
            pass
        self._from, self._terms, self._begins = index, terms[::-1], True
        for index in self._skipped:
            self._tell(["x", self._now(), index])

    def forget_timer(self):
        self._state.pop("timer", None)
        self._begun = None

    def look(self):
        """What is to be seen at once."""
        core, state = self._core, self._state
        if (
            core.term != state.get("term")
            or core.vote != state.get("vote")
            or core.leader != state.get("leader")
            or core.role_name() != state.get("role")
        ):
            self.look_closely()

    def look_closely(self):
        if self._from:
            self._tell_log()
        changed = {}
        found = state_of(self._core)
        found["timer"] = self._timer()
        for name in found:
            if name not in self._state or self._state[name] != found[name]:
                changed[name] = found[name]
        if not changed:
            return
        self._state.update(changed)
        if changed.get("timer"):
            changed["timer"] = changed["timer"][:2]  # when it has begun only tells it from others
        self._tell(["s", self._now(), self._node.id, changed])

    def _timer(self):
        """The same as before unless the timeout has begun anew."""
        core = self._core
        if core.leading:
            self._begun = None
            return None
        begun = self._node.now - core.election_elapsed
        if begun != self._begun or self._state.get("timer") is None:
            self._begun = begun
            return [core.election_elapsed, core.timeout_ms(), begun]
        return self._state["timer"]

    # The log

    def _appends(self, entry):
        index = self._core.log.last + 1
        if not self._from:
            self._from = index
        self._terms.append(entry[0])
        if self.tells_all or self._core.role == LEADER:  # it may just have become one
            self._tell_entry(index, entry)
        self._append(entry)

    def _truncates(self, index):
        if not self._from or index < self._from:
            self._from = index
            self._terms = []
        else:
            del self._terms[index - self._from :]
        self._truncate(index)

    def _installs(self, snapshot):
        self._install(snapshot)
        if not self._core.log.keeps:
            self._from, self._terms, self._begins = snapshot.index + 1, [], True

    def _applies(self, index, data):
        is_command = len(data) > _PAYLOAD and text_of((0, COMMAND, data))[1]
        head = data[STAMP_BYTES:_PAYLOAD]
        is_repeated = is_command and self._node.sessions.known_result(head) is not None
        result = self._apply(index, data)
        if is_repeated or is_command and result[0] != DONE:
            self._skipped = self._skipped[1 - SHOWN :] + [index]
            self._tell(["x", self._now(), index])
        return result

    def _tell_entry(self, index, entry):
        text, session = text_of(entry)
        number = session and unpack_from("<I", entry[2], STAMP_BYTES + 4)[0]
        self._tell(["e", self._now(), index, entry[0], text, session, number])

    def _tell_log(self):
        self._tell(
            ["l", self._now(), self._node.id, self._from, runs_of(self._terms), self._begins]
        )
        self._from, self._terms, self._begins = 0, [], False


def state_of(core) -> dict:
    """All of STATE but the timer."""
    log, members = core.log, core.members
    return {
        "role": core.role_name(), "term": core.term, "vote": core.vote, "leader": core.leader,
        "commit": core.commit, "last": log.last, "snapshot": log.snapshot().index,
        "voters": list(members.voters), "others": list(members.others),
        "match": {str(peer.node): peer.match for peer in core.peers.values()},
    }  # fmt: skip


def runs_of(terms: "list[int]") -> "list[int]":
    runs: list[int] = []
    for term in terms:
        if runs and runs[-2] == term:
            runs[-1] += 1
        else:
            runs += [term, 1]
    return runs
