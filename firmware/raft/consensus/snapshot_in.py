"""The way into a follower's code for a snapshot that it receives. Loaded for that time.

The linker moves here what nothing else calls, so that other nodes don't spend heap on it.
"""

from raft.loader import keep


def receive(core, m) -> None:
    keep(__name__)
    core._handle_snapshot(m)


def installed(core) -> None:
    keep(__name__, False)
    core._take_members()


def give_up(core, doubt: int) -> None:
    """The node makes room for the snapshot: see `Writer._end` in storage/write_out.py."""
    core.lose_uncommitted(doubt)
