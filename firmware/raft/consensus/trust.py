"""The way into a leader's code for a node in doubt. The linker moves that code here."""

from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading
    from raft.consensus.progress import Progress
    from raft.consensus.rpc import Message


def consider(leading: "Leading", peer: "Progress", m: "Message") -> None:
    keep(__name__)
    leading._vouch(peer, m)
