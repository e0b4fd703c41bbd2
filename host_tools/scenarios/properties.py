"""The five properties of the paper's Figure 3, and that no read is stale (section 8)."""

from host_tools.scenarios.entries import text_of
from raft.consensus.rpc import COMMAND

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from host_tools.scenarios.entries import Entry
    from host_tools.scenarios.server import Server


class Violation(AssertionError):
    """A property is broken. The message names it, and the committed entry that is lost."""


class Read:
    """A client's read. result: the commands that the node replies with, or None until it does."""

    def __init__(self, committed: int) -> None:
        self.result: list[str] | None = None
        self.committed = committed  # how many entries were committed when the read began


class Properties:
    """leaders: the node that has led each term. committed: the entries, in order."""

    def __init__(self) -> None:
        self.leaders: dict[int, int] = {}
        self.committed: list[Entry] = []
        self._committed_in: list[int] = []  # the term in which each of them was committed
        self._led_to: dict[int, int] = {}  # by term: the last index of its leader's log
        self._seen: dict[tuple[int, int], tuple] = {}  # by index and term: see `_check_logs_match`

    def take_as_committed(self, log: "list[Entry]") -> None:
        """Before the first step: given logs show that these entries were committed."""
        self.committed = list(log)
        self._committed_in = [log[-1][0] for _ in log]

    def check(self, server: "Server", running: "list[Server]") -> None:
        """Check what the last step of that node can have broken. Raises Violation."""
        if server.core.leading:
            self._check_leader(server)
        self._check_logs_match(server)
        known = len(self.committed)
        self._check_applied(server)
        for other in running:
            if other.core.leading and known < len(self.committed):
                self._check_complete(other, known)

    def _check_leader(self, leader: "Server") -> None:
        term = leader.term
        if term not in self.leaders:
            self.leaders[term] = leader.node
            self._check_complete(leader, 0)
        if self.leaders[term] != leader.node:
            rival = "leads term %d, as node %d does" % (term, self.leaders[term])
            raise self._broken("Election Safety", leader, rival)
        if min(leader.unchecked, leader.log.last + 1) <= self._led_to.get(term, 0):
            raise self._broken("Leader Append-Only", leader, "has changed its log while it leads")
        self._led_to[term] = leader.log.last

    def _check_logs_match(self, server: "Server") -> None:
        """If an index and a term always have one entry and one previous term, logs match so far."""
        log = server.stored
        for i in range(server.unchecked - 1, len(log)):
            link = log[i], log[i - 1][0] if i else 0
            if self._seen.setdefault((i, log[i][0]), link) != link:
                what = "has entry %d of term %d, but not the same log up to it" % (i + 1, log[i][0])
                raise self._broken("Log Matching", server, what)
        server.unchecked = len(log) + 1

    def _check_complete(self, leader: "Server", start: int) -> None:
        for i in range(start, len(self.committed)):
            if self._committed_in[i] < leader.term and not self._holds(leader, i):
                raise self._broken("Leader Completeness", leader, "leads term %d" % leader.term)

    def _check_applied(self, server: "Server") -> None:
        commit = server.core.commit
        if commit < server.checked_commit:
            what = "has lowered its commit index from %d to %d" % (server.checked_commit, commit)
            raise self._broken("State Machine Safety", server, what)
        for i in range(server.checked_commit, commit):
            entry = server.applied[i]
            if i == len(self.committed):
                self.committed.append(entry)
                self._committed_in.append(server.term)
            if self.committed[i] != entry:
                what = "applies %r as entry %d" % (text_of(entry), i + 1)
                raise self._broken("State Machine Safety", server, what)
        server.checked_commit = commit

    def check_read(self, server: "Server", read: Read) -> None:
        """That node replies with what it has applied. Raises Violation."""
        for i in range(len(server.applied), read.committed):
            if self.committed[i][1] == COMMAND:
                raise Violation(
                    "Linearizability is broken: node %d replies to a read with a stale state."
                    " It hasn't applied entry %d, %r, which was committed before the read began."
                    % (server.node, i + 1, text_of(self.committed[i]))
                )

    def _holds(self, server: "Server", i: int) -> bool:
        return i < len(server.stored) and server.stored[i] == self.committed[i]

    def _broken(self, name: str, server: "Server", what: str) -> Violation:
        message = "%s is broken: node %d %s." % (name, server.node, what)
        lost = [i for i in range(len(self.committed)) if not self._holds(server, i)]
        if lost:
            i = ([i for i in lost if self.committed[i][1] == COMMAND] or lost)[0]
            message += " It lacks entry %d, %r, which was committed in term %d." % (
                i + 1, text_of(self.committed[i]), self._committed_in[i],
            )  # fmt: skip
        return Violation(message)
