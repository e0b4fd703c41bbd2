"""Any node can forward commands to the leader, in a RESCUE that gets no reply.

Only commands of client sessions are forwarded, since a session keeps a command from being applied
twice (dissertation 6.3).
"""

from raft.consensus.constants import ENTRY_ROOM, NOBODY
from raft.consensus.rpc import COMMAND, ENTRIES_BYTES, RESCUE
from raft.interpreter import SMALL_HEAP
from raft.refusals import Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer
    from raft.consensus.leader import Leading
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Entries


class Forwarding:
    def __init__(self, core: "Raft") -> None:
        self.core = core

    def submit(self, data: "Buffer") -> None:
        """See `Core.submit`."""
        if not self.core.log.holds_copy(data, self.core.commit):
            self.forward([(self.core.term, COMMAND, data)])  # type: ignore[list-item]

    def rescue(self, index: int) -> None:
        """Forward the commands from that index on, which a follower is about to truncate."""
        log = self.core.log
        # In a small heap, a long command that is dropped before it is written has no data left.
        last = log.durable if SMALL_HEAP else log.last
        while index <= last:
            entries = log.slice(index, ENTRIES_BYTES, ENTRY_ROOM)[: last + 1 - index]
            index += len(entries)
            commands = [e for e in entries if e[1] == COMMAND and log.may_repeat(e[2])]
            if commands:
                self.forward(commands)

    def forward(self, entries: "Entries") -> None:
        if self.core.leading:
            self._propose_new(self.core.leading, entries)
        elif self.core.leader != NOBODY:
            self.core.send_to(self.core.leader, RESCUE).entries = entries

    def _propose_new(self, leading: "Leading", entries: "Entries") -> None:
        log = self.core.log
        for _, kind, data in entries:
            if kind == COMMAND and log.may_repeat(data):
                if not log.holds_copy(data, self.core.commit):
                    try:
                        leading.propose(COMMAND, log.restamped(data, leading.cluster_time.now()))
                        leading.notices.streak = 0  # The sender waits for the commit's notice.
                    except Refused:
                        pass  # Its client will repeat it.
