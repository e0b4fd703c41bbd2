"""The way into a leader's code for a snapshot that it sends: see snapshot_in.py."""

from raft.loader import keep


def send(leading, peer, number: int, must: bool) -> bool:
    keep(__name__)
    return leading._send_snapshot(peer, number, must)


def take_reply(leading, m) -> None:
    leading.handle_snapshot_reply(m)


def fill(m, log) -> None:
    """Give a SNAPSHOT message its data as it leaves: see `Sending._send_pieces`."""
    keep(__name__)
    m.data = log.snapshot_chunk(m.offset)
