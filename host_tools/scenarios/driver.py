"""Carries out a core's Readys, in the order that `raft.node.node.Node` does."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft.consensus.raft import Raft
    from raft.consensus.ready import Ready
    from raft.consensus.rpc import Message


def drive(
    core: "Raft", write: "Callable[[Ready], None]", send: "Callable[[list[Message]], None]",
    inspect: "Callable[[Ready], None] | None" = None,
) -> None:  # fmt: skip
    """Do everything that the core wants done.

    write(ready): makes it durable. send(messages): must copy what it keeps, because the core reuses
    them. inspect(ready): is called before anything of a Ready is done.
    """
    while True:
        ready = core.ready()
        if ready is None:
            return
        if inspect:
            inspect(ready)
        # A leader's entries travel while it writes them, but a new term must be durable first.
        if not ready.save:
            send(ready.early)
        if ready.save or ready.entries or ready.chunks:
            write(ready)
        if ready.save:
            send(ready.early)
        send(ready.after)
        core.advance()
