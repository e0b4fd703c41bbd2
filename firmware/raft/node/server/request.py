"""A client's request, from its arrival until the node replies."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterable

    from raft._hints import Address
    from raft.wire.access import Credential

# Why a request is pending until the next leader is known
UNPROPOSED = 0  # Its command isn't in the log yet.
IN_DOUBT = 1  # Its command is in the log of a deposed leader, and may still take effect.
TRANSFERRING = 2  # It has asked for another leader.


class Request:
    """number: chosen by the client. guest: its channel, as `Gate.hear` returns it."""

    is_local = False  # whether the node itself has made it, and not a client on the network
    # To save heap, a request gets these fields only when it starts to wait.
    replies: "list[tuple]"  # A local request receives its (status, result) here.
    payload: bytes  # the query of a read, or the command that a pending request has yet to propose
    read_index: int  # A confirmed read waits until this index is applied.
    proposed_term: int  # the term of a write's entry
    pending_as: int  # UNPROPOSED, IN_DOUBT or TRANSFERRING
    steps: "Iterable"  # what is left to do while it is in `Service.unfinished`

    def __init__(self, sender: "Address", number: int, guest: tuple) -> None:
        self.sender = sender
        self.number = number
        self.guest = guest
        self.copy_key = sender, number, guest  # A copy of the request has the same.

    def sent_with(self) -> "Credential":
        """The credential that has authenticated it."""
        return self.guest[0]
