"""Keeps the logs of different foundings apart (design/protocol.md, "Foundings")."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Protocol

    from raft._hints import Ticks
    from raft.consensus.raft import Raft
    from raft.node.events import Events
    from raft.storage.store import Store
    from raft.wire.handshake import Greeter
    from raft.wire.seal import Seal

    class FoundingNode(Protocol):
        id: int
        now: Ticks
        about: dict
        core: Raft
        store: Store
        seal: Seal
        greeter: Greeter
        events: Events
        draw: Callable[[int, int], int]
