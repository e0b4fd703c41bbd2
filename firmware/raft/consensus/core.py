"""`Core` is the algorithm for a driver of your own. The algorithm itself is in raft.py.

It refuses the calls that would be unsafe, by the checks of guards.py. A refused call has no effect.
The node's own driver uses `Raft` directly, so a board spends no heap on this file.
"""

from raft.consensus import guards
from raft.consensus.constants import NOBODY
from raft.consensus.raft import Raft
from raft.consensus.ready import Ready
from raft.refusals import Busy, HandingOver, NotLeader, Refused, TooLong  # noqa: F401

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer
    from raft.consensus.rpc import Message


class Core(Raft):
    """Core(node, founders, log, term, vote, draw, ...) is one node.

    node: its id, from 1 to 254.
    founders: the `Members` until the log has any. A node that joins has none.
    log: see memory_log.py.
    term, vote, doubt: as they are on stable storage. They are 0 at the first start.
    draw(low, high): returns a random int, both ends included.
    heartbeat_ms, election_ms: the time between heartbeats, and the range of election timeouts.
    lease: whether a leader may answer reads by a lease. It must be the same on all nodes.
    remove_dead_ms: a leader takes the vote from a node that is silent for so long, unless it is 0.
    least_voters: how many voters it leaves at least.
    """

    is_ready_open = False  # It is True between `ready` and `advance`.

    def pass_time(self, elapsed_ms: int) -> None:
        guards.check_time(elapsed_ms)
        super().pass_time(elapsed_ms)

    def tick(self, elapsed_ms: int = 0) -> None:
        guards.check_turn(self)
        super().tick(elapsed_ms)

    def step(self, m: "Message") -> bool:
        guards.check_message(self, m)
        return super().step(m)

    def ready(self) -> "Ready | None":
        guards.check_turn(self)
        ready = super().ready()
        if ready:
            guards.open_ready(self)
        return ready

    def advance(self) -> bool:
        guards.close_ready(self)
        return super().advance()

    def propose(self, kind: int, data: "Buffer") -> int:
        """Append an entry, and return its index. Raises NotLeader, Busy or another Refused."""
        return super().propose(kind, guards.checked_entry(self, kind, data))

    def submit(self, data: "Buffer") -> None:
        """Have the leader propose a session's command, unless the log has it. No reply comes."""
        super().submit(guards.checked_submission(self, data))

    def has_command(self, data: "Buffer") -> bool:
        """Whether one of the newest entries has this command of a session."""
        return self.log.holds_copy(data, self.commit)

    def read(self, token: object) -> None:
        """Start a linearizable read: `Ready.reads` will have its index. Raises NotLeader."""
        guards.check_turn(self)
        super().read(token)

    def drop_reads(self) -> None:
        """Forget a follower's reads that aren't confirmed yet."""
        self.read_requests.drop()

    def age_ms(self) -> int:
        """For how long there may have been commits that this node lacks, or MAX_NUMBER if unknown.

        It leaves out the delay of the leader's last message, and any stall of that leader.
        """
        return super().age_ms()

    def change(self, data: "Buffer") -> int:
        """Append a configuration, and return its index. Raises NotLeader, Busy or Refused."""
        return super().change(guards.checked_change(self, data))

    def recover(self, data: "Buffer") -> None:
        """Lead with these members, since no majority is left. What only the others had is lost."""
        super().recover(guards.checked_recovery(self, data))

    def transfer(self, node: int = NOBODY) -> None:
        """Make that voter the leader, or else the fittest. Raises NotLeader, Busy or Refused."""
        guards.check_turn(self)
        super().transfer(node)

    def give_way(self) -> None:
        """Stop leading, in the same term."""
        guards.check_turn(self)
        super().give_way()
